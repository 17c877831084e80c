import Basics
import Ledger
import LedgerFixture
import Raft
import Testing

/// Stretches of several partitions in one group, and records that wait.
@Suite struct InterleavedStreamTests {
    private let ledger = TestLedger()
    private var state = LedgerState(
        configuration: LedgerConfiguration(transactionIDs: 100, idempotencyKeys: 20, users: 20), version: .initial)

    init() throws {
        _ = state.propose(VersionChange(to: .latest), author: "", nowMicroseconds: 0)
        state.confirm(at: state.applied.next)
    }

    /// The group and its entry both pass through their bytes.
    private mutating func take(_ group: ProposedGroup) throws -> [LedgerGroup]? {
        var writer = ByteWriter(reservingCapacity: 0)
        group.encode(into: &writer)
        let forwarded = try writer.bytes.withUnsafeBytes { bytes in
            var reader = ByteReader(bytes)
            return try ProposedGroup(from: &reader)
        }
        #expect(forwarded == group)
        guard let command = try ledger.propose([forwarded], &state).command else { return nil }
        state.confirm(at: state.applied.next)
        #expect(try Command.decode(command.encode()) == command)
        return if case .transactions(_, let groups, _) = command { groups } else { nil }
    }

    private func interleaved(_ ids: [Int], from first: Int64, and second: Int64, isOutOfOrder: Bool = false)
        -> ProposedGroup
    {
        let origins = [
            StreamOrigin(range: ledger.range(at: first...first + 1), offsets: [first, first + 1], deadLetters: []),
            StreamOrigin(range: ledger.range(at: second...second, partition: 1), offsets: [second], deadLetters: []),
        ]
        let records = ids.map { ledger.record($0, ledger.transaction(amount: "\(first + 1)")) }
        return ProposedGroup(
            origins: origins, order: [0, 1, 0], records: records, mayBeKnown: true, isOutOfOrder: isOutOfOrder)
    }

    @Test mutating func allStretchesAreTakenOrNone() throws {
        let first = try take(interleaved([1, 2, 3], from: 0, and: 50))
        #expect(first?.flatMap(\.records).map(\.id.rawValue) == [1, 2, 3])
        #expect(try take(interleaved([4, 5, 6], from: 2, and: 50)) == nil)
        #expect(state.streams.all.map(\.position.nextOffset) == [2, 51] && state.transactionCount == 3)
        let reusing = try take(interleaved([4, 1, 6], from: 2, and: 51))
        #expect(reusing?.map { $0.deadLetters.map(\.offset) } == [[], [51]])
    }

    @Test(arguments: [false, true]) mutating func aPaymentSaysThatItWasOutOfOrder(isOutOfOrder: Bool) throws {
        let records = try take(interleaved([1, 2, 3], from: 0, and: 0, isOutOfOrder: isOutOfOrder))?.flatMap(\.records)
        let marked = records?.count { String(decoding: $0.reasons, as: UTF8.self).contains("no_exact_count") }
        #expect(marked == (isOutOfOrder ? 3 : 0))
    }

    @Test mutating func aWaitEndsOnce() throws {
        func group(_ offsets: Range<Int64>, _ waits: StreamWaits) -> ProposedGroup {
            let range = StreamRange(
                partition: ledger.partition(), clusterID: "kafka", expectedOffset: offsets.lowerBound,
                firstOffset: offsets.lowerBound, lastOffset: offsets.upperBound - 1, waits: waits)
            let letters = waits.ended.map { ledger.deadLetter(at: $0) }
            return ProposedGroup(
                stream: StreamOrigin(range: range, offsets: [], deadLetters: letters), records: [], mayBeKnown: false)
        }
        let ending = group(5..<5, StreamWaits(ended: [3]))
        _ = try take(group(0..<5, StreamWaits(begun: [1, 3])))
        #expect(try take(ending)?.first?.deadLetters.map(\.offset) == [3])
        #expect(try take(ending) == nil)
        #expect(state.streams[ledger.partition()]?.waiting == [1] && state.streams[ledger.partition()]?.nextOffset == 5)
    }
}
