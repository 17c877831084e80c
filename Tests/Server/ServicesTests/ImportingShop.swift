import API
import Basics
import Coordinator
import Detection
import Ledger
import LedgerStore
import ModelFixture
import NodeFixture
import Services
import Testing

/// A leader with a real PostgreSQL, counters and a model, that takes imports and live payments.
final class ImportingShop: Sendable {
    static let day: Int64 = 86_400_000_000
    private static let rules = """
        version: 2
        counters:
          spent: {by: user, sum: amount, in: EUR, within: 30d}
          frauds: {by: device, where: label == "fraud", within: 90d}
        rules:
          - {id: huge, when: amount > 5000 EUR, decision: block}
          - {id: large, when: amount > 500 EUR, decision: review}
          - {id: spender, when: counters.spent > 100000 or counters.frauds > 9, decision: review}
        """

    let node: SoloNode
    /// All times count from here, so that two shops can get the same payments.
    private let start: Int64

    var coordinator: Coordinator { node.coordinator }
    var jobs: JobContext { JobContext(coordinator, rowsPerSecond: 1_000_000) }

    init(start: Int64 = wallClockMicroseconds(), clock: ClusterClock = ClusterClock()) async throws {
        self.start = start
        node = try SoloNode.leading(clock: clock)
        try await coordinator.change(VersionChange(to: .latest))
        try #require(try await coordinator.currentVersion() == .latest)
        let model = ModelFixture.model(seed: 1, review: 1.5, block: 1.5)
        let changes: [DetectionChange] = [
            .putRules(Self.rules, comment: "", expecting: nil), .pushModel(model.encode()),
            .activateModel(try #require(ModelID(model.header.id))), .setAlertLimit(.perThousand(0)),
        ]
        for change in changes { _ = try await coordinator.registry.change(change, author: "ada") }
    }

    deinit { node.stop() }

    static func id(_ number: Int) -> TransactionID {
        TransactionID(rawValue: 1_700_000_000_000 << 80 | UInt128(number))
    }

    /// Five customers share three devices.
    func payment(_ number: Int, amount: Int, daysAgo: Int = 0, _ more: String = "") throws -> SubmittedTransaction {
        let time = start - Int64(daysAgo) * Self.day - 3_600_000_000 + Int64(number) * 1_000
        let json = """
            {"transaction_id":"\(Self.id(number))","reference":"order-\(number)","user_id":"user-\(number % 5)",\
            "amount":\(amount),"merchant":"Books","device_id":"device-\(number % 3)","ip":"192.0.2.\(number % 7)",\
            "occurred_at":"\(RFC3339.text(time))",\(more.contains("currency") ? more : more + #""currency":"EUR""#)}
            """
        return try TransactionParser().parse(Array(json.utf8), nowMicroseconds: wallClockMicroseconds())
    }

    func pay(_ payments: [SubmittedTransaction]) async throws {
        _ = try await coordinator.submit(
            Submission(
                subject: "shop", idempotencyKey: nil, transactions: payments, wantsDecisions: true,
                deadlineMilliseconds: 60_000))
    }

    @discardableResult
    func importing(_ payments: [SubmittedTransaction], frauds: [Int] = [], as name: String) async throws
        -> ImportReceipt
    {
        let labels = frauds.map {
            let label = ProposedLabel(
                id: Self.id($0), verdict: .fraud, source: "chargeback", labelledAtMicroseconds: start - 1)
            return ImportedLabel(label, after: payments.count)
        }
        return try await coordinator.imports.importBatch(payments, labels: labels, name: name, author: "ada")
    }

    func label(_ number: Int, _ verdict: Verdict, source: String = "chargeback") async throws {
        let label = ProposedLabel(id: Self.id(number), verdict: verdict, source: source, labelledAtMicroseconds: start)
        _ = try await coordinator.labels.label([label], by: "ada")
    }

    func verdict(of number: Int) async throws -> Verdict? {
        let stored = try await coordinator.query(.linearizable) {
            try await $0.payments([Self.id(number)], atLeast: $1, deadline: $2)
        }
        return stored.payments[Self.id(number)]?.verdict
    }

    @discardableResult
    func beginUndo(_ name: String, through: UInt64? = nil) async throws -> ChangeReceipt {
        try await coordinator.registry.change(.undoImport(name: name, through: through), author: "ada")
    }

    func deleteRows() async throws {
        _ = try await coordinator.control()
        while try await ImportDeletionJob(jobs).step() != nil { _ = try await coordinator.control() }
    }

    func rebuildProfiles() async throws {
        var job = ProfileRebuildJob(jobs)
        while try await job.step() != nil {}
    }

    func undo(_ name: String) async throws {
        try await beginUndo(name)
        try await deleteRows()
        try await rebuildProfiles()
        try #require(try await coordinator.control().importUndo == nil)
    }

    func storedCount() async throws -> Int {
        try await node.settle()
        return node.store.progress.transactions
    }

    /// The bytes of all profiles and counters, without the index of ids.
    func profiles() async throws -> [[UInt8]] {
        let state = try await coordinator.sequencer.committedState().state
        var all = [SharedProfiles(of: state.profiles).encoded]
        for shard in 0..<RecordKey.shardCount {
            try state.records[shard: shard].scan { key, bytes in
                if !key.kind.isOfIndex { all.append(key.encoded + bytes) }
                return true
            }
        }
        return all
    }
}
