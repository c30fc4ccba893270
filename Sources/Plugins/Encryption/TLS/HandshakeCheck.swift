import BrokerPluginAPI
import NIOCore
import NIOSSL
import NIOTLS

#if canImport(Glibc)
    import Glibc
#else
    import Darwin
#endif

/// Ends a connection whose other side has shown a certificate that BoringSSL is content with, and should not be.
final class HandshakeCheck: ChannelInboundHandler {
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

    /// Says in an administrator's words why two sides do not come together: BoringSSL's have numbers and lines of C.
    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        context.fireErrorCaught(Self.words(for: error).map { PluginError.reject($0) } ?? error)
    }

    private static func words(for error: any Error) -> String? {
        switch error {
        case let error as NIOSSLExtraError where error == .failedToValidateHostname:
            "its certificate is for another name (\(error))"
        case NIOSSLError.handshakeFailed(.sslError(let errors)), BoringSSLError.sslError(let errors):
            errors.first.map { words(forReason: reason(in: "\($0)")) }
        default: nil
        }
    }

    /// `CERTIFICATE_VERIFY_FAILED` for example, which stands between numbers and the place in BoringSSL.
    private static func reason(in text: String) -> String {
        let parts = text.split(separator: "OPENSSL_internal:")
        return String(parts.count > 1 ? parts[1].prefix { $0 != " " } : text.drop { $0 != " " }.drop { $0 == " " })
    }

    private static func words(forReason reason: String) -> String {
        let words: String? =
            switch reason {
            case "CERTIFICATE_VERIFY_FAILED":
                "its certificate has expired, is not for this use (extendedKeyUsage), or nobody has signed it whom ssl.truststore.location trusts"
            case "PEER_DID_NOT_RETURN_A_CERTIFICATE": "it has shown no certificate"
            case "TLSV1_ALERT_CERTIFICATE_REQUIRED": "it wants to see a certificate (ssl.keystore.location)"
            case "TLSV1_ALERT_UNKNOWN_CA", "SSLV3_ALERT_CERTIFICATE_UNKNOWN", "SSLV3_ALERT_BAD_CERTIFICATE":
                "it does not trust the certificate that it was shown"
            case "WRONG_VERSION_NUMBER": "it does not speak TLS"
            case "EOF during handshake": "it closed the connection, perhaps since it does not speak TLS there"
            default: nil
            }
        return words.map { "\($0) (\(reason))" } ?? reason
    }
}

extension NIOSSLCertificate {
    /// Why peers refuse it, as the rest of a sentence.
    var flaw: String? { notValidAfter < time(nil) ? "has expired" : CertificateFields(self)?.weakness }
    var isEarly: Bool { notValidBefore > time(nil) }
}
