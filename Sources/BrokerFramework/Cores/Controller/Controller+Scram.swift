package import BrokerMetadata
import BrokerPluginAPI
package import BrokerPrimitives
package import BrokerWire
internal import NIOCore

extension Controller {
    fileprivate func change(
        _ user: String, _ deletions: [AlterUserScramCredentialsRequest.ScramCredentialDeletion],
        _ upsertions: [AlterUserScramCredentialsRequest.ScramCredentialUpsertion]
    ) throws(KafkaError) -> [MetadataRecord] {
        guard image.features["metadata.version"] ?? Self.latestMetadataVersion >= 11 else {
            throw KafkaError(.unsupportedVersion, "SCRAM needs metadata.version 3.5-IV2 or later.")
        }
        guard !user.isEmpty else { throw KafkaError(.unacceptableCredential, "Username must not be empty.") }
        // It would be taken for another user, whose name is spelled in the other way. One that Kafka has made may go.
        guard upsertions.allSatisfy(\.name.isComposed),
            deletions.allSatisfy({ $0.name.isComposed || !image.scram.mechanisms(of: $0.name).isEmpty })
        else {
            throw KafkaError(.unacceptableCredential, "The name must be written in composed letters (NFC).")
        }
        guard Set(deletions.map(\.mechanism) + upsertions.map(\.mechanism)).count == deletions.count + upsertions.count
        else {
            throw KafkaError(.duplicateResource, "A user credential cannot be altered twice in the same request.")
        }
        var records: [MetadataRecord] = []
        for deletion in deletions {
            let hash = try Self.hash(deletion.mechanism)
            guard image.scram[user, hash] != nil else {
                throw KafkaError(
                    .resourceNotFound,
                    "Attempt to delete a user credential that does not exist: \(user.excerpt) has none for "
                        + "\(hash.mechanism).")
            }
            records.append(
                .removeUserScramCredential(
                    RemoveUserScramCredentialRecord(name: user, mechanism: deletion.mechanism)))
        }
        for upsertion in upsertions { records.append(.userScramCredential(try credential(upsertion))) }
        return records
    }

    private static func hash(_ code: Int8) throws(KafkaError) -> ScramHash {
        guard let hash = ScramHash(rawValue: code) else {
            throw KafkaError(.unsupportedSaslMechanism, "Unknown SCRAM mechanism.")
        }
        return hash
    }

    private func credential(
        _ wanted: AlterUserScramCredentialsRequest.ScramCredentialUpsertion
    ) throws(KafkaError) -> UserScramCredentialRecord {
        let hash = try Self.hash(wanted.mechanism)
        let bounds = ScramHash.iterations
        guard bounds.contains(Int(wanted.iterations)) else {
            let problem = wanted.iterations < bounds.lowerBound ? "Too few iterations" : "Too many iterations"
            throw KafkaError(
                .unacceptableCredential, "\(problem): it must be from \(bounds.lowerBound) to \(bounds.upperBound).")
        }
        guard (1...1024).contains(wanted.salt.readableBytes), wanted.saltedPassword.readableBytes > 0 else {
            throw KafkaError(.unacceptableCredential, "There must be a salted password, and a salt of 1 to 1024 bytes.")
        }
        guard let mechanism = settings.scram(hash) else {
            throw KafkaError(
                .unsupportedSaslMechanism, "This cluster's controller was assembled without \(hash.mechanism).")
        }
        let credential = mechanism.credential(
            saltedPassword: Array(buffer: wanted.saltedPassword), salt: Array(buffer: wanted.salt),
            iterations: Int(wanted.iterations))
        return UserScramCredentialRecord(credential, of: wanted.name, hash)
    }
}

extension AlterUserScramCredentialsRequest: ClusterAlteration {
    fileprivate var users: Set<String> { Set(deletions.map(\.name) + upsertions.map(\.name)) }

    package func subjects(in image: MetadataImage) -> [String] { users.map { "user \($0.excerpt)" } }

    package var excess: KafkaError? {
        guard deletions.count + upsertions.count > 10_000 else { return nil }
        return KafkaError(.policyViolation, "One request can change 10,000 credentials at most.")
    }

    /// Decides user by user: all of a user's changes or none (KIP-554).
    package func alter(_ input: inout DecisionInput) -> Decision<Response> {
        var decision = Decision(reply: AlterUserScramCredentialsResponse())
        let deleted = Dictionary(grouping: deletions, by: \.name)
        let upserted = Dictionary(grouping: upsertions, by: \.name)
        for user in users.sorted(byName: \.self) {
            do throws(KafkaError) {
                decision.records += try input.controller.change(user, deleted[user] ?? [], upserted[user] ?? [])
                decision.reply.results.append(.init(user: user, errorMessage: nil))
            } catch {
                decision.reply.results.append(.init(user: user, errorCode: error.code, errorMessage: error.message))
            }
        }
        return decision
    }

    package func response(to error: KafkaError, version: Int16) -> AlterUserScramCredentialsResponse {
        AlterUserScramCredentialsResponse(
            results: users.sorted(byName: \.self).map {
                .init(user: $0, errorCode: error.code, errorMessage: error.message)
            })
    }
}
