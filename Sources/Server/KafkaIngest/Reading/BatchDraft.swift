import Basics
import Kafka
import Ledger

/// A batch that a `TimeMerge` is making.
struct BatchDraft {
    private struct Stretch {
        let lane: Int
        let expectedOffset: Int64
        var firstOffset: Int64?
        var lastRecord: RecordMark?
        var offsets: [Int64] = []
        var letters: [DeadLetter] = []
        var waits = StreamWaits()
    }

    private(set) var records: [ProposedRecord] = []
    private(set) var firstReportTime: Int64?
    private(set) var firstPaymentTime = Int64.max
    /// One of its payments goes before an earlier event of another partition.
    var overtakes = false
    private var stretches: [Stretch] = []
    private var stretchOfLane: [Int?]
    private var order: [UInt16] = []
    private var reports: [ProposedReport] = []
    private let carriesReports: Bool
    private var mayBeKnown = false
    private var recordsLeft: Int
    private var bytesLeft: Int

    init(laneCount: Int, _ limits: TimeMerge.Limits) {
        stretchOfLane = Array(repeating: nil, count: laneCount)
        carriesReports = limits.carriesReports
        recordsLeft = limits.records
        bytesLeft = limits.bytes
    }

    var isFull: Bool { recordsLeft <= 0 || bytesLeft <= 0 }

    func proposal(of report: TopicReport) -> ProposedReport? { carriesReports ? report.proposal : nil }

    mutating func takeItem(of lane: inout MergeLane, _ laneIndex: Int) {
        let index = stretch(of: lane, laneIndex)
        let item = lane.next
        lane.markNextAsSent()
        if stretches[index].firstOffset == nil { stretches[index].firstOffset = item.offset }
        if let mark = item.mark { stretches[index].lastRecord = mark }
        switch item.content {
        case .payment(let payment):
            records.append(payment.record)
            if !item.isLateUpdate { firstPaymentTime = min(firstPaymentTime, item.time) }
            order.append(UInt16(index))
            stretches[index].offsets.append(item.offset)
            mayBeKnown = mayBeKnown || payment.mayBeKnown
            recordsLeft -= 1
            bytesLeft -= item.byteCount
        case .report(let report):
            stretches[index].waits.begun.append(item.offset)
            bytesLeft -= MemoryLayout<Int64>.size
            guard let own = proposal(of: report) else {
                firstReportTime = min(firstReportTime ?? .max, item.time)
                return
            }
            let source = ProposedReport.Source(origin: index, offset: item.offset)
            reports.append(
                ProposedReport(own.content, after: records.count, references: own.references, source: source))
            recordsLeft -= 1
            bytesLeft -= own.byteCount
        case .letter(let letter): add(letter, to: index)
        case .nothing: break
        }
    }

    mutating func takeEnding(of lane: inout MergeLane, _ laneIndex: Int) {
        let index = stretch(of: lane, laneIndex)
        let ending = lane.takeEnding()
        stretches[index].waits.ended.append(ending.offset)
        bytesLeft -= MemoryLayout<Int64>.size
        if let letter = ending.letter { add(letter, to: index) }
    }

    private mutating func add(_ letter: DeadLetter, to index: Int) {
        stretches[index].letters.append(letter)
        recordsLeft -= 1
        bytesLeft -= letter.content.count
    }

    private mutating func stretch(of lane: borrowing MergeLane, _ laneIndex: Int) -> Int {
        if let index = stretchOfLane[laneIndex] { return index }
        stretchOfLane[laneIndex] = stretches.count
        stretches.append(Stretch(lane: laneIndex, expectedOffset: lane.sentThrough))
        return stretches.count - 1
    }

    func batch(_ lanes: [MergeLane], isOutOfOrder: Bool) -> TimeMerge.Batch? {
        guard !stretches.isEmpty else { return nil }
        let origins = stretches.map { stretch in
            let lane = lanes[stretch.lane]
            let range = StreamRange(
                partition: StreamPartition(lane.partition), clusterID: lane.stored.clusterID,
                expectedOffset: stretch.expectedOffset, firstOffset: stretch.firstOffset ?? stretch.expectedOffset,
                lastOffset: lane.sentThrough - 1, lastRecord: stretch.lastRecord,
                waits: StreamWaits(begun: stretch.waits.begun, ended: stretch.waits.ended.sorted()))
            return StreamOrigin(
                range: range, offsets: stretch.offsets, deadLetters: stretch.letters.sorted { $0.offset < $1.offset })
        }
        var group = ProposedGroup(
            origins: origins, order: order, records: records, mayBeKnown: mayBeKnown, isOutOfOrder: isOutOfOrder)
        group.reports = reports
        return TimeMerge.Batch(group: group, lanes: stretches.map(\.lane), firstReportTime: firstReportTime)
    }
}
