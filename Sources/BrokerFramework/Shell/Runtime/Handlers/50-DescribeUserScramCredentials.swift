import BrokerController
import BrokerMetadata
import BrokerPluginAPI
import BrokerPrimitives
import BrokerWire

/// Tells which users have SCRAM credentials, and with how many iterations; never what they are (KIP-554).
struct DescribeUserScramCredentialsHandler: GuardedHandler {
    private typealias Result = DescribeUserScramCredentialsResponse.DescribeUserScramCredentialsResult

    let metadata: MetadataCache

    func actions(for request: DescribeUserScramCredentialsRequest) -> [AuthorizableAction] {
        [.cluster(.describe)]
    }

    func serve(_ request: DescribeUserScramCredentialsRequest, _ call: Call<DescribeUserScramCredentialsRequest>) {
        var response = DescribeUserScramCredentialsResponse(errorMessage: nil)
        let scram = metadata.image.scram
        let asked = (request.users ?? []).map(\.name)
        let repeated = asked.repeated
        let names = asked.isEmpty ? scram.names : Set(asked).sorted(byName: \.self)
        response.results = names.map { name in
            var result = Result(user: name, errorMessage: nil)
            let mechanisms = scram.mechanisms(of: name)
            if repeated.contains(name) {
                result.errorCode = .duplicateResource
                result.errorMessage = "The user '\(name.excerpt)' is named more than once."
            } else if !mechanisms.isEmpty {
                result.credentialInfos = mechanisms.map {
                    .init(mechanism: $0.hash.rawValue, iterations: Int32(clamping: $0.iterations))
                }
            } else {
                result.errorCode = .resourceNotFound
                result.errorMessage = "The user '\(name.excerpt)' has no SCRAM credentials."
            }
            return result
        }
        call.respond(response)
    }
}
