internal import BrokerClient

/// What a shell may complete a word with: names from the live cluster, keys from the schemas.
///
/// A shell waits for the answer, and the user for the shell: without a broker there is no answer, and no word about it.
enum Candidates {
    /// How long the cluster may take, in milliseconds.
    private static let limitMilliseconds: Int64 = 1_000

    @Sendable static func topics(_ words: [String], _ index: Int, _ prefix: String) async -> [String] {
        await ask(words) { admin async throws(ClientError) in
            // The broker's own topics come when their first letter is typed, as hidden files do.
            try await admin.listTopics(includingInternal: prefix.hasPrefix("_")).map(\.name)
        }
    }

    @Sendable static func groups(_ words: [String], _ index: Int, _ prefix: String) async -> [String] {
        await ask(words) { admin async throws(ClientError) in try await admin.listGroups().map(\.id) }
    }

    @Sendable static func brokers(_ words: [String], _ index: Int, _ prefix: String) async -> [String] {
        await ask(words) { admin async throws(ClientError) in
            try await admin.describeCluster().brokers.map { "\($0.id)" }
        }
    }

    /// Asks the cluster that the words name, else the one of the environment; nothing if it takes too long.
    static func ask(
        _ words: [String], _ question: @escaping @Sendable (AdminClient) async throws(ClientError) -> [String]
    ) async -> [String] {
        var connection = ConnectionOptions()
        connection.bootstrapServer = value(of: "--bootstrap-server=", "-b", in: words)
        connection.commandConfig = value(of: "--command-config=", in: words)
        connection.givenTimeout = Double(limitMilliseconds) / 1000
        guard let configuration = try? connection.configuration else { return [] }
        let (answers, answer) = AsyncStream<[String]>.makeStream()
        // Names may be looked up, and neither that nor a system call can be called off: whoever is late is not heard.
        let asking = Task {
            let cluster = Cluster(configuration)
            // Nobody listening is an answer, not a reason to try again.
            if (try? await cluster.anyConnection()) != nil {
                answer.yield((try? await question(AdminClient(cluster: cluster))) ?? [])
            }
            answer.finish()
            await cluster.close()
        }
        let deadline = Task {
            try? await Task.sleep(for: .milliseconds(limitMilliseconds))
            answer.finish()
        }
        defer {
            asking.cancel()
            deadline.cancel()
        }
        for await answer in answers { return answer.filter(isPlainWord) }
        return []
    }

    /// Whether a shell makes nothing of a name. Any client names its group, and bash runs `$(…)` in what it is offered.
    private static func isPlainWord(_ name: String) -> Bool {
        name.unicodeScalars.allSatisfy { $0.properties.isAlphabetic || "0123456789-_.:/@+".unicodeScalars.contains($0) }
    }

    /// The value of an option among a command line's words, as the shell hands them over.
    ///
    /// - Parameter spellings: as they stand before a value in the same word.
    static func value(of spellings: String..., in words: [String]) -> String? {
        for (index, word) in words.enumerated() {
            guard let spelling = spellings.first(where: (word + "=").hasPrefix) else { continue }
            let attached = word.count > spelling.count ? [String(word.dropFirst(spelling.count))] : []
            let value = joined(attached + words[(index + 1)...])
            if let value, !value.isEmpty { return value.filter { $0 != "\"" && $0 != "'" && $0 != "\\" } }
        }
        return nil
    }

    /// The first word, with what bash cuts from it at colons and equals signs.
    private static func joined(_ words: some Collection<String>) -> String? {
        var rest = words.first == "=" ? words.dropFirst() : words[...]
        guard var value = rest.popFirst() else { return nil }
        while rest.first == ":" {
            rest = rest.dropFirst()
            value += ":" + (rest.popFirst() ?? "")
        }
        return value
    }
}
