import Events
import Yams

/// Adds one rule to a text of rules or changes it, as a form does. Comments and the other rules stay as they are.
package struct RuleEdit: Sendable {
    /// An own field or a list that the rule names.
    package struct Declaration: Sendable {
        package static let sections = ["fields", "lists"]

        let section, name, type: String

        package init(section: String, name: String, type: String) {
            self.section = section
            self.name = name
            self.type = type
        }
    }

    /// The keys of a rule beside its id, in the order in which a new rule has them.
    package static let keys = ["description", "when", "decision", "points", "priority", "mode", "reason"]

    private let id: String
    /// By key. An empty text removes the key, and the keys that are absent here stay.
    package var values: [String: String] = [:]
    /// A name that is declared already keeps its type.
    package var declarations: [Declaration] = []

    package init(id: String) { self.id = id }

    /// Each rule's values by their keys, as they are written.
    package static func rules(in yaml: String) throws(RuleError) -> [[String: String]] {
        (try RuleDocument.parse(yaml)?["rules"]?.sequence ?? []).map { outline(of: $0) }
    }

    /// The new text, which is not compiled yet. Throws if it would differ from the old one in anything but this edit.
    package func apply(to yaml: String) throws(RuleError) -> String {
        let before = try YAMLText(yaml).root
        guard let rules = before["rules"]?.sequence else {
            throw RuleError(line: 1, reason: "the section rules: is missing, or is no list")
        }
        let index = rules.firstIndex { $0["id"]?.scalar?.string == id } ?? rules.count
        var expected = Self.outline(of: before)
        var text = yaml

        func change(_ make: (YAMLText) -> String?) throws(RuleError) {
            guard let changed = (try? YAMLText(text)).flatMap(make) else { throw unusualLayout }
            text = changed
        }

        let given = Self.keys.compactMap { key in values[key].map { (key: key, value: Self.trimmed($0)) } }
        if index == rules.count {
            let pairs = [(key: "id", value: id)] + given.filter { !$0.value.isEmpty }
            try change { text in text.root["rules"].map { text.appending(pairs, to: $0) } }
            for (key, value) in pairs { expected["rules/\(index)/\(key)"] = value }
        }
        for (key, value) in given where expected["rules/\(index)/\(key)"] ?? "" != value {
            try change { text in
                guard let rule = text.root["rules"]?.sequence?.dropFirst(index).first else { return nil }
                return value.isEmpty ? text.removing(key, from: rule) : text.setting(key, to: value, in: rule)
            }
            expected["rules/\(index)/\(key)"] = value.isEmpty ? nil : value
        }
        for new in declarations where expected["\(new.section)/\(new.name)"] == nil {
            try change { text in
                text.root[new.section].map { text.setting(new.name, to: new.type, in: $0) }
                    ?? text.addingSection(new.section, with: new.name, new.type, before: "rules")
            }
            expected["\(new.section)/\(new.name)"] = new.type
        }
        guard let after = try? YAMLText(text), Self.outline(of: after.root) == expected else { throw unusualLayout }
        return text
    }

    private var unusualLayout: RuleError {
        RuleError(line: 1, reason: "the rule \(RuleNames.excerpt(id)) can't be edited in this layout; change the text")
    }

    /// All values below a node by their paths, such as "rules/0/when".
    private static func outline(of node: Node) -> [String: String] {
        var values: [String: String] = [:]
        func add(_ node: Node, at path: [String]) {
            if let text = node.scalar?.string { values[path.joined(separator: "/")] = trimmed(text) }
            for (key, value) in node.mapping ?? [:] { add(value, at: path + [key.scalar?.string ?? ""]) }
            for (index, item) in (node.sequence ?? []).enumerated() { add(item, at: path + ["\(index)"]) }
        }
        add(node, at: [])
        return values
    }

    private static func trimmed(_ text: String) -> String {
        var rest = text.drop(while: \.isWhitespace)
        while rest.last?.isWhitespace == true { rest.removeLast() }
        return String(rest)
    }
}
