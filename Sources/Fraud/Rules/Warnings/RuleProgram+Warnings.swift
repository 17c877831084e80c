extension RuleProgram {
    /// With the `kindErrors`, which stored rules may have.
    public func warnings(with stored: ValueLists) -> [RuleError] {
        (warnings + kindErrors(with: stored)).sorted { $0.line < $1.line }
    }

    /// An error for each list that exists with another kind than the rules declare. Rules take such a list for empty.
    public func kindErrors(with stored: ValueLists) -> [RuleError] {
        let mistaken = stored.lists.filter { lists[$0.name] ?? $0.kind != $0.kind }
        guard !mistaken.isEmpty, let document = try? document() else { return [] }
        return mistaken.map { list in
            RuleError(
                line: document.listLines[list.name] ?? 1,
                reason:
                    "the list \(list.name) has the kind \(list.kind.name), so it never matches as it is declared here; "
                    + "declare that kind, or delete the list")
        }
    }

    /// The ids of the earlier rules that these rules lack.
    public func removedRules(since earlier: RuleProgram) -> [String] {
        let kept = Set(rules.map(\.id))
        return earlier.rules.map(\.id).filter { !kept.contains($0) }
    }
}
