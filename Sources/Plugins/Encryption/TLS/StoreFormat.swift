import BrokerPluginAPI

/// What a file with keys or certificates is, by its first bytes: `ssl.keystore.type` is often wrong, and Java does not mind.
enum StoreFormat {
    case pem
    case pkcs12

    /// - Throws: if it is neither.
    init(_ bytes: [UInt8], at path: String) throws(PluginError) {
        if bytes.starts(with: [0xfe, 0xed, 0xfe, 0xed]) {
            throw .reject(
                "\(path) is a JKS file, which only Java can read. Convert it: keytool -importkeystore -srckeystore \(path) "
                    + "-destkeystore store.p12 -deststoretype PKCS12")
        } else if bytes.first == 0x30 {
            self = .pkcs12
        } else if bytes.firstRange(of: Array("-----BEGIN ".utf8)) != nil {
            self = .pem
        } else {
            throw .reject("\(path) is neither PEM nor PKCS #12.")
        }
    }
}
