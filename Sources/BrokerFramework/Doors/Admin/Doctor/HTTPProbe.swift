import BrokerCLibrary

/// Asks a broker's HTTP listener one question. Blocks for a few seconds at most.
enum HTTPProbe {
    struct Answer: Hashable {
        var status: Int
        var body: String
    }

    /// Nil if nobody answers in HTTP.
    static func get(host: String, port: Int, path: String, token: String? = nil) -> Answer? {
        var hints = addrinfo()
        #if canImport(Glibc)
            hints.ai_socktype = Int32(SOCK_STREAM.rawValue)
        #else
            hints.ai_socktype = SOCK_STREAM
        #endif
        var found: UnsafeMutablePointer<addrinfo>?
        guard getaddrinfo(host, "\(port)", &hints, &found) == 0, let found else { return nil }
        defer { freeaddrinfo(found) }
        // As listeners choose.
        let all = sequence(first: found.pointee) { $0.ai_next?.pointee }
        let address = all.first { $0.ai_family == AF_INET } ?? found.pointee
        let file = socket(address.ai_family, address.ai_socktype, address.ai_protocol)
        guard file >= 0 else { return nil }
        defer { close(file) }
        var limit = timeval(tv_sec: 3, tv_usec: 0)
        let size = socklen_t(MemoryLayout<timeval>.size)
        setsockopt(file, SOL_SOCKET, SO_RCVTIMEO, &limit, size)
        setsockopt(file, SOL_SOCKET, SO_SNDTIMEO, &limit, size)
        guard connect(file, address.ai_addr, address.ai_addrlen) == 0 else { return nil }
        let login = token.map { "Authorization: Bearer \($0)\r\n" } ?? ""
        let request = Array("GET \(path) HTTP/1.1\r\nHost: \(host)\r\n\(login)Connection: close\r\n\r\n".utf8)
        guard send(file, request, request.count, Int32(MSG_NOSIGNAL)) == request.count else { return nil }
        var bytes: [UInt8] = []
        var chunk = [UInt8](repeating: 0, count: 16 << 10)
        while bytes.count < 64 << 20, case let count = recv(file, &chunk, chunk.count, 0), count > 0 {
            bytes += chunk[..<count]
        }
        return parse(String(decoding: bytes, as: UTF8.self))
    }

    static func parse(_ text: String) -> Answer? {
        guard text.hasPrefix("HTTP/1."), let end = text.firstRange(of: "\r\n\r\n") else { return nil }
        guard let status = text.split(separator: " ").dropFirst().first.flatMap({ Int($0) }) else { return nil }
        return Answer(status: status, body: String(text[end.upperBound...]))
    }
}
