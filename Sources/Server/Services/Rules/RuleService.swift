public import API
import Basics
public import Coordinator
public import Detection
import Ledger
import Raft

/// The versions of the rules.
public struct RuleService: LedgerService {
    let coordinator: Coordinator

    /// A version of the rules with its text; nil for the active one, which includes hit counts.
    public func rules(
        version: UInt64?, consistency: ReadConsistency = .linearizable
    ) async throws(BackendError) -> RuleVersion {
        let found = try await ruleVersions(consistency).first { version == nil ? $0.active : $0.version == version }
        guard var found else { throw .notFound(what: "rules version \(version ?? 0)") }
        found.warnings = found.rules.flatMap(warnings(inStored:))
        found.definitions = found.rules.flatMap { try? RuleEdit.rules(in: $0) }
        if found.active {
            found.hits = try await coordinator.read { state, _ in Self.listed(state.hitsByRule) }
        }
        return found
    }

    /// The compiled form of a stored version; nil for the active one.
    func program(version: UInt64?) async throws(BackendError) -> RuleProgram {
        let registry = try await coordinator.registry.current().registry
        let number = version ?? registry.activeRules
        guard let text = Self.text(version: number, registry) else { throw .notFound(what: "rules version \(number)") }
        return try Self.program(text, source: registry.ruleSource)
    }

    /// Among the payments that this node has scored as leader.
    public func ownHits() async throws(BackendError) -> [RuleVersion.Hits] {
        try await coordinator.read { _, judge in Self.listed(judge.hits) }
    }

    private static func listed(_ hits: [RuleHitKey: UInt64]) -> [RuleVersion.Hits] {
        hits.map { RuleVersion.Hits(rule: $0.rule, shadow: $0.isShadow, hits: $1) }.sorted { $0.rule < $1.rule }
    }

    /// Newest first, without the texts.
    public func ruleHistory(
        consistency: ReadConsistency = .linearizable
    ) async throws(BackendError) -> RuleHistory {
        RuleHistory(
            versions: try await ruleVersions(consistency).map { version in
                var version = version
                version.rules = nil
                return version
            })
    }

    /// Newest first. The last one is the built-in rule set.
    private func ruleVersions(
        _ consistency: ReadConsistency = .linearizable
    ) async throws(BackendError) -> [RuleVersion] {
        let (registry, changes) = try await coordinator.registry.current(consistency)
        let shipped = RuleVersion(
            version: 0, active: registry.activeRules == 0, author: "redoubt", comment: "the set that the program ships",
            createdAt: nil, logIndex: nil, restores: nil, rules: RuleProgram.standard(in: registry.version).text)
        return registry.rules.reversed().map { version in
            RuleVersion(
                version: version.number, active: version.number == registry.activeRules, author: version.mark.author,
                comment: version.comment, createdAt: RFC3339.text(version.mark.timeMicroseconds),
                logIndex: changes.index(of: version.mark.revision)?.rawValue, restores: version.restores,
                rules: version.text)
        } + [shipped]
    }

    /// Makes an earlier text the newest version; nil takes the version before the active one.
    func rollBack(to version: UInt64?) async throws(BackendError) -> RegistryChange {
        let history = try await ruleVersions()
        guard let active = history.first(where: \.active) else { throw .internal("no rules are active") }
        // Versions are sorted newest first. If the active one is itself a rollback, continue from the version that it
        // restored.
        let target = version ?? history.first { $0.version < (active.restores ?? active.version) }?.version
        guard let target, let found = history.first(where: { $0.version == target }) else {
            throw .notFound(what: version.map { "rules version \($0)" } ?? "earlier version of the rules")
        }
        return .putRules(
            text: found.rules ?? "", comment: "roll back to version \(target)", restores: target,
            expecting: active.version)
    }

    /// Throws `invalidRules` if the edit can't be made in this text.
    package static func text(_ text: String, with edit: RuleEdit) throws(BackendError) -> String {
        do throws(RuleError) {
            return try edit.apply(to: text)
        } catch {
            throw .invalidRules([InputFault(line: error.line, column: error.column, detail: error.reason)])
        }
    }

    /// The most faults of rules that are listed.
    private static let listedFaults = 100

    /// Throws `invalidRules` with all faults if the text is not a valid rule set.
    public static func program(
        _ text: String, source: RuleSource = .new, placeholders: Placeholders? = nil
    ) throws(BackendError) -> RuleProgram {
        guard text.utf8.count <= DetectionRegistry.rulesBytes else {
            throw .invalidRules([
                InputFault(detail: "\(text.utf8.count) bytes, the limit is \(DetectionRegistry.rulesBytes)")
            ])
        }
        do throws(RuleError) {
            return try RuleProgram(yaml: text, source: source, checksCodes: source == .new, placeholders: placeholders)
        } catch {
            let faults = RuleProgram.faults(in: text, source: source, checksCodes: source == .new).prefix(
                Self.listedFaults)
            throw .invalidRules(faults.map { InputFault(line: $0.line, column: $0.column, detail: $0.reason) })
        }
    }
}
