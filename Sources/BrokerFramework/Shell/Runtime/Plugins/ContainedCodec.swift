internal import BrokerModel
internal import BrokerPluginAPI
internal import NIOCore

/// A codec whose calls are counted. What comes from clients may be damaged: that says nothing against it.
struct ContainedCodec: CompressionCodec {
    let codec: any CompressionCodec
    /// Each has its breaker: a topic that chooses a slow level must not keep its batches from being read.
    let compressing: PluginUse
    let decompressing: PluginUse

    var type: CompressionType { codec.type }
    var levels: CompressionLevels? { codec.levels }

    func compress(_ bytes: ByteBuffer, level: Int?, into output: inout ByteBuffer) throws(CodecError) {
        _ = try call(compressing, for: bytes.readableBytes) { () throws(CodecError) in
            try codec.compress(bytes, level: level, into: &output)
        }
    }

    func decompress(_ bytes: ByteBuffer, limit: Int, into output: inout ByteBuffer) throws(CodecError) {
        let start = output.readableBytes
        // Bytes that make no output take time, too.
        let flaw = try call(
            decompressing, for: min(limit, bytes.readableBytes << 10) + 16 * bytes.readableBytes,
            flaw: { made in made > limit ? "made more bytes than it was allowed to" : nil }
        ) {
            () throws(CodecError) in
            try codec.decompress(bytes, limit: limit, into: &output)
            return output.readableBytes - start
        }
        if flaw != nil { throw .tooLarge(limit: limit) }
    }

    /// Answers what is wrong with what the codec did.
    private func call<Answer>(
        _ use: PluginUse, for byteCount: Int, flaw: (Answer) -> String? = { _ in nil },
        _ body: () throws(CodecError) -> Answer
    ) throws(CodecError) -> String? {
        let outcome = use.call(
            for: byteCount,
            fault: { error in
                if case .failed(let reason) = error { reason } else { nil }
            }, flaw: flaw, body)
        switch outcome {
        case .answer: return nil
        case .badAnswer(let flaw): return flaw
        case .failure(let error): throw error
        case .off: throw .failed("the codec '\(use.monitor.name)' does not work now; see the broker's health")
        }
    }
}

extension PluginContainment {
    /// The codec, contained for a topic.
    func contained(_ codec: any CompressionCodec, named name: String, topic: String) -> ContainedCodec {
        ContainedCodec(
            codec: codec, compressing: use(.codec, name, topic: topic), decompressing: use(.codec, name, topic: topic))
    }
}

extension TopicCodecs {
    /// Not at the topic's own level, which can take minutes while other topics wait for their turn. Nil if there is no codec, or it fails.
    func compressed(_ payload: ByteBuffer, as type: CompressionType) -> ByteBuffer? {
        var output = ByteBuffer()
        let level = type == .gzip && payload.readableBytes > 16 << 20 ? 1 : nil
        return (try? self[type]?.compress(payload, level: level, into: &output)) == nil ? nil : output
    }
}
