internal import BrokerClient
internal import BrokerPrimitives

/// The answer of a command that does the same to several things: a line for each. All failures are told, the last ends the command.
struct ChangeReport: ~Copyable {
    private let verb: String
    private let connection: ConnectionOptions
    private var output = Output()
    private var last: (error: any Error, words: CommandFailure)?

    /// - Parameter verb: what says in JSON whether it was done: `deleted`.
    init(_ verb: String, _ connection: ConnectionOptions) {
        self.verb = verb
        self.connection = connection
    }

    /// - Parameters:
    ///   - names: what says in JSON which thing it is.
    ///   - text: what is told of it if it was done, or need not be.
    mutating func add(_ names: JSONValue, isDone: Bool, _ text: String) {
        switch connection.output {
        case .text: output.line(text)
        case .json: output.line(names.merged([verb: isDone]))
        }
    }

    mutating func add(_ names: JSONValue, failed error: ClientError) {
        add(names, failed: CommandFailure(error, servers: connection.servers))
        // By the client's own error a topic that may have been meant is found.
        last?.error = error
    }

    /// - Parameter isTold: whether people are told of it; programs are told of each.
    mutating func add(_ names: JSONValue, failed failure: CommandFailure, isTold: Bool = true) {
        if connection.output == .json { output.line(names.merged([verb: false, "error": failure.json])) }
        guard isTold else { return }
        if let earlier = last, !Speech.isJSON { Speech.tell(earlier.words) }
        last = (error: failure, words: failure)
    }

    mutating func finish() throws {
        output.flush()
        if let last { throw last.error }
    }
}
