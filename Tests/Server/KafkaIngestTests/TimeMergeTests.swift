import Basics
import Detection
import Kafka
import KafkaIngest
import Ledger
import Testing

private let start: Int64 = 1_700_000_000_000_000

private func item(_ number: Int, second: Int, offset: Int) -> MergeItem {
    let record = ProposedRecord(
        id: id(number), fingerprint: UInt64(number), userKey: 1,
        occurredAtMicroseconds: start + Int64(second) * 1_000_000, body: [])
    return MergeItem(
        .payment(DecodedRecord(record: record, mayBeKnown: false)), offset: Int64(offset),
        writtenMicroseconds: 2 * start)
}

private func report(second: Int64, offset: Int64, isCarried: Bool = false) -> MergeItem {
    let proposal = ProposedReport(.outcome(OutcomeReport(id: id(1), outcome: .authorised, code: nil)))
    let report = TopicReport(
        .skipped(.filter), record: KafkaReceivedRecord(offset: offset), proposal: isCarried ? proposal : nil)
    return MergeItem(.report(report), offset: offset, writtenMicroseconds: start + second * 1_000_000)
}

extension TimeMerge {
    fileprivate init(ends: [Int], reportsIn reports: Int? = nil) {
        self.init(
            ends.indices.map { MergeLane(KafkaPartition(topic: "t", number: Int32($0)), holdsPayments: $0 != reports) },
            timeoutMilliseconds: 1_000)
        for (lane, end) in ends.enumerated() {
            lanes[lane].open(at: LedgerOffset(clusterID: "c", next: 0), isKnown: true, end: Int64(end))
        }
    }

    /// Each payment has its second as its number.
    fileprivate mutating func add(_ seconds: [Int], to lane: Int) {
        lanes[lane].append(zip(seconds, Int(lanes[lane].position)...).map { item($0, second: $0, offset: $1) }, end: 0)
    }

    fileprivate mutating func take(at now: Int64 = 0, _ limits: Limits = Limits(records: 100)) -> ProposedGroup? {
        guard let batch = nextBatch(limits, nowMilliseconds: now) else { return nil }
        for (lane, origin) in zip(batch.lanes, batch.group.origins) { _ = lanes[lane].commit(origin.range) }
        return batch.group
    }
}

extension ProposedGroup {
    fileprivate var numbers: [Int] { records.map { Int($0.fingerprint) } }
}

@Suite struct `The merge of partitions` {
    private static let rules = """
        counters:
          visits: {by: merchant, within: 10m}
          buyers: {by: merchant, distinct: user, within: 1h}
          spent: {by: user, sum: amount, in: EUR, within: 1h}
        rules:
          - {id: busy, when: counters.visits + counters.buyers + counters.spent > 4, decision: block}
        """

    @Test func `gives the update of a payment the turn of its record, in a later batch than earlier payments`() {
        var merge = TimeMerge(ends: [2, 3])
        var firstRecords = FirstRecords()
        let versions = [0, 7].enumerated().map { offset, second in
            let record = ProposedRecord(
                id: id(0), fingerprint: UInt64(second), userKey: 1, occurredAtMicroseconds: start, body: [])
            var item = MergeItem(
                .payment(DecodedRecord(record: record, mayBeKnown: true)), offset: Int64(offset),
                writtenMicroseconds: 2 * start + Int64(second) * 1_000_000)
            firstRecords.place(&item)
            return item
        }
        merge.lanes[0].append(versions, end: 2)
        merge.add([2, 4, 9], to: 1)
        let batches = [merge.take(), merge.take()]
        #expect(batches.map { $0?.numbers } == [[0, 2, 4], [7, 9]])
    }

    private func counts(of events: [PaymentEvent], in order: [Int]) throws -> [Int: [UInt64]] {
        var profiles = Profiles()
        profiles.counters.adopt(try RuleProgram(yaml: Self.rules))
        return Dictionary(
            uniqueKeysWithValues: order.map { ($0, profiles.count(undecided: events[$0]).values.map(\.bitPattern)) })
    }

    @Test(arguments: [1, 3, 12], 1...5) func `gives the same counter values live and as a backlog`(
        partitions: Int, seed: Int
    ) throws {
        var random = SeededRandom(seed: UInt64(seed))
        var topic = [[MergeItem]](repeating: [], count: partitions)
        var events: [PaymentEvent] = []
        var live = TimeMerge(ends: topic.map(\.count))
        var second = 0
        for number in 0..<400 {
            second += .random(in: 1...30, using: &random)
            let user = min(40, Int.random(in: 1...60, using: &random))
            events.append(
                PaymentEvent(
                    userKey: UInt64(user), merchantKey: .random(in: 1...5, using: &random),
                    amountMinor: Int64(100 + number),
                    currency: CurrencyTag("EUR")!, minorUnitExponent: 2,
                    occurredAtMicroseconds: start + Int64(second) * 1_000_000))
            let new = item(number, second: second, offset: topic[user % partitions].count)
            topic[user % partitions].append(new)
            live.lanes[user % partitions].append([new], end: 0)
            // No idle partition delays it.
            try #require(live.take()?.numbers == [number])
        }
        var backlog = TimeMerge(ends: topic.map(\.count))
        var order: [Int] = []
        for _ in 0..<100_000 where order.count < events.count {
            let lane = Int.random(in: 0..<partitions, using: &random)
            if backlog.lanes[lane].hasRoom(records: seed * seed, bytes: 1) {
                let fetched = topic[lane][Int(backlog.lanes[lane].position)...].prefix(
                    .random(in: 1...20, using: &random))
                backlog.lanes[lane].append(Array(fetched), end: 0)
            }
            let limits = TimeMerge.Limits(records: .random(in: 1...50, using: &random))
            if random.chance(10) {
                // The ledger refuses a batch.
                _ = backlog.nextBatch(limits, nowMilliseconds: 0)
                for (index, lane) in backlog.lanes.enumerated() { _ = backlog.lanes[index].rewind(to: lane.stored) }
            } else if let group = backlog.take(limits) {
                try #require(!group.isOutOfOrder)
                order += group.numbers
            }
        }
        let expected = try counts(of: events, in: Array(events.indices))
        #expect(try counts(of: events, in: order) == expected)
        let byPartition = events.indices.sorted {
            Int(events[$0].userKey) % partitions < Int(events[$1].userKey) % partitions
        }
        #expect(try (counts(of: events, in: byPartition) == expected) == (partitions == 1))
    }

    @Test func `waits a bounded time for a partition with unread records, and says when it has given up`() {
        var merge = TimeMerge(ends: [0, 1])
        merge.add([5], to: 0)
        let groups = [0, 999, 1_000].map { merge.take(at: $0) }
        #expect(groups.map { $0?.isOutOfOrder } == [nil, nil, true])
        merge.add([6], to: 0)
        #expect(merge.take(at: 1_001)?.isOutOfOrder == true)
        merge.add([1], to: 1)
        #expect(merge.take(at: 1_002)?.isOutOfOrder == false)
        merge.lanes[1].close(.stopped)
        merge.add([7], to: 0)
        #expect(merge.take(at: 1_003)?.isOutOfOrder == true)
    }

    @Test func `lets no wild time move other payments`() {
        var merge = TimeMerge(ends: [0, 0])
        merge.add([11, 9_999, 13, 15, 17, 0, 19], to: 0)
        merge.add([12, 14, 16, 18], to: 1)
        #expect(merge.take()?.numbers == [11, 12, 9_999, 13, 14, 15, 16, 17, 0, 18, 19])
    }

    @Test func `keeps later payments behind an outcome until that has been tried`() throws {
        var merge = TimeMerge(ends: [0, 0], reportsIn: 1)
        merge.add([1, 3, 4], to: 0)
        merge.lanes[1].append([report(second: 2, offset: 0)], end: 0)
        let group = merge.take()
        #expect(group?.numbers == [1, 3] && group?.origins.map(\.range.waits.begun) == [[], [0]])
        var limits = TimeMerge.Limits(records: 100)
        limits.untriedReportTime = start + 2_000_000
        #expect(merge.take(limits) == nil)
        #expect(merge.take()?.numbers == [4])
    }

    @Test func `carries outcomes in their places, and leaves only the unsettled ones to wait`() throws {
        var merge = TimeMerge(ends: [0, 0], reportsIn: 1)
        merge.add([1, 3, 4, 9], to: 0)
        merge.lanes[1].append(
            [report(second: 2, offset: 0, isCarried: true), report(second: 6, offset: 1, isCarried: true)], end: 0)
        let made = merge.nextBatch(TimeMerge.Limits(records: 100), nowMilliseconds: 0)
        let batch = try #require(made)
        #expect(
            batch.group.numbers == [1, 3, 4, 9] && batch.group.reports.map(\.after) == [1, 3]
                && batch.firstReportTime == nil)
        var waiting = WaitingReports(timeoutMilliseconds: 1, recordLimit: 9, byteLimit: 9)
        let unsettled = merge.lanes[1].commit(batch.group.ranges(settling: [0])[1])
        waiting.add(unsettled.map { (1, $0) }, nowMilliseconds: 0)
        #expect(merge.lanes[1].stored.waiting == [1] && waiting.untriedTime == start + 6_000_000)
    }

    @Test func `lets payments pass a long history of labels`() {
        var merge = TimeMerge(ends: [0, 1_000], reportsIn: 1)
        merge.add([5_000], to: 0)
        let groups = (Int64(0)...2).map { step in
            merge.lanes[1].append((10 * step..<10 * step + 10).map { report(second: $0, offset: $0) }, end: 0)
            return merge.take(at: 500 * step)
        }
        #expect(groups.map { $0?.numbers } == [[], [], [5_000]] && groups[2]?.isOutOfOrder == true)
    }
}

@Suite struct `Reports that wait` {
    private static let unknown = TopicReportResult.postponed(RecordFault(.unknownTransaction, "no payment"))
    private var reports = WaitingReports(timeoutMilliseconds: 10_000, recordLimit: 2, byteLimit: 100)

    /// The offsets of those that are given up. Nil if none is tried.
    private mutating func attempt(at now: Int64, storedThrough: Int64 = .max) -> [Int64]? {
        guard let due = reports.beginAttempt(nowMilliseconds: now, paymentsStoredThrough: storedThrough) else {
            return nil
        }
        return reports.finishAttempt(due.map { _ in Self.unknown }, nowMilliseconds: now).map(\.report.record.offset)
    }

    @Test mutating func `are given up after their time, but not while their payments may be unread`() {
        reports.add([(0, report(second: 0, offset: 7))], nowMilliseconds: 0)
        #expect(reports.untriedTime == start)
        let early = [0, 50, 9_999].map { attempt(at: $0) }
        #expect(early == [[], nil, []] && reports.untriedTime == nil)
        let late = [
            attempt(at: 20_000, storedThrough: start + 9_999_999),
            attempt(at: 30_000, storedThrough: start + 10_000_000),
        ]
        #expect(late == [[], [7]])
    }

    @Test mutating func `make room by age, and hold up no payment while attempts fail`() {
        reports.add((0..<3).map { (0, report(second: $0, offset: $0)) }, nowMilliseconds: 0)
        _ = reports.beginAttempt(nowMilliseconds: 0, paymentsStoredThrough: 0)
        reports.failAttempt(nowMilliseconds: 0)
        #expect(reports.untriedTime == nil && !reports.hasRoom)
        let results = [999, 1_000].map { attempt(at: $0) }
        #expect(results == [nil, [0]] && reports.hasRoom)
    }
}
