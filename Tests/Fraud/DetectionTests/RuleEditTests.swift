import Basics
import Detection
import Testing

@Suite struct `An edit of a rule` {
    private static let layouts = [
        """
        # first
        version: 2
        rules:  # second
          # third
          - id: a
            when: >-  # fourth
              amount > 1
              and amount < 5

            points: 0.5  # fifth
          - when: amount > 2
              and hour > 3
            reason: "a \\"quote\\" # and no comment"
            id: b
            description:
            decision: block
        # sixth
        lists:
          known: user  # seventh
        """,
        """
        fields: {card: id}  # first
        rules:
        - {id: a, when: "country in [DE, FR]", decision: review}  # second
        - { id: b,  # third
            when: amount > 2, reason: 'Zoë''s 😀',
            points: 1, }
        """,
        #"{"rules": [{"id": "a", "when": "true", "points": 1}, {"id": "b", "when": "false", "points": 1}]}"#,
        "\u{FEFF}rules: []  # first\n",
        "rules:\n  - id: a\n    points: 1\n    when: |\n      amount > 1",
    ]
    private static let pieces = [
        "amount", " ", " > 1", ": ", " # ", "\"", "'", "\\", "[a, b]", "{x}", "-", "é", "😀", "\n", "\t", "\u{2028}",
        "null",
        "?", "*", "!", "%", "|", ",",
    ]

    private func edit(_ id: String, _ values: [String: String], in text: String) throws -> String {
        var edit = RuleEdit(id: id)
        edit.values = values
        return try edit.apply(to: text)
    }

    @Test func `changes only the characters of its values`() throws {
        let text = "rules:\n  # Large.\n  - id: a\n    when: amount > 1  # EUR\n    points: 0.5\n# End.\n"
        let changed = try edit("a", ["when": "amount > 2", "points": "", "decision": "block"], in: text)
        #expect(changed == "rules:\n  # Large.\n  - id: a\n    when: amount > 2  # EUR\n    decision: block\n# End.\n")
        #expect(try edit("a", ["when": "amount > 1", "reason": ""], in: text) == text)
        let added = try edit("b", ["when": #"ip == "::1""#, "points": "1", "reason": "{amount}"], in: text)
        let rule = "\n  - id: b\n    when: 'ip == \"::1\"'\n    points: 1\n    reason: \"{amount}\"\n"
        #expect(added == text.replacing("# End.", with: rule + "# End."))
    }

    @Test func `turns each standard rule off with one line`() throws {
        let lines = RuleProgram.standardText.split(separator: "\n")
        for rule in RuleProgram.standard.rules {
            let text = try edit(rule.id, ["mode": "off"], in: RuleProgram.standardText)
            #expect(text.split(separator: "\n").difference(from: lines).count == 1, "\(rule.id)")
        }
    }

    @Test func `is refused in a layout that it would damage`() {
        #expect(throws: RuleError.self) { try edit("a", ["when": "false"], in: "rules: [{id: a, when: !!str true}]") }
    }

    @Test(arguments: layouts.indices, ["\n", "\r\n"])
    func `keeps all comments and all other values, whatever is typed`(layout: Int, lineBreak: String) throws {
        var random = SeededRandom(seed: UInt64(layout))
        let original = Self.layouts[layout].replacing("\n", with: lineBreak)
        let comments = ["first", "second", "third", "fourth", "fifth", "sixth", "seventh"].filter(original.contains)
        for _ in 0..<25 {
            var text = original
            var expected = try RuleEdit.rules(in: text)
            for _ in 0..<4 {
                let id = ["a", "b", "c"][random.next(below: 3)]
                var edit = RuleEdit(id: id)
                if !expected.contains(where: { $0["id"] == id }) { expected.append(["id": id]) }
                let index = try #require(expected.firstIndex { $0["id"] == id })
                for key in RuleEdit.keys where random.next(below: 3) == 0 {
                    let words = (0..<random.next(below: 4)).map { _ in Self.pieces.randomElement(using: &random)! }
                    let value = words.joined() + (words.isEmpty ? "" : ".")
                    edit.values[key] = value
                    expected[index][key] = String(value.drop(while: \.isWhitespace))
                }
                let section = RuleEdit.Declaration.sections[random.next(below: 2)]
                edit.declarations = [
                    RuleEdit.Declaration(section: section, name: "n\(random.next(below: 3))", type: "id")
                ]
                text = try edit.apply(to: text)
                func given(_ rules: [[String: String]]) -> [[String: String]] {
                    rules.map { $0.filter { !$0.value.isEmpty } }
                }
                try #require(given(RuleEdit.rules(in: text)) == given(expected), "\(text)")
                try #require(comments.allSatisfy { text.contains("# \($0)") }, "\(text)")
            }
        }
    }
}
