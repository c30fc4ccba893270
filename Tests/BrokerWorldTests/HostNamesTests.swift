import BrokerWorld
import Dispatch
import Synchronization
import Testing

@Suite(.timeLimit(.minutes(2)))
struct HostNamesTests {
    private func addresses(of host: String, _ names: HostNames) async -> [String] {
        await withCheckedContinuation { continuation in names.lookUp(host) { continuation.resume(returning: $0) } }
    }

    @Test func `a name that is known is not waited for`() async {
        let answers = DispatchSemaphore(value: 0)
        let names = HostNames { _ in
            answers.wait()
            return ["10.0.0.1"]
        }
        answers.signal()
        for _ in 0..<3 { #expect(await names.listeningAddress(of: "far") == "10.0.0.1") }
        answers.signal()
    }

    @Test func `a name with both kinds of address listens where Java's clients look`() async {
        #expect(await HostNames { _ in ["::1", "127.0.0.1"] }.listeningAddress(of: "localhost") == "127.0.0.1")
    }

    @Test func `the machine knows itself`() async {
        #expect(await addresses(of: "localhost", .system).contains("127.0.0.1"))
    }

    @Test func `a name that takes long holds up no other, and is looked up once for all who wait`() async {
        let answer = DispatchSemaphore(value: 0)
        let names = HostNames { host in
            if host == "slow" { answer.wait() }
            return [host]
        }
        let (heard, tell) = AsyncStream<[String]>.makeStream()
        for _ in 0..<100 { names.lookUp("slow") { tell.yield($0) } }
        #expect(await addresses(of: "quick", names) == ["quick"])
        answer.signal()
        for await addresses in heard.prefix(100) { #expect(addresses == ["slow"]) }
    }

    @Test func `a name keeps its address while name servers fail, until they say that it is gone`() async {
        let answer = Mutex<[String]?>(["10.0.0.1"])
        let names = HostNames { _ in answer.withLock { $0.take() } }
        for _ in 0..<3 { #expect(await addresses(of: "far", names) == ["10.0.0.1"]) }
        answer.withLock { $0 = [] }
        while await addresses(of: "far", names) != [] {}
    }
}
