internal import BrokerModel
public import BrokerPluginAPI
internal import BrokerPrimitives

/// Whether a replica selector keeps what ``BrokerPluginAPI/ReplicaSelector`` promises.
public struct ReplicaSelectorExam {
    private let make: () throws -> any ReplicaSelector

    /// - Parameter make: makes an instance; called several times.
    public init(_ make: @escaping () throws -> any ReplicaSelector) { self.make = make }

    /// What is broken; empty if it passes. The same in every run.
    public var violations: [Violation] { Findings.of(examine) }

    private func examine() throws {
        let (one, other) = (try make(), try make())
        let client = RequestContext(principal: "User:exam", host: "192.0.2.1", listener: "EXAM", clientID: "exam")
        var chance = SeededChance(seed: 1)
        for count in 1...6 {
            for _ in 0..<20 {
                let replicas = (0..<count).map { (number: Int) in
                    let rack: String? = chance.next().isMultiple(of: 4) ? nil : "r\(chance.next() % 3)"
                    let end: UInt64 = number == 0 ? 110 : 100 + chance.next() % 10
                    return ReadableReplica(id: NodeID(number * 7 + 1), rack: rack, logEndOffset: Offset(end))
                }
                let request = SelectionRequest(
                    topic: "exam", partition: 0, offset: 100, rack: "r\(chance.next() % 4)", client: client,
                    replicas: replicas)
                do throws(PluginError) {
                    let answer = try one.replica(for: request)
                    let problem = request.problem(with: answer)
                    expect("the answer is one of the replicas offered, or nil", problem == nil, "it \(problem ?? "")")
                    let again = (try one.replica(for: request), try other.replica(for: request))
                    expect(
                        "the same request has the same answer, whatever the instance", again == (answer, answer),
                        "a consumer in \(request.rack) is sent to two replicas in turn")
                } catch {
                    expect("a selector that works has an answer", false, "\(error)")
                }
            }
        }
    }
}
