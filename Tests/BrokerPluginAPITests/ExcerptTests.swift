import BrokerPluginAPI
import Testing

struct ExcerptTests {
    @Test(arguments: ["x", "é"])
    func `an excerpt has a hundred scalars, and says that there were more`(letter: String) {
        let hundred = String(repeating: letter, count: 100)
        #expect(hundred.excerpt == hundred && (hundred + "\n").excerpt == hundred + "…")
    }

    @Test func `an excerpt begins no line and speaks to no terminal`() {
        #expect("a\nb\u{1B}c\u{7F}".excerpt == "a?b?c?" && "a\u{2028}\u{9B}".excerpt == "a??")
    }
}
