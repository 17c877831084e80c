import Kafka

/// The filter of one `TopicSource`. Only a value that a record has can rule it out: a key that is gone means that its
/// producer has changed.
struct TopicFilter {
    enum Fit: Equatable {
        case matches
        case ruledOut
        /// No value rules it out, but it lacks this key. `hasOthers`: it has another one of the filter.
        case lacks(String, hasOthers: Bool)
    }

    private struct Condition {
        let key: String
        let place: RecordPlace
        /// The slots of the objects around the key. If one is null, so is the key.
        let parents: [Int]
        let values: [[UInt8]]

        func allows(_ text: UnsafeBufferPointer<UInt8>) -> Bool {
            values.contains { $0.last == UInt8(ascii: "*") ? text.starts(with: $0.dropLast()) : text.elementsEqual($0) }
        }

        /// Such a filter is there to leave out the records without the key.
        var asksForPresence: Bool { values.contains([UInt8(ascii: "*")]) }
    }

    private let conditions: [Condition]

    /// - Parameter top: gets the keys that are in the value.
    init(_ filter: [String: [String]], _ top: inout JSONPicker) {
        conditions = filter.sorted { $0.key < $1.key }.map { key, values in
            let place = RecordPlace(key, top: &top)
            let path = key.trimmingPrefix("$.")
            let dots = place.isInValue ? path.indices.filter { path[$0] == "." } : []
            return Condition(
                key: key, place: place, parents: dots.map { top.add(String(path[..<$0])) },
                values: values.map { Array($0.utf8) })
        }
    }

    var places: [(key: String, place: RecordPlace)] { conditions.map { ($0.key, $0.place) } }

    /// Whether its key or a header rules the record out. Its value then need not be JSON.
    func rulesOutUnread(_ record: KafkaReceivedRecord) -> Bool {
        conditions.contains { !$0.place.isInValue && passes($0, record, nil) == false }
    }

    /// - Parameter top: has read the record's value.
    func fit(_ record: KafkaReceivedRecord, _ top: JSONPicker) -> Fit {
        var absent: String?
        var hasOthers = false
        for condition in conditions {
            guard let passes = passes(condition, record, top) else {
                absent = absent ?? condition.key
                continue
            }
            guard passes else { return .ruledOut }
            hasOthers = true
        }
        return absent.map { .lacks($0, hasOthers: hasOthers) } ?? .matches
    }

    /// Nil if the record does not tell.
    private func passes(_ condition: Condition, _ record: KafkaReceivedRecord, _ top: JSONPicker?) -> Bool? {
        let passes: Bool? =
            if case .top(let slot) = condition.place {
                top?[slot]?.withContent(condition.allows)
            } else {
                condition.place.bytes(in: record)?.withUnsafeBufferPointer(condition.allows)
            }
        if let passes { return passes }
        return condition.asksForPresence || condition.parents.contains { top?[$0]?.kind == .null } ? false : nil
    }
}
