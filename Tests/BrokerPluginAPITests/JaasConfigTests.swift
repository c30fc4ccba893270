import BrokerPluginAPI
import Testing

struct JaasConfigTests {
    @Test func `a backslash before a letter means what it does in Java`() throws {
        #expect(try JaasConfig(#"M required a="x\ty\\t\q";"#).options == ["a": "x\ty\\tq"])
    }

    @Test func `blanks may stand around the sign, and be missing behind a quote`() throws {
        #expect(try JaasConfig(#"M required a = "1" b="2"c="3";"#).options == ["a": "1", "b": "2", "c": "3"])
    }

    @Test func `a user in a comment is not taken for an option, nor a password for a comment`() throws {
        #expect(throws: PluginError.self) { try JaasConfig(#"M required /*user_x="y" user_old="z"*/;"#) }
        #expect(throws: PluginError.self) { try JaasConfig(#"M required user_x="y"// user_old="z";"#) }
        #expect(try JaasConfig(#"M required user_a="/*//";"#).options == ["user_a": "/*//"])
    }

    @Test func `a name in quotes may have an equals sign`() throws {
        #expect(try JaasConfig(#"M required "CN=a"="x" "b==" = "y=";"#).options == ["CN=a": "x", "b==": "y="])
    }

    @Test func `no password is cut at a semicolon`() throws {
        #expect(throws: PluginError.self) { try JaasConfig("M required user_a=x;y;") }
        #expect(try JaasConfig(#"M required user_a="x;y"; // ours"#).options == ["user_a": "x;y"])
    }
}
