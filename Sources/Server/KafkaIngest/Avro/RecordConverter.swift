package import Kafka

/// Turns the Avro records of one topic into JSON, so that mappings, dead letters and erasures know only that.
package struct RecordConverter: Sendable {
    /// Marks a record that has been converted, for the replay of its dead letter.
    static let header = "redoubt-converted"
    private static let mark = KafkaHeader(header, "avro")

    /// For values without a registry's header.
    var topicSchema: AvroSchema?
    /// Empty if the topic's records need no conversion.
    var schemas: [Int: SchemaCatalog.Entry] = [:]
    /// A mapping or a filter reads `$key`.
    var readsKeys = false
    /// A filter reads `$type`.
    var readsTypes = false

    /// The schemas that a record needs.
    func schemaIDs(of record: KafkaReceivedRecord) -> [Int] {
        guard needsConversion(record), let value = record.value else { return [] }
        let id = topicSchema == nil ? RecordFraming.schemaID(of: value) : nil
        return [id, readsKeys ? record.key.flatMap(RecordFraming.schemaID) : nil].compactMap(\.self)
    }

    private func needsConversion(_ record: KafkaReceivedRecord) -> Bool {
        !record.isEnvelope && record.header(Self.header) == nil
    }

    /// Returns the faults of those that stay as they are, by their offsets.
    func convert(_ records: inout [KafkaReceivedRecord]) -> [Int64: RecordFault] {
        var faults: [Int64: RecordFault] = [:]
        guard topicSchema != nil || !schemas.isEmpty else { return faults }
        for index in records.indices {
            do {
                records[index] = try converted(records[index])
            } catch {
                faults[records[index].offset] = error
            }
        }
        return faults
    }

    package func converted(_ record: KafkaReceivedRecord) throws(RecordFault) -> KafkaReceivedRecord {
        guard needsConversion(record), let value = record.value else { return record }
        let json: [UInt8]?
        if let topicSchema {
            json = try value.withUnsafeBufferPointer { value throws(RecordFault) in
                try topicSchema.json(of: value, showsTypes: readsTypes)
            }
        } else {
            json = try self.json(ofFramed: value, showsTypes: readsTypes)
        }
        var key: [UInt8]?
        if readsKeys, let framed = record.key { key = try self.json(ofFramed: framed, showsTypes: false) }
        guard json != nil || key != nil else { return record }
        var result = record
        result.value = json ?? value
        result.key = key?.withUnsafeBufferPointer { RecordFraming.withoutQuotes($0) { Array($0) } } ?? record.key
        result.headers.append(Self.mark)
        return result
    }

    /// Nil if it is not Avro.
    private func json(ofFramed value: [UInt8], showsTypes: Bool) throws(RecordFault) -> [UInt8]? {
        switch RecordFraming.schemaID(of: value).flatMap({ schemas[$0] }) {
        case nil, .json: return nil
        case .unreadable(let fault): throw fault
        case .avro(let schema):
            return try value.withUnsafeBufferPointer { value throws(RecordFault) in
                try schema.json(of: RecordFraming.content(of: value), showsTypes: showsTypes)
            }
        }
    }
}
