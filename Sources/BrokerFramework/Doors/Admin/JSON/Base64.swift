#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

/// Base64 as of RFC 4648, with padding.
enum Base64 {
    static func encode(_ bytes: some Collection<UInt8>) -> String { Data(bytes).base64EncodedString() }

    /// Nil for anything else: Foundation takes any amount of padding.
    static func decode(_ text: String) -> [UInt8]? {
        text.utf8.count % 4 != 0 || text.hasSuffix("===") ? nil : Data(base64Encoded: text).map(Array.init)
    }
}
