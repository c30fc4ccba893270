import BrokerPrimitives
import BrokerCoordinators
import BrokerTestKit
import Foundation
import Testing

@Suite struct NamePatternTests {
    private static let names = [
        "", "a", "aa", "ab", "abc", "orders", "orders.eu", "orders.us", "Orders", "orders-1", "orders_22", "x.y.z",
        "foo", "foobar",
        "bar", "__consumer_offsets", "a.b", "a+b", "1", "42", "aaaaaaaaaaaaaaaa", "aaaaaaaaaaaaaaaab",
    ]

    /// What the system's engine says of the whole name is the oracle.
    @Test(arguments: [
        "", "a", "a*", "a+", "a?", "(a|b)+", "orders.*", "orders\\..*", "^orders\\.(eu|us)$", "(?i)orders.*", "[a-z]+",
        "[^o].*",
        "[a-z.]+", "\\w+", "\\d+", "[\\w.-]+", "foo(bar)?", "foo|bar", "(foo|bar)+", ".*", ".+_\\d{2}", "a{2}", "a{2,}",
        "a{1,2}", "(ab?){1,3}", "[aaaab-dcz]+", "(a{0,9}){0}b?",
        "a{0,3}b?", "(?:x)\\.(?:y)\\.(?:z)", "a.b", "a\\+b", "[[:alpha:]]+", "orders[-_]\\d+", "(a|ab)(c|bcd)?",
        "(a*)*", "(a*)+b",
        "x*", "()", "(|a)b?", "a|", "[a\\-z]+", "[]a]+", "a*?", "(?i:O)rders", "\\Aabc\\z", "(?P<n>a)b", "[+.]*a[+.]*b",
        "\\Qorders.\\E(eu|us)", "\\Qa.b\\E", "\\Qaa\\E+", "\\borders\\b.*", "or\\Bders", "orders\\b[.-].+",
        ".*\\b",
        "\\Bx?", "\\x61\\x{62}c", "\\p{Lu}.*", "\\P{L}+", "[\\p{Ll}.]+", "[\\P{Lu}]+",
        "(?i)\\p{Lu}+", "\\061",
    ])
    func `it matches what other engines match`(pattern: String) throws {
        let ours = try NamePattern(pattern)
        let theirs = try NSRegularExpression(
            pattern:
                "\\A(?:\(pattern.replacingOccurrences(of: "?P<", with: "?<").replacingOccurrences(of: "[]a]", with: "[\\]a]")))\\z"
        )
        for name in Self.names {
            let range = NSRange(name.startIndex..., in: name)
            #expect(ours.matches(name) == (theirs.firstMatch(in: name, range: range) != nil), "\(pattern) and \(name)")
        }
    }

    @Test(arguments: [
        "(", ")", "a)", "[a", "*", "+a", "a{3,2}", "a{2000}", "(.?.?.?.?.?.?.?.?.?){1000}", "\\q", "(?<", "(?z)",
        "[z-a]", "\\", "(a{1000}){1000}",
        "\(String(repeating: "(", count: 98))a{900}\(String(repeating: ")", count: 98))",
        String(repeating: "(a{0,999}){0}", count: 100), "[[:no:]]", "a++", "a**", "a{2}{3}", "(a+?)+??", "\\1", "\\xg1",
        "\\x{110000}", "\\p{Xx}", "\\p{L", "\\p",
        "[" + (0...200).map { "\\x{\(String(0x100 + 2 * $0, radix: 16))}" }.joined() + "]",
    ])
    func `what is no pattern is refused in words`(pattern: String) {
        #expect(throws: KafkaError.self) { try NamePattern(pattern) }
    }

    /// That the system's engine does not know.
    @Test(arguments: [
        ("[[:^alpha:]]+", "1.2", "1a"), ("\\pL+", "ab", "a1"), ("\\p{^L}+", "1.2", "a1"), ("\\Qa+b", "a+b", "aab"),
    ])
    func `it knows what else RE2 does`(pattern: String, matches: String, not: String) throws {
        let pattern = try NamePattern(pattern)
        #expect(pattern.matches(matches) && !pattern.matches(not))
    }

    @Test func `one matcher serves names of any kind, one after the other`() throws {
        for text in ["(.{0,30}a){30}", "[^a]*\\b(ä|ö)*.?", "(a|b){0,40}c?\\b.*"] {
            let pattern = try NamePattern(text)
            var matcher = NameMatcher(pattern)
            var random = SeededChance(seed: 5)
            for _ in 0..<400 {
                let name = String((0..<random.number(0...60)).map { _ in "abc.äö_"[random.number(0...6)] })
                #expect(matcher.matches(name) == pattern.matches(name), "\(text) and \(name)")
            }
        }
    }

    @Test func `a long name takes no more memory than a short one`() throws {
        var matcher = NameMatcher(try NamePattern("(.?.?.?a|b.{0,400}c)+.*x"))
        var random = SeededChance(seed: 1)
        let name = String((0..<3_000).map { _ in "abc"[random.number(0...2)] })
        #expect(matcher.matches(name + "x") && !matcher.matches(name))
    }

    @Test func `a search ends when it has found more than a group may have`() throws {
        let matchers = Array(repeating: try TopicMatcher(".*"), count: 30)
        let found = TopicSearch(matchers, among: (0..<50_000).map { "\($0)" }, version: 7, at: 0).finished()
        #expect(found.count { !$0.names.isEmpty } == 21)
    }

    @Test func `topics are found in turns`() throws {
        let names = (0..<2_000).map { "\(String(repeating: "a", count: 180))\($0)" } + ["b", "c"]
        var search = TopicSearch(
            try [TopicMatcher("(.{0,30}a){30}.*"), TopicMatcher("[bc]")], among: names, version: 7, at: 0)
        var turns = 1
        while !search.advance() { turns += 1 }
        #expect(turns > 1 && turns < 50)
        #expect(search.matchers.map(\.names.count) == [2_000, 2])
    }

    @Test(arguments: [("orders-.*|billing-[a-z]+", false), ("(?:.?){950}x", true), ("(?:.?){60}x|.*[a-m].{20}", true)])
    func `a costly search shows by the end of its first turn, and a large pattern before`(
        pattern: String, isCostly: Bool
    ) throws {
        var random = SeededChance(seed: 1)
        let names = (0..<9_000).map { _ in String((0..<30).map { _ in "abyz"[random.number(0...3)] }) }
        var search = TopicSearch([try TopicMatcher(pattern)], among: names, version: 7, at: 0)
        #expect(search.isCostly == pattern.contains("950"))
        let isDone = search.advance()
        #expect(!isDone && search.isCostly == isCostly)
    }

    @Test func `patterns that are made to take for ever do not`() throws {
        let name = String(repeating: "a", count: 249)
        for pattern in ["(a+)+$", "(a|a)*b", "(a*)*b", "(a|aa)+b", "(.*a){20}b", "((a{0,9}){0,9}){0,9}b"] {
            let compiled = try NamePattern(pattern)
            let clock = ContinuousClock()
            let time = clock.measure { _ = compiled.matches(name) }
            #expect(time < .seconds(5), "\(pattern)")
        }
        let many = String(repeating: "a|", count: 6_000)
        #expect(ContinuousClock().measure { _ = try? NamePattern(many) } < .seconds(5))
    }

    @Test func `a matcher gives up within a name when its budget is spent`() throws {
        var matcher = NameMatcher(try NamePattern(".*a.{100}"))
        matcher.budget = 1_000
        let matches = matcher.matches(String(repeating: "a", count: 200))
        #expect(!matches && matcher.isExhausted)
    }
}

extension String {
    fileprivate subscript(position: Int) -> Character { self[index(startIndex, offsetBy: position)] }
}

extension NamePattern {
    fileprivate func matches(_ name: String) -> Bool {
        var matcher = NameMatcher(self)
        return matcher.matches(name)
    }
}
