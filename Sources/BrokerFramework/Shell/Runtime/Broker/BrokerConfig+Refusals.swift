package import BrokerMetadata

extension BrokerConfig {
    /// Throws what a start would, as far as that shows without opening a directory or a port.
    package func rehearseStart() throws {
        try refuseWhatIsNotServed()
        _ = try (ListenerPlan(self), HTTPListenerPlan(self), BrokerPlugins(self).outboundSecurity(self))
    }

    /// What is configured but not there yet must be said, not passed over.
    func refuseWhatIsNotServed() throws(BrokerStartError) {
        let roles = list("process.roles")
        guard !roles.isEmpty, roles.allSatisfy(["broker", "controller"].contains) else {
            throw BrokerStartError("process.roles must be broker, controller, or both.")
        }
        if flag("remote.log.storage.system.enable") {
            throw BrokerStartError(
                "Tiered storage is not served: consumers would skip what is remote. If nothing is, remove remote.log.storage.system.enable."
            )
        }
        // The placeholder would be the password.
        for provider in list("config.providers") {
            for (name, value) in values where value.contains("${\(provider):") {
                throw BrokerStartError(
                    "\(name) has a placeholder of config.providers, which this broker does not fill in. Give the value itself, in the file or in the environment."
                )
            }
        }
        if let name = text("authorizer.class.name"), !name.isEmpty, text("authorizer") != "acl" {
            throw BrokerStartError(
                "authorizer.class.name names '\(name)', which this broker was not assembled with. "
                    + "Leave it empty, and choose one of the broker's own with authorizer.")
        }
        let guards = [
            "builder.class", "server.callback.handler.class", "jwt.validator.class", "policy.class.name",
            "engine.factory.class",
        ]
        for (name, value) in values
        where guards.contains(where: name.hasSuffix) && !value.isEmpty && !value.hasPrefix("org.apache.kafka.") {
            throw BrokerStartError(
                "\(name) names a Java class, without which this broker would allow what that refuses. Choose a plug-in in its place ('broker plugins list'), and remove the key."
            )
        }
        guard logDirectories.count == 1, metadataDirectory == logDirectories[0] else {
            throw BrokerStartError(
                "Only one log directory is served so far. Stop Kafka in order, and move all partitions' directories into the first of log.dirs, __cluster_metadata-0 too: "
                    + "what is left behind counts as lost. Join their log-start-offset-checkpoint, and keep the meta.properties that was "
                    + "beside the metadata. Then set log.dirs to that one, and no metadata.log.dir.")
        }
    }
}
