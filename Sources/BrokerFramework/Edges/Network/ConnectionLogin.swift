import BrokerWire
import NIOCore

/// What a connection knows of its client's login: which frames belong to it, and how far it is.
final class ConnectionLogin {
    let handler: any LoginHandler
    var progress = LoginProgress()
    /// The client until it has logged in.
    private(set) var guest: Peer?
    private var greetingCount = 0
    /// How often a client may ask which versions there are: it asks again where its own version of that was too new.
    private static let maximumGreetingCount = 3

    init(_ handler: any LoginHandler) { self.handler = handler }

    /// Whether a frame belongs to a login.
    ///
    /// - Parameters:
    ///   - isServed: whether the client has logged in before.
    ///   - ends: whether that login ends some time, so that it may be renewed.
    func takes(_ frame: ByteBuffer, isServed: Bool, ends: Bool) -> Bool {
        let key = frame.getInteger(at: frame.readerIndex, as: Int16.self).flatMap(APIKey.init)
        if isServed { return ends && (key == .saslHandshake || key == .saslAuthenticate) }
        return progress.exchange != nil || key != .apiVersions || greetingCount == Self.maximumGreetingCount
    }

    /// The client asks which versions there are, and is served that.
    func greet(_ guest: Peer) {
        self.guest = guest
        greetingCount += 1
    }
}
