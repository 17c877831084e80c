import Basics
import Detection
import Ledger
import LedgerFixture
import ModelFixture
import Raft

import struct Security.BlindIndex
import class Security.Sealer

/// A leader whose entries a store applies: payments, labels, and rules, lists and models that change in between.
final class TestHistory {
    let log = TestLog()
    let sealer: Sealer
    let blindIndex: BlindIndex
    let configuration = LedgerConfiguration(
        transactionIDs: 4_000, idempotencyKeys: 20, users: 12, merchants: 10, labels: 20)
    private(set) var state: LedgerState
    private(set) var lastCommand: Command?
    private let judge = Judge()
    /// Payment 1 has the reference `order-1`.
    private let hasReferences: Bool
    /// What the leader said, by id, in the order of the log.
    private(set) var judged: [(id: TransactionID, decision: Decision, score: Float)] = []

    init(version: ClusterVersion = .latest, timeline: UInt64 = 1, hasReferences: Bool = false) {
        self.hasReferences = hasReferences
        sealer = Sealer(key: testKey)
        blindIndex = BlindIndex(key: testKey)
        state = LedgerState(configuration: configuration, version: .initial)
        let upgrade = VersionChange(to: version, timeline: TimelineID(rawValue: timeline))
        append(state.propose(upgrade, author: "ada", nowMicroseconds: 0, sealer: sealer).command)
        _ = change(.setAlertLimit(.perThousand(200)))
    }

    private func append(_ command: Command?) {
        guard let command else { return }
        lastCommand = command
        let index = log.append(command)
        state.confirm(at: index)
    }

    /// An entry that changes nothing.
    func pause() { state.advance(to: log.appendNoop()) }

    /// Takes these payments into one entry: in groups of three.
    func pay(_ numbers: Range<Int>, afterSeconds: Int64) throws {
        let groups = stride(from: numbers.lowerBound, to: numbers.upperBound, by: 3).map { first in
            ProposedGroup(
                records: (first..<min(first + 3, numbers.upperBound)).map { record($0) }, mayBeKnown: false)
        }
        let update = try state.propose(
            groups, nowMicroseconds: TestCommands.start + afterSeconds * 1_000_000, sealer: sealer, judge: judge)
        if case .transactions(_, let news, _) = update.command {
            judged += news.flatMap(\.records).map { ($0.id, $0.decision, $0.score) }
        }
        append(update.command)
    }

    /// Takes these payments and reports into one entry, as a stream's first stretch.
    func stream(_ numbers: Range<Int>, _ reports: [(ProposedReport.Content, after: Int)]) throws {
        let waits = reports.indices.map { Int64(numbers.count + $0) }
        let range = StreamRange(
            partition: StreamPartition(topic: "payments", number: 0), clusterID: "kafka", expectedOffset: 0,
            firstOffset: 0,
            lastOffset: Int64(numbers.count + reports.count - 1), waits: StreamWaits(begun: waits))
        let origin = StreamOrigin(range: range, offsets: Array(0..<Int64(numbers.count)), deadLetters: [])
        var group = ProposedGroup(stream: origin, records: numbers.map(record), mayBeKnown: false)
        group.reports = zip(reports, waits).map {
            ProposedReport($0.0, after: $0.after, source: .init(origin: 0, offset: $1))
        }
        let time = TestCommands.start + 10_000_000_000
        append(try state.propose([group], nowMicroseconds: time, sealer: sealer, judge: judge).command)
    }

    /// Takes these records as dead letters, as a stream's first stretch.
    func stream(_ records: [DeadLetterContent]) throws {
        let partition = StreamPartition(topic: "payments", number: 0)
        let range = StreamRange(
            partition: partition, clusterID: "kafka", expectedOffset: 0, firstOffset: 0,
            lastOffset: Int64(records.count - 1))
        let letters = zip(Int64(0)..., records).map { offset, record in
            DeadLetter(
                offset: offset, reason: "invalid", detail: "", content: record.seal(at: offset, of: partition, sealer))
        }
        let origin = StreamOrigin(range: range, offsets: [], deadLetters: letters)
        let group = ProposedGroup(stream: origin, records: [], mayBeKnown: false)
        append(try state.propose([group], nowMicroseconds: 0, sealer: sealer, judge: judge).command)
    }

    func label(_ numbers: [Int], _ verdict: Verdict?, source: String = "test", known: KnownPayments) throws
        -> [LabelOutcome]
    {
        let labels = numbers.map {
            ProposedLabel(
                id: TestCommands.id($0), verdict: verdict, source: source, labelledAtMicroseconds: TestCommands.start)
        }
        let update = try state.proposeLabels(labels, known: known, nowMicroseconds: 0, sealer: sealer)
        append(update.command)
        return update.outcome
    }

    func report(_ reports: [OutcomeReport], known: KnownPayments) throws -> [ReportResult] {
        let update = try state.proposeOutcomes(reports, known: known, nowMicroseconds: 0, sealer: sealer)
        append(update.command)
        return update.outcome
    }

    func change(_ change: RegistryChange) -> RegistryOutcome {
        let update = state.propose(change, author: "ada", nowMicroseconds: 0)
        append(update.command)
        return update.outcome
    }

    func make(_ change: some Change) throws {
        let leader = LeaderView(sealer: sealer, members: [1])
        append(try state.propose(change, by: leader, author: "ada", nowMicroseconds: 0).command)
    }

    /// Without an entry, so only a full backup has the change.
    func changeRecords(_ change: (inout Records) throws -> Void) rethrows { try change(&state.records) }

    func recover(as timeline: UInt64) {
        state.beginRecovery(after: state.applied, timeline: TimelineID(rawValue: timeline))
    }

    private func record(_ number: Int) -> ProposedRecord {
        var transaction = Transaction(
            userID: "u\(number % 17)",
            amount: Amount(minorUnits: Int64(100 + number * 7_919 % 90_000), currency: Currency("EUR")!)!,
            merchant: "m\(number % 13)", location: number % 5 == 0 ? "Paris, FR" : "Berlin, DE",
            occurredAtMicroseconds: TestCommands.start + Int64(number) * 45_000_000)
        if hasReferences { transaction.reference = "order-\(number)" }
        let id = TestCommands.id(number)
        let body = TransactionBody.encode(transaction, blindIndex)
        let sealed = body.withUnsafeBytes { plain in
            id.withBigEndianBytes { sealer.seal(plain, associatedData: $0) }
        }
        var record = ProposedRecord(
            id: id, fingerprint: blindIndex.fingerprint(of: body),
            userKey: blindIndex.index(transaction.userID, in: .user),
            occurredAtMicroseconds: transaction.occurredAtMicroseconds, body: sealed)
        record.references = ReferenceKeys(of: transaction, blindIndex)
        return record
    }

    func user(_ number: Int) -> ListedValue {
        let key = blindIndex.index("u\(number)", in: .user)
        return ListedValue(key: key, keys: [key], sealed: [1])
    }

    /// A merchant of the payments, as lists have it.
    func merchant(_ number: Int) -> ListedValue {
        let key = blindIndex.index("nm\(number)", in: .merchant)
        return ListedValue(key: key, keys: [key], sealed: [1])
    }
}
