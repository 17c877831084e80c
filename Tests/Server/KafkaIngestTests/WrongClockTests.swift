import API
import Basics
import Detection
import Kafka
import KafkaIngest
import Ledger
import TestSupport
import Testing

private let start: Int64 = 1_700_000_000_000_000
private let second: Int64 = 1_000_000

/// A record of a made-up stream. Its number is its place in live traffic.
private struct Record {
    enum Kind { case payment, outcome, erased }

    let number: Int
    let kind: Kind
    let partition: Int
    let offset: Int64
    /// Nil for an outcome that has only its record's time.
    let ownTime: Int64?
    let written: Int64

    var item: MergeItem {
        let content: MergeItem.Content
        switch kind {
        case .erased: content = .nothing(.erased)
        case .payment:
            let record = ProposedRecord(
                id: id(number), fingerprint: 0, userKey: 1, occurredAtMicroseconds: ownTime!, body: [])
            content = .payment(DecodedRecord(record: record, mayBeKnown: false))
        case .outcome:
            let outcome = OutcomeReport(id: id(number), outcome: .declined, code: nil)
            content = .report(
                TopicReport(
                    .outcome(outcome, of: .id(outcome.id), at: ownTime), record: KafkaReceivedRecord(offset: offset),
                    proposal: ProposedReport(.outcome(outcome))))
        }
        return MergeItem(content, offset: offset, writtenMicroseconds: written)
    }
}

private struct Stream {
    static let partitions = 4
    var records: [Record] = []
    private var ends = [Int64](repeating: 0, count: partitions)

    mutating func add(_ kind: Record.Kind, to partition: Int, ownTime: Int64?, written: Int64, gap: Int64 = 0) {
        records.append(
            Record(
                number: records.count, kind: kind, partition: partition, offset: ends[partition] + gap,
                ownTime: ownTime,
                written: written))
        ends[partition] += gap + 1
    }

    /// The events in the order in which the ledger gets them, the payments that are marked, and the fates.
    func readAsBacklog(_ random: inout SeededRandom) -> (order: [Int], marked: Set<Int>, fates: [RecordFates]) {
        var merge = TimeMerge(
            ends.indices.map { MergeLane(KafkaPartition(topic: "t", number: Int32($0)), lookAhead: 32) },
            timeoutMilliseconds: 1_000)
        for (lane, end) in ends.enumerated() {
            merge.lanes[lane].open(at: LedgerOffset(clusterID: "c", next: 0), isKnown: true, end: end)
        }
        let numbers = Dictionary(uniqueKeysWithValues: records.map { (id($0.number), $0.number) })
        var (order, marked) = ([Int](), Set<Int>())
        for _ in 0..<10_000 where merge.lanes.map(\.stored.next) != ends {
            let lane = Int.random(in: ends.indices, using: &random)
            if merge.lanes[lane].hasRoom(records: 40, bytes: 1) {
                let unread = records.filter { $0.partition == lane && $0.offset >= merge.lanes[lane].position }
                merge.lanes[lane].append(unread.prefix(.random(in: 1...30, using: &random)).map(\.item), end: 0)
            }
            let limits = TimeMerge.Limits(records: .random(in: 1...10, using: &random))
            guard let batch = merge.nextBatch(limits, nowMilliseconds: 0) else { continue }
            let group = batch.group
            let isAnswerLost = random.chance(20)
            for (lane, range) in zip(batch.lanes, group.ranges(settling: group.reports.indices.map(UInt32.init))) {
                if isAnswerLost {
                    _ = merge.lanes[lane].rewind(to: LedgerOffset(clusterID: "c", next: range.nextOffset))
                } else {
                    _ = merge.lanes[lane].commit(range)
                }
            }
            let payments = group.records.map { numbers[$0.id]! }
            for place in 0...payments.count {
                order += group.reports.filter { $0.after == place }.map { numbers[$0.content.id]! }
                order += payments.dropFirst(place).prefix(1)
            }
            if group.isOutOfOrder { marked.formUnion(payments) }
        }
        return (order, marked, ends.indices.map { merge.lanes[$0].takeFates() })
    }

    /// What a counter without a window has at each payment: the events so far that are not dated after it.
    func counts(in order: [Int]) -> [Int: Set<Int>] {
        var counts: [Int: Set<Int>] = [:]
        for (place, number) in order.enumerated() where records[number].kind == .payment {
            let time = records[number].ownTime!
            counts[number] = Set(order[..<place].filter { records[$0].ownTime ?? .min < time - second })
        }
        return counts
    }

    var live: [Int] { records.filter { $0.kind != .erased }.map(\.number) }
}

@Suite struct `A backlog with wrong times` {
    enum Trouble: CaseIterable {
        case none, fastClock, slowClock
        /// A connector has written everything at once, after its outage.
        case lateWithTimes, lateWithoutTimes
    }

    private func stream(_ trouble: Trouble, _ random: inout SeededRandom) -> Stream {
        var stream = Stream()
        var now = start
        while stream.records.count < 250 {
            let partition = Int.random(in: 0..<Stream.partitions, using: &random)
            let error: Int64 = trouble == .fastClock ? 3_600 * second : trouble == .slowClock ? -60 * second : 0
            let isWrong = error != 0 && random.chance(4)
            for _ in 0..<(isWrong ? .random(in: 1...8, using: &random) : 1) {
                now += .random(in: 2...9, using: &random) * second
                let kind: Record.Kind = isWrong || random.chance(60) ? .payment : random.chance(80) ? .outcome : .erased
                let time = now + (isWrong ? error : 0)
                let isLate = trouble == .lateWithTimes || trouble == .lateWithoutTimes
                stream.add(
                    kind, to: partition, ownTime: kind == .outcome && trouble == .lateWithoutTimes ? nil : time,
                    written: isLate ? start + 86_400 * second + Int64(stream.records.count) : time,
                    gap: random.chance(10) ? 2 : 0)
            }
        }
        return stream
    }

    @Test(arguments: Trouble.allCases, seeds(6) as [UInt64])
    func `misses nothing of live traffic without the mark, and its fates add up`(trouble: Trouble, seed: UInt64) {
        var random = SeededRandom(seed: seed)
        let stream = stream(trouble, &random)
        let (order, marked, fates) = stream.readAsBacklog(&random)
        #expect(order.sorted() == stream.live)
        let (live, backlog) = (stream.counts(in: stream.live), stream.counts(in: order))
        if trouble == .none || trouble == .lateWithTimes { #expect(marked.isEmpty && backlog == live) }
        #expect(live.filter { !marked.contains($0) && !$1.isSubset(of: backlog[$0] ?? []) }.keys.sorted() == [])
        for (partition, fates) in fates.enumerated() {
            let own = stream.records.filter { $0.partition == partition }
            #expect(fates.offsets == own.last.map { Int($0.offset) + 1 })
            #expect(RecordFate.allCases.reduce(0) { $0 + fates[$1] } == fates.offsets)
            #expect(fates[.erased] == own.count { $0.kind == .erased } && fates[.stored] == own.count - fates[.erased])
        }
    }

    @Test func `is not held up by a run from a fast clock`() {
        var stream = Stream()
        for number in Int64(0)..<100 {
            let time = start + (10..<15 ~= number ? 3_600 : 2 * number) * second
            stream.add(.payment, to: 10..<15 ~= number ? 0 : Int(number) % 2, ownTime: time, written: time)
        }
        var random = SeededRandom(seed: 1)
        #expect(stream.readAsBacklog(&random).order.filter { $0 >= 15 } == Array(15..<100))
    }
}

@Suite struct `A topic's watch` {
    private var watch = TopicWatch("orders", holdsPayments: true)

    private mutating func kinds(after count: Int, _ fate: RecordFate, seconds: Int64 = 30) -> [String] {
        var fates = RecordFates()
        fates[fate] = count
        watch.add(fates, nowMilliseconds: 0)
        return watch.problems(nowMilliseconds: 1_000 * seconds).map(\.kind)
    }

    @Test mutating func `names a run without events that is long for its topic`() {
        let found = [
            kinds(after: 99, .filtered), kinds(after: 1, .filtered, seconds: 29), kinds(after: 0, .filtered),
            kinds(after: 1, .stored), kinds(after: 10, .deadLetter), kinds(after: 90, .filtered, seconds: 0),
            kinds(after: 1, .stored), kinds(after: 999, .filtered), kinds(after: 1, .tombstone),
        ]
        #expect(found == [[], [], ["kafka"], [], ["kafka"], [], [], [], ["kafka"]])
    }
}
