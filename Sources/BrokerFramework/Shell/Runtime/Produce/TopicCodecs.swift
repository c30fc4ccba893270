package import BrokerModel
package import BrokerPluginAPI

/// The codecs as one topic uses them: with its options, and those custom ones among them that it has opted into.
package struct TopicCodecs: Sendable {
    /// The custom codec that batches are stored with; nil where `compression.type` names none.
    package private(set) var customTarget: CompressionType?
    private var registry: CodecRegistry
    /// A bit for each custom type that producers may use.
    private var accepted: UInt8 = 0
    /// Whether batches of a codec that is not Kafka's come in.
    var takesCustom: Bool { accepted != 0 }
    var uses: [PluginUse] { registry.uses }

    /// Those of a topic without options of its own.
    package init(_ registry: CodecRegistry) { self.registry = registry }

    /// Those of a topic for whose configs `lookup` finds the values.
    init(_ registry: CodecRegistry, _ maker: inout TopicPlugins.Maker, _ lookup: ConfigLookup) {
        self.registry = registry.contained(by: maker.containment, for: maker.topic)
        let custom = ConfigDefinition.items(of: lookup("compression.custom") ?? "")
        let all = maker.plugins.all(.codec).filter { !$0.definitions.isEmpty }
        let used = all.filter { custom.contains($0.name) || CompressionType(name: $0.name) != nil }
        // What was stored by one that producers may no longer use needs its options, too.
        let configured = all.filter { $0.definitions.contains { lookup($0.name) ?? $0.standard != $0.standard } }
        for name in (used + configured).map(\.name).once(by: { $0 }) {
            guard
                let (codec, _, _) = maker.make(
                    (any CompressionCodec).self, .codec, name, lookup, without: "the broker's own takes its place")
            else { continue }
            let contained = maker.containment.contained(codec, named: name, topic: maker.topic)
            if !codec.type.isCustom || self.registry.customType(named: name) != nil {
                self.registry[codec.type] = contained
            } else if !self.registry.add(contained, named: name) {
                maker.problems.append(
                    "The codec '\(name)' has the number \(codec.type.rawValue), as '\(registry.name(of: codec.type))' has, "
                        + "and is not served.")
            }
        }
        for name in custom {
            guard let type = self.registry.customType(named: name) else {
                let reason =
                    maker.plugins[.codec, name] == nil
                    ? maker.plugins.unknown(.codec, name) : "There is no codec '\(name)' now."
                maker.problems.append("\(reason) Batches of it are refused.")
                continue
            }
            accepted |= 1 << type.rawValue
            if name == lookup("compression.type") { customTarget = type }
        }
    }

    /// The codec of a type, also where producers may no longer use it: what is stored stays readable.
    package subscript(type: CompressionType) -> (any CompressionCodec)? { registry[type] }

    /// What users call the codec of a type.
    package func name(of type: CompressionType) -> String { registry.name(of: type) }

    /// Why the topic takes no batches of a type, in words that say what to do; nil if it does.
    func refusal(of type: CompressionType) -> String? {
        if type == .none || registry[type] != nil, !type.isCustom || accepted & 1 << type.rawValue != 0 { return nil }
        let name = registry.name(of: type)
        guard type.isCustom else { return "This broker was assembled without a codec for \(name)." }
        return registry[type] == nil
            ? "The batch has compression type \(type.rawValue), which is none of Kafka's, and this broker was assembled "
                + "without a codec of that number."
            : "The batch is compressed with '\(name)', which only clients with that codec can read. Set "
                + "compression.custom=\(name) on the topic to let it in."
    }
}
