import Foundation
import Yams

/// A text of rules that a person has read from a cluster, may have edited, and puts back.
///
/// A file carries no ETag, so the copy's first line is a comment that names the version from which it was read. The cluster
/// does not store that line. Refusing every copy of an earlier version would refuse a person's own second edit of the same
/// file. So the copy is compared with both versions, rule by rule and declaration by declaration, and is refused only where it
/// would overwrite a change.
public struct RuleCopy: Sendable, Equatable {
    private static let beginning = "# Read from version "
    private static let end = " of the rules. With this line, putting the text back undoes no later change."

    /// Nil if the text has no such line.
    public let version: UInt64?
    /// The text without that line.
    public let text: String

    /// - Parameter version: nil for an earlier version, which is read in order to undo what came after it.
    public init(of text: String, version: UInt64?) {
        self.text = RuleCopy(written: text).text
        self.version = version
    }

    public init(written: String) {
        // People add comments of their own above it.
        guard let line = written.firstMatch(of: /(?m)^# Read from version (\d{1,18}) of the rules\..*\R?/) else {
            text = written
            version = nil
            return
        }
        version = UInt64(line.1)
        text = written.replacingCharacters(in: line.range, with: "")
    }

    public var written: String { version.map { "\(Self.beginning)\($0)\(Self.end)\n\(text)" } ?? text }

    /// The names of the rules and declarations that have changed between two versions, and that this copy would overwrite.
    ///
    /// - Parameter areOwnChanges: the copy's author has made all those changes. A part that the copy changes once more is then
    ///   a further edit, and only a part that it has in the old form counts.
    public func overwrittenParts(changedFrom base: String, to active: String, areOwnChanges: Bool) -> [String] {
        let old = Self.parts(of: base)
        let present = Self.parts(of: active)
        let own = Self.parts(of: text)
        return Set(old.keys).union(present.keys).sorted().filter { name in
            guard old[name] != present[name], own[name] != present[name] else { return false }
            return own[name] == old[name] || !areOwnChanges
        }
    }

    /// Each rule and each declaration, by a name such as "rule large" or "counters.spent".
    private static func parts(of text: String) -> [String: Node] {
        var parts: [String: Node] = [:]
        for (key, section) in (try? RuleDocument.parse(text))?.mapping ?? [:] {
            for rule in section.sequence ?? [] { parts["rule \(rule["id"]?.string ?? "")"] = rule }
            for (name, value) in section.mapping ?? [:] { parts["\(key.string ?? "").\(name.string ?? "")"] = value }
        }
        return parts
    }
}
