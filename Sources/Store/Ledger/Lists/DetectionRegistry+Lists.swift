import Basics
package import Detection
import OrderedCollections

/// Each list is kept twice: `lists` has its entries with their texts and history, and `valueLists` has only the hashes
/// that rules look up. A change updates both or neither. The functions that perform one return the new revision, or nil
/// if it has no effect.
extension DetectionRegistry {
    var valueCount: Int { lists.values.reduce(0) { $0 + $1.values.count } }

    /// Nil if no entry can be added to the list. The first entry creates a list that the rules declare.
    package func kind(ofList name: String) -> ListKind? {
        lists[name]?.kind ?? (version.createsDeclaredLists ? program.lists[name] : nil)
    }

    /// Whether the rules declare the list, or a model in use reads it.
    package func reads(list name: String) -> Bool {
        program.lists[name] != nil || modelInputs.model(reading: name) != nil
    }

    /// Rules find nothing in a list of another kind than they declare, so the leader refuses a change that leads there. Stored
    /// entries may have done so, and `apply` must accept those.
    package func kindConflict(of change: RegistryChange) -> RegistryRefusal? {
        func conflict(_ name: String, _ kind: ListKind?) -> RegistryRefusal? {
            guard let kind, let declared = program.lists[name], declared != kind else { return nil }
            return .listKindDiffers(name: name, kind: declared)
        }
        switch change {
        case .putList(let name, let kind, _, _, _): return conflict(name, kind)
        case .addToList(let name, _, _): return conflict(name, lists[name]?.kind)
        case .putRules(let text, _, _, _):
            let error = (try? RuleProgram(yaml: text, source: ruleSource))?.kindErrors(with: valueLists).first
            return error.map { .unusable(reason: $0.reason) }
        default: return nil
        }
    }

    mutating func putList(
        _ name: String, _ kind: ListKind, _ description: String, _ values: [ListedValue], _ details: ListEntryDetails,
        _ mark: ChangeMark
    ) throws(RegistryRefusal) -> UInt64? {
        let before = lists[name]
        if let before, before.kind != kind { throw .listKindDiffers(name: name, kind: before.kind) }
        if before == nil, listNames.count >= Self.listsKept { throw .tooManyLists(limit: Self.listsKept) }
        var list = ValueList(kind: kind, description: description, mark: mark)
        for value in values where list.values[value.key] == nil {
            // An entry that stays in the list keeps its mark.
            var entry = before?.values[value.key] ?? ValueList.Value(value: value, mark: mark)
            entry.details.change(to: details)
            list.values.put(entry)
        }
        if let before, before.description == description, before.values == list.values { return nil }
        guard valueCount - (before?.values.count ?? 0) + list.values.count <= Self.valuesKept else {
            throw .tooManyValues(limit: Self.valuesKept)
        }
        try replace(name, by: list)
        return mark.revision
    }

    mutating func addToList(
        _ name: String, _ values: [ListedValue], _ details: ListEntryDetails, _ mark: ChangeMark
    ) throws(RegistryRefusal) -> UInt64? {
        if let kind = BlockKind(list: name) { return try block(kind, values, details, mark) }
        if name == Allowances.list { return try allow(values, details, mark) }
        guard var list = lists[name] else {
            guard let kind = kind(ofList: name) else { throw .unknownList(name: name) }
            return try putList(name, kind, "", values, details, mark)
        }
        var added: [ListedValue] = []
        var hasChanged = false
        for value in values {
            let known = list.values[value.key]
            if known == nil { added.append(value) }
            var entry = known ?? ValueList.Value(value: value, mark: mark)
            entry.details.change(to: details)
            guard entry != known else { continue }
            list.values.put(entry)
            hasChanged = true
        }
        guard hasChanged else { return nil }
        guard valueCount + added.count <= Self.valuesKept else { throw .tooManyValues(limit: Self.valuesKept) }
        list.mark = mark
        try updateValueLists { lists throws(ListError) in try lists.apply(.add(keys: added.flatMap(\.keys), to: name)) }
        lists[name] = list
        return mark.revision
    }

    mutating func removeFromList(
        _ name: String, _ keys: [UInt64], _ mark: ChangeMark
    ) throws(RegistryRefusal) -> UInt64? {
        if name == Allowances.list, allowances == nil { return nil }
        guard var list = lists[name] else { throw .unknownList(name: name) }
        let removed = keys.compactMap { list.values.remove($0)?.value }
        guard !removed.isEmpty else { return nil }
        list.mark = mark
        // Two entries may share a number, which must stay as long as one of them does.
        let unused = removed.flatMap(\.keys).filter { !list.values.hasNumber($0) }
        if let kind = BlockKind(list: name) {
            valueLists.blocks.change(kind, removing: unused)
            lists[name] = list.values.isEmpty ? nil : list
        } else if name == Allowances.list {
            setAllowances(list, updating: removed.flatMap(\.keys))
        } else {
            try updateValueLists { lists throws(ListError) in try lists.apply(.remove(keys: unused, from: name)) }
            lists[name] = list
        }
        return mark.revision
    }

    private mutating func replace(_ name: String, by list: ValueList) throws(RegistryRefusal) {
        if let kind = BlockKind(list: name) { return replaceBlocks(of: kind, by: list) }
        if name == Allowances.list { return setAllowances(list, updating: list.values.values.flatMap(\.value.keys)) }
        try updateValueLists { lists throws(ListError) in
            if lists[name] != nil { try lists.apply(.delete(name: name)) }
            try lists.apply(.create(name: name, kind: list.kind))
            try lists.apply(.add(keys: list.values.values.flatMap(\.value.keys), to: name))
        }
        lists[name] = list
    }

    /// Restores `valueLists` if the change fails halfway.
    private mutating func updateValueLists(
        _ change: (inout ValueLists) throws(ListError) -> Void
    ) throws(RegistryRefusal) {
        let before = valueLists
        do throws(ListError) {
            try change(&valueLists)
        } catch {
            valueLists = before
            throw .unusable(reason: error.description)
        }
    }

    /// Computes `valueLists` from `lists`. Returns false if no series of changes could have made these lists.
    mutating func rebuildValueLists() -> Bool {
        let rates = valueLists.rateHistory
        valueLists = ValueLists()
        valueLists.rateHistory = rates
        for (name, list) in lists {
            do throws(RegistryRefusal) { try replace(name, by: list) } catch { return false }
        }
        return true
    }
}
