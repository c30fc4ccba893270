import NIOCore
import NIOSSL
import TLSSupport

#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

/// The certificates that one side trusts. Those of single clients or servers vouch for these, and for nobody whom they have
/// signed: BoringSSL takes everything in a store for an authority.
struct TrustStore: Sendable {
    private let singles: Set<NIOSSLCertificate>
    private let isPinned: Bool

    init(_ certificates: [NIOSSLCertificate], isPinned: Bool) {
        singles = Set(certificates.filter { isPinned || !$0.isAuthority })
        self.isPinned = isPinned
    }

    func server(_ context: NIOSSLContext) throws -> NIOSSLServerHandler {
        if singles.isEmpty { return NIOSSLServerHandler(context: context) }
        return try (self as any ChainWatching).watchingServer(context)
    }

    /// - Parameter name: what the server is asked for; nil if it is known by its address.
    func client(_ context: NIOSSLContext, name: String?, checksName: Bool) throws -> NIOSSLClientHandler {
        if isPinned {
            return try NIOSSLClientHandler(
                context: context, serverHostname: name,
                customVerificationCallback: { chain, verdict in
                    verdict.succeed(chain.first.map(singles.contains) == true ? .certificateVerified : .failed)
                })
        }
        guard singles.isEmpty else {
            return try (self as any ChainWatching).watchingClient(context, name: name, checksName: checksName)
        }
        return try checksName ? .insisting(on: name, context) : .init(context: context, serverHostname: name)
    }
}

/// Only deprecated initializers show the chain that BoringSSL has made; by way of a protocol they are called without a warning.
private protocol ChainWatching {
    func watchingServer(_ context: NIOSSLContext) throws -> NIOSSLServerHandler
    func watchingClient(_ context: NIOSSLContext, name: String?, checksName: Bool) throws -> NIOSSLClientHandler
}

extension TrustStore: ChainWatching {
    @available(*, deprecated)
    fileprivate func watchingServer(_ context: NIOSSLContext) throws -> NIOSSLServerHandler {
        try NIOSSLServerHandler(context: context, verificationCallback: watch(for: nil))
    }

    @available(*, deprecated)
    fileprivate func watchingClient(
        _ context: NIOSSLContext, name: String?, checksName: Bool
    ) throws -> NIOSSLClientHandler {
        try NIOSSLClientHandler(
            context: context, serverHostname: name, verificationCallback: watch(for: checksName ? name : nil))
    }

    /// Each certificate comes after the one that has signed it. Nothing tells which is the last, so none may be for another name
    /// but an authority's, which could sign itself the right one.
    private func watch(for name: String?) -> (NIOSSLVerificationResult, NIOSSLCertificate) -> NIOSSLVerificationResult {
        var isBelowSingle = false
        return { result, certificate in
            guard !isBelowSingle, name.map(certificate.isForAnotherName) != true || certificate.isAuthority else {
                return .failed
            }
            // A chain that fails for its policies is shown without a certificate, and SwiftNIO traps.
            guard CertificateFields(certificate)?.constrainsPolicies == false else { return .failed }
            isBelowSingle = singles.contains(certificate)
            return result
        }
    }
}

extension NIOSSLCertificate {
    /// The same as the end of a chain: BoringSSL looks for the issuer of an authority unless that is marked as trusted for
    /// servers and clients, which only PEM can say.
    var anchor: NIOSSLCertificate {
        guard isAuthority, let der = try? toDERBytes() else { return self }
        let use: [UInt8] = [0x06, 8, 0x2b, 6, 1, 5, 5, 7, 3]
        let mark: [UInt8] = [0x30, 22, 0x30, 20] + use + [1] + use + [2]
        let text = Data(der + mark).base64EncodedString(options: .lineLength64Characters)
        let pem = "-----BEGIN TRUSTED CERTIFICATE-----\n\(text)\n-----END TRUSTED CERTIFICATE-----\n"
        return (try? Self.fromPEMBytes(Array(pem.utf8)))?.first ?? self
    }

    fileprivate var isAuthority: Bool { CertificateFields(self)?.isAuthority == true }
}
