package import Kafka

/// Turns the Avro records of one topic into JSON, so that mappings, dead letters and erasures know only that.
package struct RecordConverter: Sendable {
    /// Marks a record that has been converted, for the replay of its dead letter.
    static let header = "redoubt-converted"
    private static let mark = KafkaHeader(header, "avro")

    let topic: String
    /// For values that name no schema.
    var topicSchema: AvroSchema?
    /// Empty if the topic's records need no conversion.
    var schemas: [SchemaName: SchemaCatalog.Entry] = [:]
    /// A mapping or a filter reads `$key`.
    var readsKeys = false
    /// A filter reads `$type`.
    var readsTypes = false

    /// The schemas that a record needs.
    func schemaNames(of record: KafkaReceivedRecord) -> [SchemaName] {
        guard needsConversion(record), record.value != nil else { return [] }
        let parts: [SchemaName.Part] = (topicSchema == nil ? [.value] : []) + (readsKeys ? [.key] : [])
        return parts.compactMap { SchemaName(of: $0, in: record, topic: topic) }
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
            json = try self.json(of: .value, in: record)
        }
        let key = readsKeys ? try self.json(of: .key, in: record) : nil
        guard json != nil || key != nil else { return record }
        var result = record
        result.value = json ?? value
        result.key = key?.withUnsafeBufferPointer { RecordFraming.withoutQuotes($0) { Array($0) } } ?? record.key
        result.headers.append(Self.mark)
        return result
    }

    /// Nil if it is not Avro.
    private func json(of part: SchemaName.Part, in record: KafkaReceivedRecord) throws(RecordFault) -> [UInt8]? {
        guard let name = SchemaName(of: part, in: record, topic: topic),
            let bytes = part == .key ? record.key : record.value
        else { return nil }
        switch schemas[name] {
        case nil, .json: return nil
        case .unreadable(let fault): throw fault
        case .avro(let schema):
            return try bytes.withUnsafeBufferPointer { bytes throws(RecordFault) in
                try schema.json(
                    of: name.isInHeader ? bytes : RecordFraming.content(of: bytes),
                    showsTypes: readsTypes && part == .value)
            }
        }
    }
}
