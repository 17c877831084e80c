import Detection
import OrderedCollections

/// Allowances are the entries of a list with a reserved name, as blocks are. An entry has its customer's key, so that an
/// erasure finds it. Its text is the id of the payment that was looked at, and its numbers are those of `Allowances`.
extension DetectionRegistry {
    /// The list exists while it has entries.
    public var allowances: ValueList? { lists[Allowances.list] }

    /// A customer's second allowance adds its reasons to the first, and ends no earlier.
    mutating func allow(
        _ values: [ListedValue], _ details: ListEntryDetails, _ mark: ChangeMark
    ) throws(RegistryRefusal) -> UInt64? {
        var list = allowances ?? ValueList(kind: .user, description: "", mark: mark)
        let others = valueCount - list.count
        var touched: [UInt64] = []
        for value in values {
            let earlier = list[value.key]
            let keys = OrderedSet(value.keys + (earlier?.value.keys ?? [])).prefix(ListedValue.maximumKeys)
            var details = details
            details.reason = details.reason ?? earlier?.details.reason
            details.until = max(details.until ?? .max, earlier?.details.until ?? 0)
            let merged = ListedValue(key: value.key, keys: Array(keys), sealed: value.sealed)
            list.values.put(ValueList.Value(value: merged, mark: mark, details: details))
            touched += value.keys + (earlier?.value.keys ?? [])
        }
        guard others + list.count <= Self.valuesKept else { throw .tooManyValues(limit: Self.valuesKept) }
        list.mark = mark
        setAllowances(list, updating: touched)
        return mark.revision
    }

    /// - Parameter keys: the numbers that may have come or gone.
    mutating func setAllowances(_ list: ValueList, updating keys: [UInt64]) {
        lists[Allowances.list] = list.values.isEmpty ? nil : list
        for key in keys {
            if list.values.hasNumber(key) {
                valueLists.allowances.keys.insert(key)
            } else {
                valueLists.allowances.keys.remove(key)
            }
        }
    }

    /// A new fraud of the customer ends an allowance, and so does the loss of the verdict that it rests on.
    mutating func endAllowances(after label: LedgerLabel, of payment: PaymentEvent) {
        guard let list = allowances, label.verdict != .legitimate else { return }
        // A guest's entry has the key of another payment.
        let number =
            label.verdict == .fraud ? Allowances.customer(of: payment) : Allowances.key(ofPayment: label.id.rawValue)
        var keys = label.verdict == .fraud && list[label.userKey] != nil ? [label.userKey] : []
        if keys.isEmpty, let number, valueLists.allowances.keys.contains(number) {
            keys = list.values.values.filter { $0.value.keys.contains(number) }.map(\.value.key)
        }
        if !keys.isEmpty { endAllowances(ofUsers: keys) }
    }

    /// Has the leader remove them before the next payment, with a change that backtests see too.
    mutating func endAllowances(ofUsers userKeys: [UInt64]) {
        for var entry in allowances?.entries(of: userKeys) ?? [] {
            entry.details.until = 0
            lists[Allowances.list]?.values.put(entry)
        }
        noteFirstEnd()
    }
}

extension DetectionRegistry.ValueList {
    package func key(ofEntryWith number: UInt64) -> UInt64? {
        values.values.first { $0.value.keys.contains(number) }?.value.key
    }
}
