import Conversion
import Raft
import Testing

@Suite struct `Before a conversion` {
    private let members = Membership(
        voters: [NodeID(1), NodeID(2), NodeID(3)], contacts: [NodeID(1): [], NodeID(2): [], NodeID(3): []])

    private func roll(_ own: ConversionStage, _ second: ConversionStage?, _ third: ConversionStage?) -> ConversionRoll {
        var roll = ConversionRoll()
        roll.own = own
        roll.others[2] = second
        roll.others[3] = third
        return roll
    }

    @Test(arguments: [nil, ConversionStage.current])
    func `a node waits for each member, and names both ways on`(third: ConversionStage?) {
        guard case .wait(let reason) = roll(.waiting, .waiting, third).nextStep(of: 1, among: members) else {
            Issue.record("it does not wait")
            return
        }
        #expect(reason.contains("waits for node 3.") && reason.contains("stop all nodes") && reason.contains("0.5.0"))
    }

    @Test func `it converts with all others, or takes the state of a majority`() {
        #expect(roll(.waiting, .waiting, .converting).nextStep(of: 1, among: members) == .convert)
        #expect(roll(.waiting, .current, .current).nextStep(of: 1, among: members) == .beginNewLife)
    }

    @Test func `a node with current data joins only a majority that waits`() {
        #expect(roll(.current, .waiting, .waiting).mustJoin(as: 1, among: members))
        #expect(!roll(.current, .waiting, nil).mustJoin(as: 1, among: members))
        #expect(!roll(.current, .converting, .converting).mustJoin(as: 1, among: members))
    }

    @Test func `a node with current data only answers`() {
        let roll = roll(.current, .waiting, nil)
        #expect(roll.stage(toTell: 2) == .current)
        #expect(roll.stage(toTell: 3) == nil)
    }
}
