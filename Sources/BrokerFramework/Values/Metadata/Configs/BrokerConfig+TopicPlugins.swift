internal import BrokerPrimitives
package import BrokerModel
internal import BrokerPluginAPI

extension BrokerConfig {
    /// About what a topic can take for options that it leaves to a broker, beyond a KiB: each has plug-ins of its own.
    package func inheritedByteCount(in image: MetadataImage) -> Int {
        let layers = [values, image.config(of: .allBrokers)] + image.brokers.keys.map { image.config(of: .broker($0)) }
        let options = layers.map { $0.filter { ConfigLayers.isAboutPlugin($0.key) }.values }
        return options.reduce(0) { max($0, $1.map(MetadataImage.byteCount).reduce(-1024, +)) }
    }

    /// Which topic's plug-in a change of brokers' configs would take away, as a sentence for who would change them; nil if
    /// none.
    ///
    /// Topics that set the same are judged once, and only as many as take half a second: the quorum may be waiting. Where a
    /// plug-in cannot be made as it is, the change is not to blame.
    ///
    /// - Parameters:
    ///   - resource: a broker, or all of them.
    ///   - next: what it would set.
    package func conflict(setting next: [String: String], of resource: ConfigResource, _ image: MetadataImage)
        -> String?
    {
        let current = image.config(of: resource)
        let changed = Set(current.keys).union(next.keys).filter { current[$0] != next[$0] }
        guard schemas.topic.definitions.contains(where: { $0.synonyms.contains { changed.contains($0.name) } }) else {
            return nil
        }
        let views = views(of: resource, from: current, to: next, image)
        var (seen, room) = (Set<[String: String]>(), 1 << 20)
        for topic in image.configured(.topic) + [nil] as [String?] where room > 0 || topic == nil {
            let set = topic.map { image.config(of: .topic($0)) } ?? [:]
            guard seen.insert(set).inserted else { continue }
            room -= views.count * [set, next].lazy.flatMap(\.values).reduce(200) { $0 + $1.utf8.count }
            for (before, after) in views {
                let problems = schemas.problems(topicLookup(set, after))
                guard !problems.isEmpty else { continue }
                let known = schemas.problems(topicLookup(set, before))
                let new = problems.first { problem in
                    !known.contains { $0.kind == problem.kind && $0.name == problem.name }
                }
                guard let new else { continue }
                let whose = resource.name.isEmpty ? "all brokers" : "broker \(resource.name)"
                return "\(words(for: changed, next)) would not do for \(whose): "
                    + (topic.map { "the topic '\($0)'" } ?? "topics that set nothing themselves")
                    + " could not have the \(new.kind.words) '\(new.name)' any more. \(new.message) "
                    + "Set it together with what it needs, or on the topics that it is meant for."
            }
        }
        return nil
    }

    /// How brokers are configured before and after.
    private func views(
        of resource: ConfigResource, from current: [String: String], to next: [String: String], _ image: MetadataImage
    ) -> [(before: ConfigLayers, after: ConfigLayers)] {
        func layers(_ broker: [String: String], _ all: [String: String]) -> ConfigLayers {
            ConfigLayers(broker: broker, allBrokers: all, self)
        }
        guard resource.name.isEmpty else {
            let all = image.config(of: .allBrokers)
            return [(layers(current, all), layers(next, all))]
        }
        let brokers = Set(image.brokers.keys).union([nodeID]).map { image.config(of: .broker($0)) }
        return Set(brokers).map { (layers($0, current), layers($0, next)) }
    }

    /// The keys that are changed, with their values: the first few of them.
    private func words(for changed: Set<String>, _ next: [String: String]) -> String {
        let names = changed.sorted(byName: \.self)
        let some = names.prefix(3).map { name in
            guard let value = next[name] else { return "\(name.excerpt) without a value" }
            return "\(name.excerpt)=\(schemas.broker[name]?.type == .password ? "…" : value.excerpt)"
        }
        return some.joined(separator: ", ") + (names.count > 3 ? ", …" : "")
    }
}
