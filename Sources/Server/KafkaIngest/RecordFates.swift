import API
import Ledger

/// What became of an offset of a partition.
package enum RecordFate: CaseIterable {
    case stored, repeated, filtered, tombstone, erased, deadLetter
    /// It has no record.
    case gap

    init(_ skip: RecordSkip) {
        switch skip {
        case .filter: self = .filtered
        case .tombstone: self = .tombstone
        }
    }
}

/// Counts the offsets that the ledger has passed, and their fates. An outcome or a label that waits has none yet.
package struct RecordFates {
    package var offsets = 0
    private var counts: [RecordFate: Int] = [:]

    package init() {}

    package subscript(fate: RecordFate) -> Int {
        get { counts[fate] ?? 0 }
        set { counts[fate] = newValue }
    }

    var isEmpty: Bool { offsets == 0 && counts.isEmpty }

    mutating func add(_ other: RecordFates) {
        offsets += other.offsets
        counts.merge(other.counts, uniquingKeysWith: +)
    }

    mutating func move(_ count: Int, from old: RecordFate, to new: RecordFate) {
        self[old] -= count
        self[new] += count
    }

    /// The reader takes each event of a batch for stored. Only the ledger's answer shows those that were not.
    mutating func correct(for batch: ProposedGroup, by receipt: StreamReceipt) {
        let reused = batch.records.count - receipt.accepted - receipt.duplicates
        move(receipt.duplicates - receipt.erased + receipt.repeatedReports, from: .stored, to: .repeated)
        move(receipt.erased, from: .stored, to: .erased)
        move(reused, from: .stored, to: .deadLetter)
        move(batch.deadLetterCount + reused - receipt.deadLetters, from: .deadLetter, to: .erased)
    }
}

extension KafkaReaderStatus.Counters {
    mutating func show(_ fates: RecordFates) {
        offsets = fates.offsets
        stored = fates[.stored]
        repeated = fates[.repeated]
        filtered = fates[.filtered]
        tombstones = fates[.tombstone]
        erased = fates[.erased]
        deadLetters = fates[.deadLetter]
        gaps = fates[.gap]
    }
}
