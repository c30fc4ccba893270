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
        if event is TLSUserEvent, let certificate = handler.peerCertificate {
            // Only a whole handshake looks at that, not one that resumes a session.
            if certificate.hasExpired {
                return context.fireErrorCaught(PluginError.reject("its certificate has expired"))
            }
            if let weakness = CertificateFields(certificate)?.weakness {
                return context.fireErrorCaught(PluginError.reject("its certificate \(weakness)"))
            }
        }
        context.fireUserInboundEventTriggered(event)
    }
}

extension NIOSSLCertificate {
    var hasExpired: Bool { notValidAfter < time(nil) }
    var isEarly: Bool { notValidBefore > time(nil) }
}
