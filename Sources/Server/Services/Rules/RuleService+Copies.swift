import API
public import Coordinator
public import Detection
import Ledger

extension RuleService {
    private static let namedParts = 10

    /// Throws if the copy would overwrite a change that was made since it was read. Returns the version that must still be
    /// active when it is put, or nil if the copy names no version of this cluster.
    public func versionToReplace(with copy: RuleCopy, by author: String) async throws(BackendError) -> UInt64? {
        guard let read = copy.version else { return nil }
        let registry = try await coordinator.registry.current().registry
        let active = registry.activeRules
        guard read < active else { return read == active ? active : nil }
        let later = registry.rules.filter { $0.number > read }
        let beginning = "the text was read from version \(read) of the rules, and version \(active) is active"
        guard let base = Self.text(version: read, registry) else {
            throw .conflict(code: .preconditionFailed, detail: beginning)
        }
        let parts = copy.overwrittenParts(
            changedFrom: base, to: registry.program.text, areOwnChanges: later.allSatisfy { $0.mark.author == author })
        guard !parts.isEmpty else { return active }
        let more = parts.count > Self.namedParts ? " and \(parts.count - Self.namedParts) more" : ""
        let authors = Set(later.map(\.mark.author)).sorted().joined(separator: ", ")
        throw .conflict(
            code: .preconditionFailed,
            detail: "\(beginning); it would undo what \(authors) changed in "
                + parts.prefix(Self.namedParts).joined(separator: ", ") + more
                + ". To do that, remove its line \"# Read from version\"")
    }
}
