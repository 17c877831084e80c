import Detection
import Testing

@Suite struct `A copy of the rules` {
    private static let base = "lists: {a: user}\nrules: [{id: one, when: hour > 1, points: 1}]"

    @Test func `names its version in one line, wherever that has moved`() {
        let written = RuleCopy(of: Self.base, version: 7).written
        #expect(RuleCopy(of: written, version: 8).written == written.replacing("7", with: "8"))
        let edited = RuleCopy(written: "# Ours.\r\n" + written.replacing("\n", with: "\r\n"))
        #expect(edited.version == 7 && edited.text == "# Ours.\r\n" + Self.base.replacing("\n", with: "\r\n"))
        #expect(RuleCopy(written: Self.base).version == nil)
    }

    @Test(arguments: [
        // What became of the rules, what the copy makes of them, whether one person did both, and what would be lost.
        (["1}]", "1}, {id: two, when: hour > 2, points: 1}]"], ["user", "ip"], true, ["rule two"]),
        (["hour > 1", "hour > 2"], ["user", "ip"], true, ["rule one"]),
        (["a: user", ""], ["hour > 1", "hour > 2"], true, ["lists.a"]),
        (["hour > 1", "hour > 2"], ["hour > 1", "hour > 3"], false, ["rule one"]),
        (["hour > 1", "hour > 2"], ["hour > 1", "hour > 3"], true, []),
        (["hour > 1", "hour > 2"], ["hour > 1", "'hour > 2' "], false, []),
        (["rules:", "# A comment.\nrules:"], ["user", "ip"], false, []),
    ])
    func `overwrites no later change`(later: [String], own: [String], areOwnChanges: Bool, lost: [String]) {
        let copy = RuleCopy(of: Self.base.replacing(own[0], with: own[1]), version: 1)
        let active = Self.base.replacing(later[0], with: later[1])
        #expect(copy.overwrittenParts(changedFrom: Self.base, to: active, areOwnChanges: areOwnChanges) == lost)
    }
}
