import Basics
import Events
import Yams

/// Rewrites a text that a cluster of version 0.5 has stored, so that it is a valid new text. Comments and layout stay.
///
/// | Stored | Converted |
/// |---|---|
/// | `version: 1` | `version: 2` |
/// | A counter's `capacity` | Removed |
/// | A block by a list `blocked_…` with the priority 100, beside an approval with it, as in the standard rules | Priority 200 |
/// | `500 * amounts.euro`, without a table of that name | `500 EUR` |
/// | A counter of amounts without `in` | With `in: EUR` |
/// | A counter of a product of two amounts | Of `amount`, with `in: EUR` |
/// | Such a product beside one of these counters, or beside a feature in euros | That value is read as a bare number of euros |
///
/// Every node runs it at the entry that brings version 0.6, and so does every later replay of that entry. Its results are
/// therefore part of the stored formats, and must never change.
package struct RuleConversion {
    /// The version of the cluster whose texts it reads.
    private static let source = RuleSource.stored(in: .v0_5)

    package private(set) var text: String
    /// Nil if the stored text needs no change, or does not compile.
    private(set) var stored: RuleProgram?

    package init(_ storedText: String) {
        text = storedText
        // No payment is decided while a node converts, and most texts need not be compiled.
        guard Self.mayNeedChange(storedText) else { return }
        stored = try? RuleProgram(yaml: storedText, source: Self.source)
        guard let stored else { return }
        replaceImpliedEuroTable(in: stored)
        removeCapacities()
        raiseBlockLists()
        if stored.language == .first { leaveFirstLanguage(of: stored) }
        // The rules must go on deciding. A stored text that names its language still compiles.
        if (try? RuleProgram(yaml: text)) == nil { text = stored.text(toStoreIn: .v0_6) }
    }

    private static func mayNeedChange(_ text: String) -> Bool {
        guard let document = try? RuleDocument(yaml: text, source: source) else { return false }
        return document.language == .first || text.contains("amounts.euro")
            || !blockListsBelowTrust(in: document).isEmpty
            || document.counters.contains { $0.entries["capacity"] != nil }
    }

    /// The positions of the rules.
    private static func blockListsBelowTrust(in document: RuleDocument) -> [Int] {
        let tied = document.rules.indices.filter { document.rules[$0].priority == RuleProgram.trustPriority }
        guard tied.contains(where: { document.rules[$0].decision == .approve }) else { return [] }
        return tied.filter {
            document.rules[$0].decision == .block && document.rules[$0].when.text.contains("in list blocked_")
        }
    }

    private mutating func raiseBlockLists() {
        for index in document.map(Self.blockListsBelowTrust) ?? [] {
            set("priority", to: "\(RuleProgram.blockListPriority)", inRule: index)
        }
    }

    private mutating func edit(_ change: (YAMLText) -> String?) {
        if let changed = (try? YAMLText(text)).flatMap(change) { text = changed }
    }

    private var document: RuleDocument? { try? RuleDocument(yaml: text, source: .stored(in: .v0_6)) }

    private var counterNames: [String] { document?.counters.map(\.name) ?? [] }

    private mutating func editCounter(_ name: String, _ change: (YAMLText, Node) -> String) {
        edit { yaml in yaml.root["counters"]?[name].map { change(yaml, $0) } }
    }

    private mutating func removeCapacities() {
        for counter in document?.counters ?? [] where counter.entries["capacity"] != nil {
            editCounter(counter.name) { yaml, counter in yaml.removing("capacity", from: counter) }
        }
    }

    private mutating func replaceImpliedEuroTable(in stored: RuleProgram) {
        guard stored.language == .current, let document, !document.tables.contains(where: { $0.name == "euro" }) else {
            return
        }
        let expressions = document.rules.map(\.when.node) + document.counters.flatMap(\.entries.values)
        let reasons = document.rules.compactMap(\.reason?.node)
        edit { yaml in
            yaml.rewriting(expressions + reasons) { node, written in
                let value = node.scalar?.string ?? ""
                let isReason = reasons.contains {
                    $0.mark?.line == node.mark?.line && $0.mark?.column == node.mark?.column
                }
                return ImpliedEuroTable.replace(in: written, whoseValueIs: value, isReason: isReason)
            }
        }
    }

    private mutating func leaveFirstLanguage(of stored: RuleProgram) {
        edit { yaml in yaml.root["version"].map { _ in yaml.setting("version", to: "2", in: yaml.root) } }
        let withoutCurrency = counterNames.filter { name in
            stored.counterNames[name].map { stored.counters[$0] }.map { $0.isMoney && $0.currency == nil } == true
        }
        for name in withoutCurrency { giveCurrency(to: name) }
        readAsBareNumbers(withoutCurrency)
    }

    private mutating func giveCurrency(to name: String) {
        editCounter(name) { yaml, counter in yaml.setting("in", to: "EUR", in: counter) }
        guard let document, RuleCompiler(document).scope.counters[name] == nil else { return }
        // Only a product of two amounts is left. Texts had it to convert by a table of rates, which `in` does.
        editCounter(name) { yaml, counter in
            yaml.setting(counter["sum"] == nil ? "last" : "sum", to: "amount", in: counter)
        }
    }

    /// Only where an expression does not compile otherwise. That is so if it has a product of two amounts, which has no
    /// currency, beside a value that now has one.
    private mutating func readAsBareNumbers(_ counters: [String]) {
        guard (try? RuleProgram(yaml: text)) == nil, let document else { return }
        let features = Feature.allCases.filter(\.isInEuros).map(\.name)
        // The word `amount` is the payment's amount, and not the feature of that name.
        let names =
            counters.map { "counters.\($0)" } + features.map { "feature.\($0)" } + features.filter { $0 != "amount" }
        func bare(_ expression: Substring) -> String {
            String(expression).replacing(/[A-Za-z0-9_.]+/) { word in
                names.contains(String(word.output)) ? "(\(word.output) / 1 EUR)" : String(word.output)
            }
        }
        let compiler = RuleCompiler(document)
        for (index, rule) in document.rules.enumerated() {
            if compiler.fault(inConditionOf: rule) != nil { set("when", to: bare(rule.when.text[...]), inRule: index) }
            guard let reason = rule.reason, compiler.fault(inReasonOf: rule) != nil else { continue }
            set("reason", to: reason.text.replacing(/\{[^}]*\}/) { bare($0.output) }, inRule: index)
        }
    }

    private mutating func set(_ key: String, to value: String, inRule index: Int) {
        edit { yaml in yaml.root["rules"]?.sequence.map { yaml.setting(key, to: value, in: $0[index]) } }
    }
}
