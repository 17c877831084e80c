import Basics
import Detection
import Ledger
import LedgerFixture
import Testing

@Suite struct `The upgrade from 0_4` {
    @Test(arguments: ["refund_excess > 0", "channel == merchant_initiated"])
    func `refuses a rule that an older node could not compile`(condition: String) throws {
        let business = try Business(version: .previous)
        let rules = "rules: [{id: new, when: \(condition), decision: review}]"
        guard case .refused(.upgradeUnfinished) = try business.put(rules) else { throw Unrefused() }
        try business.change(VersionChange(to: .latest))
        #expect(try business.put(rules) == .changed(version: 1))
    }

    @Test func `brings the new standard rules, also after a checkpoint`() throws {
        let business = try Business(version: .previous)
        business.leader = try LedgerState(
            decoding: business.leader.encode(), configuration: business.leader.configuration)
        #expect(business.leader.registry.programWithInputs.text == RuleProgram.standard(in: .previous).text)
        #expect(try business.tell("kind=refund amount=300").decision == .approve)
        try business.change(VersionChange(to: .latest))
        #expect(try business.tell("kind=refund amount=300").reasons.contains("refund_beyond_paid"))
        #expect(business.agrees)
    }

    private struct Unrefused: Error {}
}
