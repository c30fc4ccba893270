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

    private let find: @Sendable (String) -> [String]?
    /// Has each name that is being looked up.
    private let waiting = Mutex<[String: [@Sendable ([String]) -> Void]]>([:])
    private let remembered = Mutex<[String: [String]]>([:])

    /// - Parameter find: may block; nil if the name servers have failed.
    package init(_ find: @escaping @Sendable (String) -> [String]?) { self.find = find }

    /// Where name servers fail, or take more than 200 ms, a name is answered as the last time (RFC 8767): a failover needs new
    /// connections, and the machine that has failed may be theirs, too.
    ///
    /// - Parameter then: gets the addresses as text, on any thread; none if the name does not resolve.
    package func lookUp(_ host: String, then: @escaping @Sendable ([String]) -> Void) {
        let count = waiting.withLock { waiting in
            defer { waiting[host, default: []].append(then) }
            return waiting[host]?.count
        }
        // Unlike the global queues, one of its own always gets a thread.
        if count ?? 0 == 0 {
            DispatchQueue(label: "names").asyncAfter(deadline: .now() + .milliseconds(200)) { [self] in
                guard let known = remembered.withLock({ $0[host] }) else { return }
                for tell in waiting.withLock({ $0[host] == nil ? nil : $0.updateValue([], forKey: host) }) ?? [] {
                    tell(known)
                }
            }
        }
        guard count == nil else { return }
        DispatchQueue(label: "names").async { [self] in
            let addresses = find(host) ?? remembered.withLock { $0[host] } ?? []
            remembered.withLock { $0[host] = addresses.isEmpty ? nil : addresses }
            for tell in waiting.withLock({ $0.removeValue(forKey: host) }) ?? [] { tell(addresses) }
        }
    }

    /// Where to listen for a host: at its IPv4 address, if it has one. The system prefers IPv6, which Java's clients do not try then.
    package func listeningAddress(of host: String) async -> String {
        guard host.contains(where: \.isLetter), !host.contains(":") else { return host }
        return await told { lookUp(host, then: $0) }.first { !$0.contains(":") } ?? host
    }

    private static func addresses(of host: String) -> [String]? {
        var hints = addrinfo()
        hints.ai_protocol = CInt(IPPROTO_TCP)
        var list: UnsafeMutablePointer<addrinfo>?
        let status = getaddrinfo(host, nil, &hints, &list)
        // The address of a name that is gone may be a stranger's by now.
        guard status == 0, let list else { return [EAI_AGAIN, EAI_FAIL, EAI_SYSTEM].contains(status) ? nil : [] }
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
