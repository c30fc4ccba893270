import BrokerController
import BrokerMetadata
import BrokerPluginAPI
import BrokerPrimitives
import BrokerWire

/// Tells the quotas that are set.
struct DescribeClientQuotasHandler: APIHandler {
    let metadata: MetadataCache

    func actions(for request: DescribeClientQuotasRequest) -> [AuthorizableAction] {
        [.cluster(.describeConfigs)]
    }

    func handle(_ request: DescribeClientQuotasRequest, _ call: Call<DescribeClientQuotasRequest>) {
        do throws(KafkaError) {
            guard call.rights.allows(.cluster(.describeConfigs)) else { throw KafkaError.noRight }
            let filter = try ClientQuotaFilter(request)
            var response = DescribeClientQuotasResponse(errorMessage: nil)
            let found = metadata.image.quotas.all.filter { filter.matches($0.key) }.sorted { $0.key < $1.key }
            response.entries = found.map { entity, quotas in
                .init(
                    entity: entity.parts.map { .init(entityType: $0.dimension.rawValue, entityName: $0.name.text) },
                    values: quotas.sorted { $0.key < $1.key }.map { .init(key: $0.key, value: $0.value) })
            }
            call.respond(response)
        } catch {
            call.respond(DescribeClientQuotasResponse(errorCode: error.code, errorMessage: error.message, entries: nil))
        }
    }
}
