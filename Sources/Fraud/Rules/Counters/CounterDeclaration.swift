import Basics
import Events
import Yams

/// One counter in the form that a model carries.
///
/// It is a text of rules that has only this counter, with the fields, lists and tables of amounts that the counter
/// names. Compiled code would tie a model to one version of the program, while stored rules compile in all later ones.
/// The text has no comments and no entries of lists.
package struct CounterDeclaration: Sendable, Equatable {
    package let text: String
    package let compiled: CounterDefinition

    package init(text: String) throws(RuleError) {
        let counters = try RuleProgram(yaml: text, source: .stored(in: .latest)).counters
        guard counters.count == 1 else { throw RuleError(line: 1, reason: "\(counters.count) counters, expected one") }
        self.text = text
        compiled = counters[0]
    }

    init(_ counter: RuleDocument.Counter, _ compiled: CounterDefinition, in document: RuleDocument) {
        let code = compiled.code
        let fields = document.fields.filter { code.fieldNames.contains($0.name) }
        let lists = document.lists.filter { code.listNames.contains($0.key) }
        let tables = Set(code.instructions.filter { $0.operation == .table }.map { Int($0.index) })
        self.compiled = compiled
        text = """
            version: \(document.language.rawValue)
            fields: \(Self.mapping(fields.map { "\($0.name): \($0.type.rawValue)" }))
            lists: \(Self.mapping(lists.map { "\($0.key): \($0.value.name)" }))
            amounts: \(Self.mapping(tables.map { document.tables[$0] }.map { "\($0.name): \(Self.flow($0.node))" }))
            counters: {\(counter.name): \(Self.flow(counter.node))}
            rules: []
            """
    }

    package static func == (one: Self, other: Self) -> Bool { one.text == other.text }

    private static func mapping(_ pairs: [String]) -> String { "{\(pairs.sorted().joined(separator: ", "))}" }

    /// As YAML on one line.
    private static func flow(_ node: Node) -> String {
        if let pairs = node.mapping { return mapping(pairs.map { "\(flow($0.key)): \(flow($0.value))" }) }
        if let items = node.sequence { return "[\(items.map { flow($0) }.joined(separator: ", "))]" }
        return "\"\((node.scalar?.string ?? "").unicodeScalars.map(escaped).joined())\""
    }

    /// An ampersand could be refused as an anchor.
    private static func escaped(_ scalar: Unicode.Scalar) -> String {
        if 0x20..<0x7F ~= scalar.value, !#""\&"#.unicodeScalars.contains(scalar) { return String(scalar) }
        return "\\U" + ("0000000" + String(scalar.value, radix: 16)).suffix(8)
    }
}
