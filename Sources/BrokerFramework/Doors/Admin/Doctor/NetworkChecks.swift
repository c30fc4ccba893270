import BrokerPrimitives

/// Judges listeners.
enum NetworkChecks {
    /// - Parameters:
    ///   - isWanted: whether a broker must be running there.
    ///   - clusterID: the cluster of the log directory; nil if that is not known.
    ///   - process: the running broker that has the log directory, where it is that one that is meant.
    static func findings(
        _ facts: ListenerFacts, isWanted: Bool, clusterID: String?, process: Int32? = nil
    ) -> [Finding] {
        let finding = listener(facts, isWanted: isWanted, clusterID: clusterID, process: process)
        // What another cluster's broker tells its clients is of no interest.
        guard case .broker(let told) = facts.answer, finding.verdict == .ok else { return [finding] }
        return [finding, advertised(told, facts)]
    }

    private static func listener(_ facts: ListenerFacts, isWanted: Bool, clusterID: String?, process: Int32?) -> Finding
    {
        let address = facts.address
        switch facts.answer {
        case .free where process != nil:
            return .fail(
                "listener",
                "No broker answers at \(address), and process \(process ?? 0) has the log directory.",
                advice:
                    "If that is the broker, say where it listens: with the --port, or the file, it was started with."
            )
        case .free where isWanted:
            return .fail(
                "listener", "No broker answers at \(address).",
                advice: "Start it with 'broker start', or name another address with --bootstrap-server.")
        case .free: return .ok("listener", "Nobody listens at \(address); the broker can.")
        case .unusable(let why):
            return .fail(
                "listener", "Nobody answers at \(address), and the port cannot be opened: \(why).",
                advice: "See who has it with 'ss -ltnp', or choose another port in listeners or with --port.")
        case .foreign(let why) where process != nil:
            return .warn(
                "listener", "The listener at \(address) could not be asked: \(why)",
                advice: "If it wants another login, give that with --command-config.")
        case .foreign(let why):
            return .fail(
                "listener", "Whoever listens at \(address) does not answer as a Kafka broker: \(why)",
                advice: "See who has the port with 'ss -ltnp', or choose another one.")
        case .broker(let told): return broker(told, facts, clusterID)
        }
    }

    private static func broker(_ told: ListenerFacts.Told, _ facts: ListenerFacts, _ clusterID: String?) -> Finding {
        let address = facts.address
        let cluster = told.clusterID ?? "(unnamed)"
        if let clusterID, let theirs = told.clusterID, theirs != clusterID {
            return .fail(
                "listener",
                "The broker at \(address) is of cluster \(theirs); the log directory is of \(clusterID).",
                advice: "Another broker has the port: choose another one in listeners or with --port.")
        }
        let brokers = HumanUnits.count(told.brokerCount, "broker")
        return .ok("listener", "A broker of cluster \(cluster) (\(brokers)) answers at \(address).")
    }

    private static func advertised(_ told: ListenerFacts.Told, _ facts: ListenerFacts) -> Finding {
        guard let advertised = told.advertised else {
            return .fail(
                "advertised", "This node is not among the brokers that clients are told.",
                advice: "Is node.id right? A broker that is fenced is not told; /readyz says why.")
        }
        if let configured = facts.configured, configured != advertised {
            return .fail(
                "advertised", "Clients are told \(advertised); advertised.listeners says \(configured).",
                advice: "The running broker has another configuration; restart it with this one.")
        }
        if let why = told.unreachable {
            return .fail(
                "advertised", "Clients are told \(advertised), which cannot be reached from here: \(why)",
                advice: "Set advertised.listeners to an address by which clients reach this machine.")
        }
        return .ok("advertised", "Clients are told \(advertised), which answers from here.")
    }

    /// What can be said of an advertised address without a broker: addresses that mean another machine to each client.
    static func findings(advertised told: Endpoint, for listener: Endpoint) -> [Finding] {
        let advice = "Set it to a name or address by which clients reach this machine, or leave it unset."
        if told.hasEveryAddress {
            let summary = "advertised.listeners names '\(told.host)', which is no address to connect to."
            return [.fail("advertised", summary, advice: advice)]
        }
        guard told.isLoopback, !listener.isLoopback else { return [] }
        let summary = "advertised.listeners names \(told.host): clients on other machines would connect to themselves."
        return [.warn("advertised", summary, advice: advice)]
    }
}
