package import Coordinator
package import Kafka
import Ledger
import PaymentTables
import Synchronization

/// Reads the JSON records of all topics. It needs no key and no cluster, so the preview runs what the nodes run.
package final class RecordInterpreter: Sendable {
    /// How a record fits the first source whose filter it matches.
    package struct Match: Sendable {
        package let source: TopicSource
        /// The keys of the mapping that the record has.
        package let keys: [String]
        let customer: String?
        let paymentNames: [String]
    }

    private let mappedTopics: Set<String>
    private let readers: Mutex<[String: [SourceReader]]>
    private let parser: TransactionParser

    package init(_ sources: [TopicSource], parser: TransactionParser = TransactionParser()) {
        mappedTopics = Set(sources.map(\.name))
        readers = Mutex(Dictionary(grouping: sources, by: \.name).mapValues { $0.map(SourceReader.init) })
        self.parser = parser
    }

    func isMapped(_ topic: String) -> Bool { mappedTopics.contains(topic) }

    package func event(of record: KafkaReceivedRecord, in topic: String, now: Int64) throws(RecordFault) -> RecordEvent
    {
        let isMapped = isMapped(topic)
        guard let value = record.value else {
            guard isMapped else { throw RecordFault(.noValue, "the record has no value") }
            return .skipped(.tombstone)
        }
        let time = RecordDecoder.time(of: record, readAt: now) ?? now
        do {
            return try RecordFraming.withJSON(in: value) { json throws(RecordFault) in
                guard isMapped else { return try payment(json, recordTime: time, now: now) }
                return try RecordFraming.withoutQuotes(json) { json throws(RecordFault) in
                    try readers.withLock { readers throws(RecordFault) in
                        try event(of: record, json, readers[topic] ?? [], recordTime: time, now: now)
                    }
                }
            }
        } catch {
            throw RecordFraming.explain(error, of: record)
        }
    }

    /// Nil if the record does not get as far as a source's root.
    package func match(_ record: KafkaReceivedRecord, in topic: String) -> Match? {
        withReader(of: record, in: topic) { reader in
            Match(
                source: reader.source, keys: reader.presentKeys(of: record), customer: reader.customer(of: record),
                paymentNames: reader.paymentNames(of: record))
        }
    }

    /// What a source reads of the record. Nil likewise.
    func excerpt(of record: KafkaReceivedRecord, in topic: String) -> KafkaReceivedRecord? {
        withReader(of: record, in: topic) { $0.excerpt(of: record) }
    }

    private func withReader<Result: Sendable>(
        of record: KafkaReceivedRecord, in topic: String, _ body: (SourceReader) -> Result
    ) -> Result? {
        guard let value = record.value else { return nil }
        return RecordFraming.withJSON(in: value) { json in
            RecordFraming.withoutQuotes(json) { json in
                readers.withLock { readers in
                    guard let reader = try? Self.reader(of: record, json, among: readers[topic] ?? []) else {
                        return nil
                    }
                    return try? reader.withRoot(record, json) { _ in body(reader) }
                }
            }
        }
    }

    /// The first one whose filter matches. Nil if the record's values rule all of them out.
    private static func reader(
        of record: KafkaReceivedRecord, _ json: UnsafeBufferPointer<UInt8>, among readers: [SourceReader]
    ) throws(RecordFault) -> SourceReader? {
        var undecided: [(source: TopicSource, key: String, hasOthers: Bool)] = []
        for reader in readers {
            switch try reader.fit(record, json) {
            case .matches: return reader
            case .lacks(let key, let hasOthers): undecided.append((reader.source, key, hasOthers))
            case .ruledOut: break
            }
        }
        for (source, key, hasOthers) in undecided {
            // Events of several forms may share a topic. A filter with other keys then shows that this is of another.
            let isOfOtherForm = readers.contains { other in
                !undecided.contains { $0.source == other.source }
                    && Set(source.filter.keys).isDisjoint(with: other.source.filter.keys)
            }
            guard hasOthers || !isOfOtherForm else { continue }
            throw RecordFault(.invalidFields, "the record lacks the key \(key), which a filter of its topic asks about")
        }
        return nil
    }

    private func event(
        of record: KafkaReceivedRecord, _ json: UnsafeBufferPointer<UInt8>, _ readers: [SourceReader],
        recordTime: Int64,
        now: Int64
    ) throws(RecordFault) -> RecordEvent {
        guard let reader = try Self.reader(of: record, json, among: readers) else { return .skipped(.filter) }
        let event = try reader.withRoot(record, json) { object throws(RecordFault) -> RecordEvent in
            guard reader.hasMapping else {
                var event = try payment(object, recordTime: recordTime, now: now)
                try event.addPrefix(of: reader.source)
                return event
            }
            guard let row = try reader.row(of: record) else { return .skipped(.filter) }
            return try RecordEvent(row, of: reader.source, recordTime: recordTime, now: now, intake: parser.intake)
        }
        return event ?? .skipped(.tombstone)
    }

    /// In the form of the API.
    private func payment(_ json: UnsafeBufferPointer<UInt8>, recordTime: Int64, now: Int64) throws(RecordFault)
        -> RecordEvent
    {
        do {
            return .payment(try parser.parse(UnsafeRawBufferPointer(json), nowMicroseconds: now, otherwise: recordTime))
        } catch {
            switch error {
            case .tooLarge: throw RecordFault(.tooLarge, "\(error)")
            case .syntax: throw RecordFault(.notJSON, "\(error)")
            case .fields: throw RecordFault(.invalidFields, "\(error)")
            }
        }
    }
}
