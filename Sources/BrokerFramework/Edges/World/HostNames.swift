internal import BrokerCLibrary
internal import Dispatch
internal import Synchronization

/// Finds the addresses of hosts. A name that takes long holds up no other, and has one thread however often it is asked for.
package final class HostNames: Sendable {
    package static let system = HostNames(addresses(of:))

    /// This machine's name with its domain, as `hostname -f` says it. May block the first time.
    package static let own: String = {
        let short = Machine.hostName
        var hints = addrinfo()
        hints.ai_flags = AI_CANONNAME
        var list: UnsafeMutablePointer<addrinfo>?
        guard getaddrinfo(short, nil, &hints, &list) == 0, let list else { return short }
        defer { freeaddrinfo(list) }
        let whole = list.pointee.ai_canonname.map { String(cString: $0) } ?? short
        return whole.hasPrefix(short + ".") ? whole : short
    }()

    private let find: @Sendable (String) -> [String]
    private let waiting = Mutex<[String: [@Sendable ([String]) -> Void]]>([:])
    /// What was found last for each name, and whether it took long.
    private let remembered = Mutex<[String: (addresses: [String], isSlow: Bool)]>([:])
    private let long: Duration

    /// - Parameter find: may block.
    package init(long: Duration = .seconds(1), _ find: @escaping @Sendable (String) -> [String]) {
        (self.long, self.find) = (long, find)
    }

    /// A name that took long is answered as the last time, while it is looked up again: where one name server is down, each answer
    /// would come just after its connection was given up.
    ///
    /// - Parameter then: gets the addresses as text, on any thread; none if the name does not resolve.
    package func lookUp(_ host: String, then: @escaping @Sendable ([String]) -> Void) {
        let known = remembered.withLock { $0[host] }.flatMap { $0.isSlow ? $0.addresses : nil }
        known.map(then)
        let isFirst = waiting.withLock { waiting in
            defer { waiting[host, default: []] += known == nil ? [then] : [] }
            return waiting[host] == nil
        }
        guard isFirst else { return }
        // Unlike the global queues, one of its own always gets a thread.
        DispatchQueue(label: "names").async { [self] in
            let begun = ContinuousClock.now
            let addresses = find(host)
            let isSlow = begun.duration(to: .now) >= long
            // Name servers that are silent have not said that the name is gone.
            remembered.withLock { all in
                let kept = addresses.isEmpty && isSlow ? all[host]?.addresses ?? [] : addresses
                all[host] = kept.isEmpty ? nil : (kept, isSlow)
            }
            for tell in waiting.withLock({ $0.removeValue(forKey: host) }) ?? [] { tell(addresses) }
        }
    }

    /// Where to listen for a host: at its IPv4 address, if it has one. The system prefers IPv6, which Java's clients do not try then.
    package func listeningAddress(of host: String) async -> String {
        guard host.contains(where: \.isLetter), !host.contains(":") else { return host }
        let all = await withCheckedContinuation { continuation in lookUp(host) { continuation.resume(returning: $0) } }
        return all.first { !$0.contains(":") } ?? host
    }

    private static func addresses(of host: String) -> [String] {
        var hints = addrinfo()
        hints.ai_protocol = CInt(IPPROTO_TCP)
        var list: UnsafeMutablePointer<addrinfo>?
        guard getaddrinfo(host, nil, &hints, &list) == 0, let list else { return [] }
        defer { freeaddrinfo(list) }
        let all = sequence(first: list.pointee) { $0.ai_next?.pointee }.compactMap { entry -> String? in
            var text = [CChar](repeating: 0, count: 128)
            guard getnameinfo(entry.ai_addr, entry.ai_addrlen, &text, 128, nil, 0, NI_NUMERICHOST) == 0 else {
                return nil
            }
            return String(validating: text.prefix { $0 != 0 }.map { UInt8(truncatingIfNeeded: $0) }, as: UTF8.self)
        }
        // As in Java. A listener on `localhost` has only the one, and anybody on the machine may wait for passwords at the other.
        return all.contains("127.0.0.1") ? all.filter { $0 != "::1" } : all
    }
}
