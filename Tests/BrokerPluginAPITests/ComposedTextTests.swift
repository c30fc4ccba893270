import BrokerPluginAPI
import Testing

struct ComposedTextTests {
    @Test(arguments: [
        ("\u{E9}", "e\u{301}"), ("K", "\u{212A}"), ("\u{AC00}", "\u{1100}\u{1161}"),
        ("\u{16D69}", "\u{16D63}\u{16D67}"),
        ("\u{11383}", "\u{11382}\u{113C9}"), ("\u{16121}", "\u{1611E}\u{1611E}"),
    ])
    func `of two spellings of one text only one counts as composed`(one: String, other: String) {
        #expect(!(one.isComposed && other.isComposed))
    }

    @Test func `a letter that Unicode does not have yet does not`() { #expect(!"\u{50000}".isComposed) }

    @Test func `no two pairs of letters of South Asia that count as composed are one text`() {
        #expect("বাংলা".isComposed && "മലയാളം".isComposed)
        for start in Array(stride(from: 0x900, to: 0xE00, by: 0x80)) + [0x1000] {
            let letters = (start..<start + 0x80).compactMap { Unicode.Scalar($0).map(String.init) }
            let texts = (letters + letters.flatMap { first in letters.map { first + $0 } }).filter(\.isComposed)
            #expect(Set(texts).count == texts.count)
        }
    }
}
