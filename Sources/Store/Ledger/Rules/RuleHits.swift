import Basics
import Detection

/// How often each rule of one version has fired. Records name their rules, so every node counts the same.
struct RuleHits: Sendable, Equatable {
    fileprivate var version: UInt64 = 0
    /// One count for each rule in the order of the text, up to the last rule that has fired.
    fileprivate var counts: [UInt64] = []
}

extension RuleHits: ByteCodable {
    func encode(into writer: inout ByteWriter) { writer.put(version, counts) }

    init(from reader: inout ByteReader) throws(MalformedBytes) {
        version = try reader.read()
        counts = try reader.readArray(atMost: RuleProgram.maximumRules)
    }
}

extension ControlState {
    /// The active rules that have fired since they were activated.
    public var hitsByRule: [RuleHitKey: UInt64] {
        guard ruleHits.version == registry.activeRules else { return [:] }
        var hits: [RuleHitKey: UInt64] = [:]
        for (rule, count) in zip(registry.program.rules, ruleHits.counts) where count > 0 {
            hits[RuleHitKey(rule: rule.id, isShadow: rule.mode == .shadow)] = count
        }
        return hits
    }

    /// Resets the version while no rule has fired. `countHits` sets it at any payment, but a stored checkpoint may lack
    /// the hits altogether. Without the reset, converted states would differ by the checkpoint that each node began at.
    mutating func forgetUncountedHits() {
        if ruleHits.counts.isEmpty { ruleHits = RuleHits() }
    }

    mutating func countHits(of records: [LedgerRecord]) {
        let active = registry.activeRules
        if ruleHits.version != active {
            ruleHits.version = active
            ruleHits.counts = []
        }
        for index in records.indices {
            var fired = records[index].scores.fired
            while let rule = fired.popFirst() {
                while ruleHits.counts.count <= rule { ruleHits.counts.append(0) }
                ruleHits.counts[rule] += 1
            }
        }
    }
}
