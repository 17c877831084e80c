package import Basics
import DequeModule
package import Kafka
package import Ledger

/// A record that was read and decoded.
package struct MergeItem {
    package enum Content {
        case payment(DecodedRecord)
        case report(TopicReport)
        case letter(DeadLetter)
        /// A record that is left out, or transaction markers.
        case nothing
    }

    let offset: Int64
    /// Nil for transaction markers.
    let mark: RecordMark?
    let writtenMicroseconds: Int64
    let content: Content
    let byteCount: Int
    /// The record's place among the records of other partitions, in microseconds.
    var time: Int64
    /// See `FirstRecords`.
    var isLateUpdate = false

    /// A payment that is dated further ahead of its record takes its turn as if it were not.
    private static let leadMicroseconds: Int64 = 60_000_000

    package init(_ content: Content, offset: Int64, mark: RecordMark? = nil, writtenMicroseconds: Int64) {
        self.offset = offset
        self.mark = mark
        self.writtenMicroseconds = writtenMicroseconds
        self.content = content
        switch content {
        case .payment(let payment):
            byteCount = payment.record.body.count
            time = min(payment.record.occurredAtMicroseconds, writtenMicroseconds + Self.leadMicroseconds)
        case .report(let report):
            byteCount = report.record.byteCount
            time = writtenMicroseconds
        case .letter(let letter):
            byteCount = letter.content.count
            time = .min
        case .nothing:
            byteCount = 0
            time = .min
        }
    }

    var isPayment: Bool { if case .payment = content { true } else { false } }
    var report: TopicReport? { if case .report(let report) = content { report } else { nil } }
}

/// One partition in a `TimeMerge`. It keeps its records until the ledger has them, so any batch can be made again.
package struct MergeLane {
    package enum Phase { case opening, reading, stopped }

    /// A record that waits no longer.
    struct Ending {
        let offset: Int64
        let letter: DeadLetter?
    }

    /// So many payments in a row may be dated too late without holding up those behind them.
    private static let lookAhead = 2

    let partition: KafkaPartition
    let holdsPayments: Bool
    package private(set) var phase = Phase.opening
    /// The ledger's offset, as far as this node knows.
    package private(set) var stored = LedgerOffset(clusterID: "", next: 0)
    /// The ledger has an offset for it. Otherwise it takes any stretch as the first.
    private(set) var isKnown = false
    /// The partition's end, as the last fetch and the last survey have found it.
    private var fetchedEnd: Int64 = 0
    package var surveyedEnd: Int64 = 0
    /// The brokers don't say where it ends.
    package var isUnreachable = false
    /// Since when others have waited for its records.
    var awaitedSinceMilliseconds: Int64?
    private(set) var items: Deque<MergeItem> = []
    private(set) var byteCount = 0
    private var endings: Deque<Ending> = []
    /// So many items and endings are in batches under way.
    private var sentItems = 0
    private var sentEndings = 0
    private var lastPaymentTime = Int64.min
    /// When the last record that the ledger has was written.
    private(set) var storedThroughMicroseconds = Int64.min

    package init(_ partition: KafkaPartition, holdsPayments: Bool = true) {
        self.partition = partition
        self.holdsPayments = holdsPayments
    }

    /// The next record to append has this offset or a later one.
    package var position: Int64 { items.last.map { $0.offset + 1 } ?? stored.next }
    /// Where the next stretch begins.
    var sentThrough: Int64 { sentItems > 0 ? items[sentItems - 1].offset + 1 : stored.next }
    var end: Int64 { max(position, fetchedEnd, surveyedEnd) }
    var unsentCount: Int { items.count - sentItems }
    var hasUnsentEndings: Bool { sentEndings < endings.count }
    var next: MergeItem { items[sentItems] }
    var nextTime: Int64? { unsentCount > 0 ? items[sentItems].time : nil }

    /// The time of its next record is unknown, and more records are to be expected.
    var isStarving: Bool { phase == .opening || phase == .reading && unsentCount <= Self.lookAhead && position < end }

    /// It may have records that the merge can't see.
    var isBlind: Bool { unsentCount == 0 && (phase != .reading || isUnreachable || position < end) }

    /// A lane that has run dry always gets more, whatever the others hold.
    package func hasRoom(records: Int, bytes: Int) -> Bool {
        unsentCount <= Self.lookAhead || items.count < records && byteCount < bytes
    }

    // MARK: Reading

    package mutating func open(at offset: LedgerOffset, isKnown: Bool, end: Int64) {
        close(.reading)
        stored = offset
        self.isKnown = isKnown
        surveyedEnd = end
    }

    /// Forgets all records. A partition that has stopped is not awaited again before it has delivered some.
    package mutating func close(_ phase: Phase) {
        let awaitedSince = phase == .stopped ? .min : awaitedSinceMilliseconds
        self = MergeLane(partition, holdsPayments: holdsPayments)
        self.phase = phase
        awaitedSinceMilliseconds = awaitedSince
    }

    package mutating func append(_ new: [MergeItem], end: Int64) {
        for item in new {
            if item.isPayment { bringForward(before: item.time) }
            items.append(item)
            byteCount += item.byteCount
        }
        fetchedEnd = end
        isUnreachable = false
        awaitedSinceMilliseconds = nil
    }

    /// A partition keeps its order, so records with a later time would hold up the payment that follows them. They get
    /// its time, unless it is the payment that is out of line.
    private mutating func bringForward(before time: Int64) {
        guard time >= lastPaymentTime else { return }
        var first = items.count
        var payments = 0
        while first > sentItems, items[first - 1].time > time || !items[first - 1].isPayment {
            first -= 1
            if items[first].isPayment { payments += 1 }
            if payments > Self.lookAhead { return }
        }
        for index in first..<items.count { items[index].time = min(items[index].time, time) }
    }

    /// The next stretch ends the wait of this record.
    package mutating func endWait(at offset: Int64, letter: DeadLetter?) {
        endings.append(Ending(offset: offset, letter: letter))
    }

    // MARK: Batches

    mutating func markNextAsSent() {
        if next.isPayment { lastPaymentTime = next.time }
        sentItems += 1
    }

    mutating func takeEnding() -> Ending {
        sentEndings += 1
        return endings[sentEndings - 1]
    }

    /// The ledger has taken the oldest stretch under way. Returns the reports in it that wait.
    package mutating func commit(_ range: StreamRange) -> [MergeItem] {
        guard phase == .reading else { return [] }
        let count = items.count
        let waiting = Set(range.waits.begun)
        let reports = removeItems(before: range.nextOffset).filter { waiting.contains($0.offset) }
        sentItems -= count - items.count
        endings.removeFirst(range.waits.ended.count)
        sentEndings -= range.waits.ended.count
        stored.next = range.nextOffset
        stored.lastRecord = range.lastRecord ?? stored.lastRecord
        stored.waiting = range.waits.applied(to: stored.waiting) ?? []
        isKnown = true
        return reports
    }

    /// Continues at the ledger's offset. No batch may be under way.
    /// - Returns: the reports that the ledger has taken meanwhile. Nil if the lane must be opened again.
    package mutating func rewind(to ledger: LedgerOffset?) -> [MergeItem]? {
        sentItems = 0
        sentEndings = 0
        guard let ledger else { return isKnown ? nil : [] }
        guard ledger.clusterID == stored.clusterID, stored.next...position ~= ledger.next else { return nil }
        let waiting = Set(ledger.waiting)
        let reports = removeItems(before: ledger.next).filter { waiting.contains($0.offset) }
        guard waiting.isSubset(of: stored.waiting + reports.map(\.offset)) else { return nil }
        endings.removeAll { !waiting.contains($0.offset) }
        stored = ledger
        isKnown = true
        return reports
    }

    private mutating func removeItems(before offset: Int64) -> [MergeItem] {
        var reports: [MergeItem] = []
        while let item = items.first, item.offset < offset {
            items.removeFirst()
            byteCount -= item.byteCount
            storedThroughMicroseconds = item.writtenMicroseconds
            if item.report != nil { reports.append(item) }
        }
        return reports
    }
}
