public import Detection
import OrderedCollections

/// Blocks are the entries of lists with reserved names, so that ends, erasure, resealing, four eyes and the history cover
/// them. Such a list exists while it has entries.
extension DetectionRegistry {
    /// The most own fields that can have blocks at the same time. Each costs every payment a look-up.
    public static let blockedFieldsKept = 16
    static let blockListsKept = BlockKind.builtIn.count + blockedFieldsKept

    public var blockedKinds: [BlockKind] { lists.keys.compactMap { BlockKind(list: $0) } }
    /// Whether an own field has a block. Events then need the texts of their fields, even if the rules read none.
    public var blocksFields: Bool { valueLists.blocks.fieldCount > 0 }
    /// Whether a list or a block may match a merchant by its name.
    var readsMerchantNames: Bool {
        lists[BlockKind.merchant.list] != nil || valueLists.lists.contains { $0.kind == .merchant }
    }

    /// A block replaces only one that ends earlier.
    mutating func block(
        _ kind: BlockKind, _ values: [ListedValue], _ details: ListEntryDetails, _ mark: ChangeMark
    ) throws(RegistryRefusal) -> UInt64? {
        if case .field = kind, lists[kind.list] == nil, valueLists.blocks.fieldCount >= Self.blockedFieldsKept {
            throw .tooManyBlockedFields(limit: Self.blockedFieldsKept)
        }
        var list = lists[kind.list] ?? ValueList(kind: kind.listKind, description: "", mark: mark)
        let others = valueCount - list.count
        var hasChanged = false
        for value in values {
            if let known = list[value.key], (known.details.until ?? .max) >= (details.until ?? .max) { continue }
            list.values.put(ValueList.Value(value: value, mark: mark, details: details))
            hasChanged = true
        }
        guard hasChanged else { return nil }
        guard others + list.count <= Self.valuesKept else { throw .tooManyValues(limit: Self.valuesKept) }
        list.mark = mark
        lists[kind.list] = list
        valueLists.blocks.change(kind, adding: values.flatMap(\.keys))
        return mark.revision
    }

    mutating func replaceBlocks(of kind: BlockKind, by list: ValueList) {
        lists[kind.list] = list.values.isEmpty ? nil : list
        valueLists.blocks.removeAll(of: kind)
        valueLists.blocks.change(kind, adding: list.values.values.flatMap(\.value.keys))
    }
}
