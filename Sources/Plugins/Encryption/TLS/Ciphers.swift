import BrokerPluginAPI
import NIOSSL

/// The versions and cipher suites by their names.
enum Ciphers {
    private static let suites: [String: NIOTLSCipher] = [
        "TLS_RSA_WITH_AES_128_GCM_SHA256": .TLS_RSA_WITH_AES_128_GCM_SHA256,
        "TLS_RSA_WITH_AES_256_GCM_SHA384": .TLS_RSA_WITH_AES_256_GCM_SHA384,
        "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256": .TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256,
        "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384": .TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384,
        "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256": .TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,
        "TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384": .TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384,
        "TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256": .TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256,
        "TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256": .TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256,
    ]

    /// TLS 1.3 has these, always and all of them.
    private static let always: Set = [
        "TLS_AES_128_GCM_SHA256", "TLS_AES_256_GCM_SHA384", "TLS_CHACHA20_POLY1305_SHA256",
    ]

    /// - Throws: a list that has nothing that is served.
    static func apply(_ settings: TLSSettings, to configuration: inout TLSConfiguration) throws(PluginError) {
        // Old configurations also name versions that are not safe. Java's brokers leave those out, too.
        let versions = Set(settings.versions).subtracting(["SSLv3", "TLSv1", "TLSv1.1"])
        guard !versions.isEmpty, versions.isSubset(of: ["TLSv1.2", "TLSv1.3"]) else {
            throw .reject("ssl.enabled.protocols can be TLSv1.2, TLSv1.3 or both.")
        }
        configuration.minimumTLSVersion = versions.contains("TLSv1.2") ? .tlsv12 : .tlsv13
        configuration.maximumTLSVersion = versions.contains("TLSv1.3") ? .tlsv13 : .tlsv12
        // BoringSSL by itself takes neither P-521 nor Ed25519, which Java does.
        configuration.curves = [.x25519_MLKEM768, .x25519, .secp256r1, .secp384r1, .secp521r1]
        configuration.verifySignatureAlgorithms = [
            .ecdsaSecp256R1Sha256, .ecdsaSecp384R1Sha384, .ecdsaSecp521R1Sha512, .ed25519, .rsaPssRsaeSha256,
            .rsaPssRsaeSha384, .rsaPssRsaeSha512, .rsaPkcs1Sha256, .rsaPkcs1Sha384, .rsaPkcs1Sha512, .rsaPkcs1Sha1,
        ]
        guard !settings.cipherSuites.isEmpty else { return }
        let chosen = settings.cipherSuites.compactMap { suites[$0] }
        guard !chosen.isEmpty || versions.contains("TLSv1.3") && always.isSuperset(of: settings.cipherSuites) else {
            throw .reject(
                "None of the suites for TLS 1.2 in ssl.cipher.suites is served; there are "
                    + "\((Array(always) + suites.keys).sorted().joined(separator: ", ")).")
        }
        if chosen.isEmpty {
            configuration.minimumTLSVersion = .tlsv13
        } else {
            configuration.cipherSuiteValues = chosen
        }
    }
}
