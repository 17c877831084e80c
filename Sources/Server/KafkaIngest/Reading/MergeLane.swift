import Basics
import DequeModule
package import Kafka
package import Ledger

/// One partition in a `TimeMerge`. It keeps its records until the ledger has them, so any batch can be made again.
package struct MergeLane {
    package enum Phase { case opening, reading, stopped }

    /// A record that waits no longer.
    struct Ending {
        let offset: Int64
        let fate: RecordFate
        let letter: DeadLetter?
    }

    /// Payments in a row that are later than those behind them. They are the ones out of line once as many have followed.
    private struct SuspectedRun {
        let offsets: Range<Int64>
        let earliestTime: Int64
        /// The time of the first payment behind the run.
        let followingTime: Int64
        var missingFollowers: Int
    }

    /// So many payments in a row are taken to be dated too late as soon as an earlier one follows, and so many at most.
    private static let shortRun = 2
    private static let longestRun = 100

    let partition: KafkaPartition
    let holdsPayments: Bool
    /// The merge waits until it sees more than so many records, or the partition's end.
    private let lookAhead: Int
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
    private var suspectedRun: SuspectedRun?
    private var fates = RecordFates()
    /// When the last record that the ledger has was written.
    private(set) var storedThroughMicroseconds = Int64.min

    package init(_ partition: KafkaPartition, holdsPayments: Bool = true, lookAhead: Int = 0) {
        self.partition = partition
        self.lookAhead = max(lookAhead, Self.shortRun)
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
    var unsentEvents: EarliestEvents { unsentCount > 0 ? items[sentItems].backlog : EarliestEvents() }

    /// The time of its next record is unknown, and more records are to be expected.
    var isStarving: Bool { phase == .opening || phase == .reading && unsentCount <= lookAhead && position < end }

    /// It may have records that the merge can't see.
    var isBlind: Bool { unsentCount == 0 && (phase != .reading || isUnreachable || position < end) }

    /// A lane that has run dry always gets more, whatever the others hold.
    package func hasRoom(records: Int, bytes: Int) -> Bool {
        unsentCount <= lookAhead || items.count < records && byteCount < bytes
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
        self = MergeLane(partition, holdsPayments: holdsPayments, lookAhead: lookAhead)
        self.phase = phase
        awaitedSinceMilliseconds = awaitedSince
    }

    package mutating func append(_ new: [MergeItem], end: Int64) {
        let oldCount = items.count
        for item in new {
            if item.isPayment { bringForward(before: item) }
            items.append(item)
            byteCount += item.byteCount
        }
        for index in stride(from: items.count - 2, through: sentItems, by: -1) {
            let merged = items[index].backlog.merged(with: items[index + 1].backlog)
            if index < oldCount, merged == items[index].backlog { break }
            items[index].backlog = merged
        }
        fetchedEnd = end
        isUnreachable = false
        awaitedSinceMilliseconds = nil
    }

    /// A partition keeps its order, so records with a later time would hold up the payment that follows them. They get
    /// its time, unless it is the payment that is out of line.
    private mutating func bringForward(before payment: MergeItem) {
        let time = payment.time
        if var run = suspectedRun.take(), time < run.earliestTime {
            run.missingFollowers -= 1
            if run.missingFollowers > 0 { suspectedRun = run } else { bringForward(run.offsets, to: run.followingTime) }
        }
        guard time >= lastPaymentTime else { return }
        var first = items.count
        var payments = 0
        var earliest = Int64.max
        while first > sentItems, items[first - 1].time > time || !items[first - 1].isPayment {
            first -= 1
            guard items[first].isPayment else { continue }
            payments += 1
            earliest = min(earliest, items[first].time)
            if payments > Self.longestRun { return }
        }
        guard first < items.count else { return }
        let offsets = items[first].offset..<payment.offset
        if payments <= Self.shortRun { return bringForward(offsets, to: time) }
        suspectedRun = SuspectedRun(
            offsets: offsets, earliestTime: earliest, followingTime: time, missingFollowers: payments - 1)
    }

    private mutating func bringForward(_ offsets: Range<Int64>, to time: Int64) {
        for index in (sentItems..<items.count).reversed() where items[index].offset < offsets.upperBound {
            guard items[index].offset >= offsets.lowerBound else { return }
            items[index].time = min(items[index].time, time)
        }
    }

    /// The next stretch ends the wait of this record.
    package mutating func endWait(at offset: Int64, _ fate: RecordFate, letter: DeadLetter? = nil) {
        endings.append(Ending(offset: offset, fate: fate, letter: letter))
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
        let reports = removeItems(before: range.nextOffset, waiting: waiting)
        sentItems -= count - items.count
        for ending in endings.prefix(range.waits.ended.count) { fates[ending.fate] += 1 }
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
        let reports = removeItems(before: ledger.next, waiting: waiting)
        guard waiting.isSubset(of: stored.waiting + reports.map(\.offset)) else { return nil }
        for ending in endings where !waiting.contains(ending.offset) { fates[ending.fate] += 1 }
        endings.removeAll { !waiting.contains($0.offset) }
        stored = ledger
        isKnown = true
        return reports
    }

    /// What the ledger has passed since the last call.
    package mutating func takeFates() -> RecordFates { exchange(&fates, with: RecordFates()) }

    /// Returns the reports among them that wait.
    private mutating func removeItems(before offset: Int64, waiting: Set<Int64>) -> [MergeItem] {
        var reports: [MergeItem] = []
        var events = 0
        var next = stored.next
        while let item = items.first, item.offset < offset {
            items.removeFirst()
            byteCount -= item.byteCount
            storedThroughMicroseconds = item.writtenMicroseconds
            if item.offset > next { fates[.gap] += Int(item.offset - next) }
            next = item.offset + 1
            switch item.content {
            case .report where waiting.contains(item.offset): reports.append(item)
            case .payment, .report: events += 1
            case .letter: fates[.deadLetter] += 1
            case .nothing(let fate): fates[fate] += 1
            }
        }
        if events > 0 { fates[.stored] += events }
        if offset > next { fates[.gap] += Int(offset - next) }
        fates.offsets += Int(offset - stored.next)
        return reports
    }
}
