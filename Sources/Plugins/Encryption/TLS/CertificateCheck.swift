import BrokerPluginAPI
import NIOCore
import NIOSSL
import NIOTLS

#if canImport(Glibc)
    import Glibc
#elseif canImport(Musl)
    import Musl
#else
    import Darwin
#endif

/// Ends a connection whose other side has shown a certificate that BoringSSL is content with, and should not be.
final class CertificateCheck: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    private let handler: NIOSSLHandler

    init(_ handler: NIOSSLHandler) { self.handler = handler }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        // Only a whole handshake looks at that, not one that resumes a session.
        if event is TLSUserEvent, let flaw = handler.peerCertificate?.flaw {
            return context.fireErrorCaught(PluginError.reject("its certificate \(flaw)"))
        }
        context.fireUserInboundEventTriggered(event)
    }
}

extension NIOSSLCertificate {
    /// Why peers refuse it, as the rest of a sentence.
    var flaw: String? { notValidAfter < time(nil) ? "has expired" : CertificateFields(self)?.weakness }
    var isEarly: Bool { notValidBefore > time(nil) }
}
