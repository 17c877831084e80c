import Basics
import Detection
package import Ledger
package import Security

/// Version 0.1 stored the entries of lists as they were typed, and payments now come in their normal form. So entries before
/// that of the conversion add each such value in its normal form too.
package enum ListRespelling {
    private static let valuesInOneEntry = 10_000

    /// Nil if no list lacks a value, or the lists have no room for it.
    package static func nextChange(in registry: DetectionRegistry, sealer: Sealer) throws -> RegistryChange? {
        for name in registry.listNames {
            guard let list = registry.list(name), [.user, .merchant, .device].contains(list.kind) else { continue }
            let values = try missingValues(in: list, sealer).prefix(valuesInOneEntry)
            let change = RegistryChange.addToList(name: name, values: Array(values))
            var trial = registry
            if trial.apply(change, author: "", timeMicroseconds: 0).effect == .changed { return change }
        }
        return nil
    }

    private static func missingValues(in list: DetectionRegistry.ValueList, _ sealer: Sealer) throws -> [ListedValue] {
        var missing: [ListedValue] = []
        var added: Set<UInt64> = []
        // An erased customer's entry has no text.
        for stored in list.page(offset: 0, limit: list.count).map(\.value) where !stored.sealed.isEmpty {
            let bytes = try sealer.open(stored.sealed, associatedData: stored.key.encoded)
            let text = String(decoding: bytes, as: UTF8.self).inNormalForm
            let keys = ListedValue.keys(of: text, list.kind, sealer.blindIndex)
            guard !text.isEmpty, list[keys[0]] == nil, added.insert(keys[0]).inserted else { continue }
            let sealed = sealer.seal(Array(text.utf8), associatedData: keys[0].encoded)
            missing.append(ListedValue(key: keys[0], keys: keys, sealed: sealed))
        }
        return missing
    }
}
