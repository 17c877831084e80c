import Basics
import Foundation

/// Reduces the answers of nodes to what a report may show. Texts of fields and labels that are not listed here are
/// withheld, so a new one can't leak.
package enum ReportContent {
    private static let plainFields: Set<String> = [
        "version", "cluster_version", "life", "role", "state", "kind", "table", "time", "since", "started_at",
        "finished_at", "active_key", "index_key", "needed_keys", "keys",
    ]
    /// Kinds of events in the history whose detail names only nodes.
    private static let plainEvents: Set<String> = ["leader", "membership", "maintenance"]
    private static let plainLabels: Set<Substring> = [
        "action", "by", "disk", "kind", "le", "mode", "model", "outcome", "partition", "route", "source", "state",
        "status", "table", "use", "verdict",
    ]

    /// With one value a line, so that people can check what they send.
    ///
    /// - Parameter isRedacted: the node has done that.
    package static func document(_ body: [UInt8], isRedacted: Bool) throws -> [UInt8] {
        guard let value = try? JSONSerialization.jsonObject(with: Data(body)) else {
            throw AdministrationFailure.unknown("the answer is not JSON")
        }
        let data = try JSONSerialization.data(
            withJSONObject: isRedacted ? value : redacted(value, isPlain: false),
            options: [.prettyPrinted, .sortedKeys, .withoutEscapingSlashes])
        return [UInt8](data) + [UInt8(ascii: "\n")]
    }

    private static func redacted(_ value: Any, isPlain: Bool) -> Any {
        if let text = value as? String { return isPlain ? text : Redaction.withheld(text) }
        if let items = value as? [Any] { return items.map { redacted($0, isPlain: isPlain) } }
        guard var fields = value as? [String: Any] else { return value }
        let isPlainEvent = plainEvents.contains((fields["kind"] as? String) ?? "")
        for (name, value) in fields {
            fields[name] = redacted(value, isPlain: plainFields.contains(name) || (isPlainEvent && name == "detail"))
        }
        return fields
    }

    /// Names of subjects, rules, webhooks and topics become numbers, so that their series stay apart.
    package static func metrics(_ body: [UInt8]) -> [UInt8] {
        var numbers: [Substring: Int] = [:]
        // By scalars: a combining mark at the start of a value would hide the quote before it.
        let label = #/([{,])(\w+)="((?:[^"\\]|\\.)*)"/#.matchingSemantics(.unicodeScalar)
        let text = String(decoding: body, as: UTF8.self)
        var result: [UInt8] = []
        var rest = text.startIndex
        for match in text.matches(of: label) where !plainLabels.contains(match.output.2) {
            let number = numbers[match.output.3] ?? numbers.count + 1
            numbers[match.output.3] = number
            result += text.utf8[rest..<match.range.lowerBound]
            result += "\(match.output.1)\(match.output.2)=\"withheld-\(number)\"".utf8
            rest = match.range.upperBound
        }
        return result + Array(text.utf8[rest...])
    }
}
