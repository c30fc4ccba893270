import BrokerPluginAPI
import Testing

struct JaasConfigTests {
    @Test func `a user in a comment is not taken for an option, nor a password for a comment`() throws {
        #expect(throws: JaasConfigError.self) { try JaasConfig(#"M required /*user_x="y" user_old="z"*/;"#) }
        #expect(throws: JaasConfigError.self) { try JaasConfig(#"M required user_x="y"// user_old="z";"#) }
        #expect(try JaasConfig(#"M required user_a="/*//";"#).options == ["user_a": "/*//"])
    }
}
