import Basics
import Conversion
import Detection
import Foundation
import Ledger
import LedgerStore
import Postgres
import Raft
import Security
import Testing

/// `Tests/System/released` converts what the releases have really stored.
@Suite struct `The rebuild of a state that is converted` {
    private struct Crash: Error {}

    private static let rules = """
        counters: {tries: {by: user, within: 30d}, frauds: {by: device, where: label == fraud, within: 30d}}
        rules: [{id: busy, when: counters.tries > 3 or counters.frauds > 0, decision: review}]
        """

    private let shop: ConvertedShop
    private let directory = NSTemporaryDirectory() + "redoubt-conversion-\(UUID().uuidString)"
    private var storage: StateStorage {
        StateStorage(directory: directory + "/state", configuration: LedgerConfiguration(), cacheBytes: 8 << 20)
    }

    init() async throws {
        shop = try ConvertedShop()
        try shop.make(RegistryChange.putRules(text: Self.rules, comment: "", restores: nil, expecting: nil))
        try shop.crowd(4)
        try await shop.label(shop.pay("ada", euros: 900), .fraud)
        try await shop.decline(shop.pay("ada"))
        try shop.crowd(3)
    }

    private func rebuild(_ target: LedgerState, saves: Bool, progress: (String) throws -> Void = { _ in }) throws
        -> LedgerState
    {
        var rebuild = StateRebuild(
            for: target, storage: storage, sealer: shop.sealer, savingIn: saves ? directory + "/saves" : nil)
        rebuild.saveInterval = .zero
        rebuild.rowsAtOnce = 4
        return try rebuild.run(on: shop.store.openHistory(interrupter: PostgresInterrupter()), progress: progress)
    }

    @Test func `gives the records and budgets that the payments had left`() async throws {
        defer { try? FileManager.default.removeItem(atPath: directory) }
        let converted = try rebuild(try await shop.agree(storage), saves: false)
        // The number by which a label's repetition is known outlasts no restart of all nodes.
        let shard = Int(RecordKey(.labelNumber, ConvertedShop.labelNumber).shard)
        var summaries = (converted: converted.records.summaries, before: shop.state.records.summaries)
        let lost = summaries.before.remove(at: shard).count - summaries.converted.remove(at: shard).count
        #expect(lost == 1 && summaries.converted == summaries.before)
        #expect(converted.budgets == shop.state.budgets)
        #expect(converted.control.isCurrent && converted.clusterVersion == .latest)
    }

    @Test func `counts what became of the day's payments, also where it would decide otherwise`() async throws {
        defer { try? FileManager.default.removeItem(atPath: directory) }
        let heldBack = try shop.pay("bo")
        let blocked = try shop.pay("cy")
        let target = try await shop.agree(storage)
        let connection = try connect(shop.database)
        _ = try connection.query(
            #"UPDATE transactions SET reasons = '[{"code":"no_budget"}]' WHERE id = $1"#, [.uuid(heldBack.rawValue)])
        _ = try connection.query("UPDATE transactions SET decision = 'block' WHERE id = $1", [.uuid(blocked.rawValue)])

        let before = shop.state.budgets.active.volume
        let converted = try rebuild(target, saves: false).budgets.active.volume
        let growth = [.approved, .heldBack, .blocked].map { converted.total($0) - before.total($0) }
        #expect(growth == [-2, 1, 1])
    }

    @Test func `goes on after a crash at any point, and comes to the same bytes`() async throws {
        defer { try? FileManager.default.removeItem(atPath: directory) }
        // The erased customer has an account only by this transfer, which stays.
        try shop.pay("bo") {
            $0.channel = PaymentChannel.transfer.name
            $0.merchantID = "ada"
        }
        try shop.make(PrivacyChange.erase(request: 1, userKeys: [shop.key("ada")], payments: 2, unread: []))
        try shop.pay("ada")
        let target = try await shop.agree(storage)
        let straight = try rebuild(target, saves: false)

        var crashes = 0
        var resumed: LedgerState?
        while resumed == nil {
            // The first safe point of a run is where the last one has crashed.
            var points = 0
            do {
                resumed = try rebuild(target, saves: true) { _ in
                    points += 1
                    if points == 2 { throw Crash() }
                }
            } catch is Crash {
                crashes += 1
                try #require(crashes < 100, "it begins again after each crash")
            }
        }
        #expect(crashes > 10)
        #expect(resumed?.encode() == straight.encode())
    }

    @Test func `is refused by a state that only follows`() async throws {
        let command = Conversion.command(after: shop.state, nowMicroseconds: 0)
        let index = shop.state.applied.next
        #expect(throws: LedgerError.needsConversion(index: index)) {
            try shop.state.apply(command, at: index, sealer: shop.sealer)
        }
    }
}
