import Basics
import Ledger
import LedgerFixture
import Raft
import Security
import Testing

@Suite struct `The uses of tokens` {
    private var state = LedgerState(configuration: LedgerConfiguration(), version: .latest)

    private func use(_ subject: String, _ roles: Set<AccessRole> = [.viewer], at offset: Int64) -> TokenUse {
        TokenUse(TokenUse.Holder(subject: subject, roles: roles), timeMicroseconds: newYear + offset)
    }

    private mutating func report(_ uses: TokenUse...) -> ChangeEffect {
        let update = state.propose(TokenUseReport(uses), author: "redoubt", nowMicroseconds: newYear)
        if update.command != nil { state.confirm(at: state.applied.next) }
        return update.outcome
    }

    @Test mutating func `keep the latest time of each subject and set of roles`() throws {
        #expect(report(use("eve", [.operator], at: -9), use("ada", at: -8)) == .changed)
        #expect(report(use("ada", at: -8), use("ada", at: -20)) == .unchanged)
        #expect(report(use("eve", [.viewer, .ingest], at: -5), use("ada", at: -2)) == .changed)
        let uses = state.control.tokenUses
        #expect(
            uses.all == [use("ada", at: -2), use("eve", [.ingest, .viewer], at: -5), use("eve", [.operator], at: -9)])
        #expect(uses.all[1].holder.roles == [.ingest, .viewer])
        #expect(try LedgerState(decoding: state.encode()[...], configuration: state.configuration).tokenUses == uses)
    }

    @Test mutating func `take no time from the future`() {
        #expect(report(use("ada", at: 1_000_000_000)) == .changed)
        #expect(state.control.tokenUses.all == [use("ada", at: 0)])
    }

    @Test func `drop the entry that was unused for longest, and count it`() throws {
        var uses = TokenUses()
        for number in 0..<TokenUses.kept { uses.record(use("s\(number)", at: Int64(number))) }
        uses.record(use("s0", at: 20_000))
        #expect(uses.dropped == 0)
        uses.record(use("new", at: 30_000))
        let subjects = uses.all.map(\.holder.subject)
        #expect(subjects.count == TokenUses.kept && uses.dropped == 1)
        #expect(subjects.prefix(2) == ["new", "s0"] && subjects.last == "s2")
        #expect(try TokenUses(decoding: uses.encoded) == uses)
    }

    @Test func `have fixed bytes for their roles`() {
        let bits = AccessRole.allCases.map { TokenUse.Holder(subject: "a", roles: [$0]).encoded.last }
        #expect(bits == [1, 2, 4, 8, 16])
    }
}
