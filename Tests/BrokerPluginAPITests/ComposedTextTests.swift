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
}
