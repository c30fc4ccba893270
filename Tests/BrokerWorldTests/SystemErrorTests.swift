import BrokerWorld
import NIOCore
import Testing

@Suite struct SystemErrorTests {
    private struct Odd: Error, CustomStringConvertible { let description = "odd" }

    @Test func `a socket that cannot be opened is told in the system's words alone`() {
        let error = IOError(errnoCode: 13, reason: "bind(descriptor:ptr:bytes:)")
        #expect(SystemError.words(for: error) == "Permission denied")
        #expect(SystemError.words(for: Odd()) == "odd")
    }
}
