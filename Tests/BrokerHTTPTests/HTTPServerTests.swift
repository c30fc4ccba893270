import BrokerHTTP
import BrokerTestKit
import NIOCore
import Testing

struct HTTPServerTests {
    /// A server that answers with what it was asked, and a connection to it.
    private func with(
        _ limits: HTTPServer.Limits = .init(), _ body: (_ port: Int) async throws -> Void
    ) async throws {
        let server = HTTPServer(limits: limits) { request, eventLoop in
            let query = request.query.sorted { $0.key < $1.key }.map { "\($0.key):\($0.value)" }.joined(separator: " ")
            return eventLoop.makeSucceededFuture(.text("\(request.path) [\(query)]"))
        }
        do {
            try await body(try await server.listen(at: SocketAddress(ipAddress: "127.0.0.1", port: 0)))
        } catch {
            await server.stop()
            throw error
        }
        await server.stop()
    }

    /// Sends bytes; answers all that comes until the server closes.
    private func exchange(_ port: Int, _ text: String) async throws -> String {
        let connection = try await RawConnection.open(port: port, sending: ByteBuffer(string: text))
        var all = ""
        while let byte = await connection.receive(1) { all += String(buffer: byte) }
        return all
    }

    private func get(_ target: String, _ headers: String = "Connection: close\r\n", method: String = "GET") -> String {
        "\(method) \(target) HTTP/1.1\r\nHost: x\r\n\(headers)\r\n"
    }

    @Test func `a request is answered with its path and parameters known`() async throws {
        try await with { port in
            let answer = try await exchange(port, get("/a/b?verbose&x=1=2"))
            #expect(answer.hasPrefix("HTTP/1.1 200 OK\r\n"))
            #expect(answer.hasSuffix("\r\n\r\n/a/b [verbose: x:1=2]"))
            #expect(answer.contains("Content-Length: 21\r\n"))
        }
    }

    @Test func `HEAD is answered without the body`() async throws {
        try await with { port in
            let answer = try await exchange(port, get("/", method: "HEAD"))
            #expect(answer.contains("Content-Length: 4\r\n") && answer.hasSuffix("\r\n\r\n"))
        }
    }

    @Test func `requests of one connection are answered in order`() async throws {
        try await with { port in
            let answer = try await exchange(port, get("/1", "") + get("/2", "") + get("/3"))
            let places = try ["/1 []", "/2 []", "/3 []"].map { try #require(answer.firstRange(of: $0)).lowerBound }
            #expect(places == places.sorted())
        }
    }

    @Test(arguments: [100, 300]) func `hundreds of lines before an answer end the connection`(count: Int) async throws {
        try await with { port in
            let answer = try await exchange(port, String(repeating: "\r\n", count: count) + get("/"))
            #expect(answer.contains(" 200 ") == (count == 100))
        }
    }

    @Test(arguments: ["POST", "PUT", "DELETE", "OPTIONS"])
    func `other methods are refused with what is allowed`(method: String) async throws {
        try await with { port in
            let answer = try await exchange(port, get("/", "", method: method))
            #expect(answer.hasPrefix("HTTP/1.1 405 ") && answer.contains("Allow: GET, HEAD\r\n"))
        }
    }

    @Test func `a body is refused`() async throws {
        try await with { port in
            let answer = try await exchange(port, get("/", "Content-Length: 3\r\n") + "abc")
            #expect(answer.hasPrefix("HTTP/1.1 413 "))
        }
    }

    @Test(arguments: ["\u{0}\u{1}garbage\r\n\r\n", "GET / HTTP/9.9\r\n\r\n", "GET\r\n\r\n"])
    func `what is no HTTP ends the connection`(bytes: String) async throws {
        try await with { port in
            let answer = try await exchange(port, bytes)
            #expect(!answer.contains(" 200 "))
        }
    }

    @Test func `headers beyond the limit end the connection`() async throws {
        try await with { port in
            let many = (0..<100).map { "X-\($0): y\r\n" }.joined()
            let large = "X: " + String(repeating: "y", count: 17 << 10) + "\r\n"
            for headers in [many, large] {
                let answer = try await exchange(port, get("/", headers))
                #expect(!answer.contains(" 200 "))
            }
        }
    }

    @Test func `a client that does not finish its request is let go`() async throws {
        var limits = HTTPServer.Limits()
        limits.requestTime = .milliseconds(20)
        try await with(limits) { port in
            let answer = try await exchange(port, "GET / HT")
            #expect(answer == "")
        }
    }

    @Test func `beyond the limit, whoever has been silent for longest makes room`() async throws {
        var limits = HTTPServer.Limits()
        limits.maximumConnections = 2
        try await with(limits) { port in
            let silent = try await RawConnection.open(port: port, sending: ByteBuffer())
            let talking = try await RawConnection.open(port: port, sending: ByteBuffer(string: get("/1", "")))
            #expect(await talking.receive(15) != nil)
            #expect(try await exchange(port, get("/2")).hasSuffix("/2 []"))
            #expect(await silent.receive(1) == nil)
            try await talking.send(ByteBuffer(string: get("/3")))
            var answer = ""
            while let byte = await talking.receive(1) { answer += String(buffer: byte) }
            #expect(answer.hasSuffix("/3 []"))
        }
    }
}
