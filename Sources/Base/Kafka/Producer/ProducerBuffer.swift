/// Unacknowledged records in the order of their acceptance. Without I/O and clock.
package struct ProducerBuffer {
    /// Records that were accepted together, and their caller. Used only under the lock of the buffer.
    package final class Group: @unchecked Sendable {
        package fileprivate(set) var results: [Result<KafkaDelivery, KafkaError>?]
        fileprivate var remaining: Int
        private let answer: @Sendable ([Result<KafkaDelivery, KafkaError>]) -> Void
        fileprivate let each: KafkaProducer.RecordObserver?

        package init(
            count: Int, each: KafkaProducer.RecordObserver? = nil,
            answer: @escaping @Sendable ([Result<KafkaDelivery, KafkaError>]) -> Void
        ) {
            results = Array(repeating: nil, count: count)
            remaining = count
            self.each = each
            self.answer = answer
        }

        /// Answers the caller once every record has its result.
        func resume() { answer(results.map { $0! }) }
    }

    struct Entry {
        let record: KafkaRecord
        let bytes: Int
        let acceptedMilliseconds: Int64
        let group: Group
        let index: Int
        /// The library does not have it yet.
        var isHeld = false
        /// An earlier attempt may have reached the topic.
        var mayBeStored = false
    }

    /// Records for the same target keep their order.
    private struct Target: Hashable {
        let topic: String
        let partition: Int32?

        init(_ record: KafkaRecord) {
            topic = record.topic
            partition = record.partition
        }
    }

    private var entries: [UInt: Entry] = [:]
    private var heldByTarget: [Target: Int] = [:]
    private var nextSequence: UInt = 1
    package private(set) var gate: WaterMarkGate

    package init(recordMarks: WaterMarkGate.Marks, byteMarks: WaterMarkGate.Marks) {
        gate = WaterMarkGate(recordMarks: recordMarks, byteMarks: byteMarks)
    }

    package var isEmpty: Bool { entries.isEmpty }
    var count: Int { entries.count }
    package var hasHeld: Bool { !heldByTarget.isEmpty }

    subscript(sequence: UInt) -> Entry? { entries[sequence] }

    mutating func admits(records: Int, bytes: Int) -> Bool { gate.admits(records: records, bytes: bytes) }

    /// Returns the record's sequence number.
    package mutating func accept(
        _ record: KafkaRecord, bytes: Int, group: Group, index: Int, nowMilliseconds: Int64
    ) -> UInt {
        let sequence = nextSequence
        nextSequence += 1
        entries[sequence] = Entry(
            record: record, bytes: bytes, acceptedMilliseconds: nowMilliseconds, group: group, index: index)
        gate.add(records: 1, bytes: bytes)
        return sequence
    }

    /// An earlier record for the same target is held, so this one must wait too.
    package func mustWait(_ record: KafkaRecord) -> Bool {
        !heldByTarget.isEmpty && heldByTarget[Target(record)] != nil
    }

    package mutating func hold(_ sequence: UInt) {
        guard let entry = entries[sequence], !entry.isHeld else { return }
        entries[sequence]!.isHeld = true
        heldByTarget[Target(entry.record), default: 0] += 1
    }

    mutating func noteMayBeStored(_ sequence: UInt) { entries[sequence]?.mayBeStored = true }

    /// Releases all held records and returns them in order.
    package mutating func releaseHeld() -> [UInt] {
        heldByTarget.removeAll()
        let sequences = entries.filter(\.value.isHeld).keys.sorted()
        for sequence in sequences { entries[sequence]!.isHeld = false }
        return sequences
    }

    /// All unacknowledged records in order, for a new client. None is held afterwards.
    package mutating func replay() -> [UInt] {
        heldByTarget.removeAll()
        for sequence in entries.keys { entries[sequence]!.isHeld = false }
        return entries.keys.sorted()
    }

    /// Removes a record. Returns its group if that was the group's last record.
    package mutating func finish(_ sequence: UInt, _ result: Result<KafkaDelivery, KafkaError>) -> Group? {
        guard let entry = entries.removeValue(forKey: sequence) else { return nil }
        if entry.isHeld {
            let left = heldByTarget[Target(entry.record)]! - 1
            heldByTarget[Target(entry.record)] = left == 0 ? nil : left
        }
        gate.remove(records: 1, bytes: entry.bytes)
        let group = entry.group
        group.results[entry.index] = result
        group.each?(entry.record, result)
        group.remaining -= 1
        return group.remaining == 0 ? group : nil
    }
}

/// Counts records and bytes, and refuses more from the high mark on until the low mark is reached.
package struct WaterMarkGate {
    package typealias Marks = KafkaProducerConfiguration.WaterMarks

    let recordMarks: Marks
    let byteMarks: Marks
    package private(set) var records = 0
    package private(set) var bytes = 0
    /// The high mark was reached, and the low mark not yet.
    package private(set) var isShut = false

    package init(recordMarks: Marks, byteMarks: Marks) {
        self.recordMarks = recordMarks
        self.byteMarks = byteMarks
    }

    /// Whether this much fits below the high marks. A refusal closes the gate, unless it is already below the low marks
    /// and so could never open again.
    package mutating func admits(records newRecords: Int, bytes newBytes: Int) -> Bool {
        if isShut { return false }
        if records + newRecords <= recordMarks.high, bytes + newBytes <= byteMarks.high { return true }
        isShut = !isLow
        return false
    }

    package mutating func add(records newRecords: Int, bytes newBytes: Int) {
        records += newRecords
        bytes += newBytes
        if records >= recordMarks.high || bytes >= byteMarks.high { isShut = true }
    }

    package mutating func remove(records oldRecords: Int, bytes oldBytes: Int) {
        records -= oldRecords
        bytes -= oldBytes
        precondition(records >= 0 && bytes >= 0, "more was removed than added")
        if isShut, isLow { isShut = false }
    }

    private var isLow: Bool { records <= recordMarks.low && bytes <= byteMarks.low }

    var refusal: KafkaError {
        KafkaError(
            .overloaded,
            "\(records) records and \(bytes) bytes are waiting for the brokers; the limits are \(recordMarks.high) and "
                + "\(byteMarks.high), and \(recordMarks.low) and \(byteMarks.low) must be reached first")
    }
}
