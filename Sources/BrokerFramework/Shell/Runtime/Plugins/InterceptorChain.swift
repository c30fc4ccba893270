internal import BrokerModel
internal import BrokerPluginAPI
internal import BrokerPrimitives

/// A topic's record interceptors, asked one after the other.
package struct InterceptorChain: Sendable {
    struct Link: Sendable {
        /// Nil for one that could not be made.
        let interceptor: (any RecordInterceptor)?
        let use: PluginUse
    }

    let links: [Link]

    /// The most bytes that the records of a batch may grow to.
    private static let byteCountLimit = BatchAdmission.decompressedByteCountLimit

    /// What is to be appended in place of a batch's records; nil for the records as they are.
    ///
    /// - Throws: what the client is told if records are refused, or cannot be judged now.
    func apply(
        to records: RecordSequence, in context: RecordInterceptorContext
    ) throws(PartitionError) -> [Record]? {
        var records = records
        var current: [Record]
        do throws(RecordBatchError) { current = try records.collect() } catch {
            throw PartitionError(.invalidRecord, error.description)
        }
        var isChanged = false
        for link in links {
            let judged = try judge(current, by: link, in: context)
            guard judged.problems.isEmpty else {
                throw PartitionError(
                    .invalidRecord,
                    "The topic's interceptor '\(link.use.monitor.name)' refuses \(judged.problems.count) of the batch's "
                        + "records: \(judged.problems[0].message)", records: judged.problems)
            }
            if judged.isChanged { (current, isChanged) = (judged.records, true) }
        }
        return isChanged ? current : nil
    }

    private struct Judgement {
        var records: [Record] = []
        var isChanged = false
        var problems: [PartitionError.RecordProblem] = []
        var byteCount = 0
    }

    private func judge(
        _ records: [Record], by link: Link, in context: RecordInterceptorContext
    ) throws(PartitionError) -> Judgement {
        guard let interceptor = link.interceptor else { throw unavailable(link) }
        let outcome = link.use.call(for: records[...].weight, fault: \.fault) {
            () throws(PluginError) -> Judgement in
            var judgement = Judgement()
            judgement.records.reserveCapacity(records.count)
            for (index, record) in records.enumerated() {
                var kept = record
                do throws(PluginError) {
                    if let replacement = try interceptor.intercept(record, in: context) {
                        kept = replacement
                        kept.offset = record.offset
                        if kept.timestamp == -1 { kept.timestamp = record.timestamp }
                        judgement.isChanged = true
                    }
                } catch {
                    guard error.remedy == .reject else { throw error }
                    judgement.problems.append(.init(index: index, message: error.message))
                }
                judgement.byteCount += kept.contentByteCount
                guard judgement.byteCount <= Self.byteCountLimit else { break }
                judgement.records.append(kept)
            }
            return judgement
        }
        switch outcome {
        case .answer(let judgement):
            // No fault of the plug-in: a client can choose all but a few of the bytes.
            guard judgement.byteCount > Self.byteCountLimit else { return judgement }
            throw PartitionError(
                .messageTooLarge,
                "The topic's interceptor '\(link.use.monitor.name)' makes more than \(Self.byteCountLimit) bytes of the batch."
            )
        case .failure(let error):
            throw PartitionError(
                .requestTimedOut,
                "The topic's interceptor '\(link.use.monitor.name)' could not judge the batch: \(error). Try again.")
        case .badAnswer, .off: throw unavailable(link)
        }
    }

    /// Clients try again at this code, and do not look for another leader.
    private func unavailable(_ link: Link) -> PartitionError {
        PartitionError(
            .requestTimedOut,
            "The topic's interceptor '\(link.use.monitor.name)' does not work now; see the broker's health. Try again.")
    }
}

extension ArraySlice<Record> {
    /// For how many bytes they count in the time that a plug-in gets.
    var weight: Int {
        reduce(0) { weight, record in
            record.headers.reduce(weight + record.contentByteCount + 64) {
                $0 + 64 + ($1.key.isASCII ? 0 : 16 * $1.key.utf8.count)
            }
        }
    }
}
