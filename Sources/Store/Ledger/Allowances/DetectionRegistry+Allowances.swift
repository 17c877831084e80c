package import Detection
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

    /// - Parameter keys: the numbers that may have been added or removed.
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

    package mutating func endAllowances(after label: LabelEvent, on id: TransactionID, ofUser userKey: UInt64) {
        guard let list = allowances, let selector = AllowanceSelector(label, on: id, ofUser: userKey) else { return }
        endAllowances(ofUsers: list.keys(matching: selector))
    }

    /// Ends these users' allowances at once: the entries lose their numbers, and get the end zero. The leader removes
    /// them later, with a change that the history keeps.
    mutating func endAllowances(ofUsers userKeys: [UInt64]) {
        guard var list = allowances else { return }
        let entries = list.entries(of: userKeys)
        guard !entries.isEmpty else { return }
        for entry in entries {
            // An entry needs one number, and no rule looks for its own key.
            let empty = ListedValue(key: entry.value.key, keys: [entry.value.key], sealed: entry.value.sealed)
            let details = ListEntryDetails(reason: entry.details.reason, until: 0)
            list.values.put(ValueList.Value(value: empty, mark: entry.mark, details: details))
        }
        setAllowances(list, updating: entries.flatMap { $0.value.keys + [$0.value.key] })
        markContentChanged()
    }
}

extension Approvals {
    /// A label that would end an allowance also drops a pending request for it.
    mutating func dropAllowances(after label: LabelEvent, on id: TransactionID, ofUser userKey: UInt64, at time: Int64)
    {
        guard !pending.isEmpty, let selector = AllowanceSelector(label, on: id, ofUser: userKey) else { return }
        close(
            as: .dropped, note: "it names a customer whose payment has got another label", at: time,
            where: selector.isAskedFor)
    }

    /// The pending requests for an allowance of this customer.
    package func requests(allowingCustomerOf payment: PaymentEvent, userKey: UInt64) -> [ChangeRequest] {
        pending.filter(AllowanceSelector(customerOf: payment, userKey: userKey).isAskedFor)
    }

    /// The pending requests for an allowance that rests on this payment.
    package func requests(allowingPayment id: TransactionID) -> [ChangeRequest] {
        pending.filter(AllowanceSelector(payment: id).isAskedFor)
    }
}

/// Selects allowances: the entry with this key, and those with one of these numbers.
private struct AllowanceSelector {
    var userKey: UInt64?
    var numbers: [UInt64] = []

    init(customerOf payment: PaymentEvent, userKey: UInt64) {
        self.userKey = userKey
        guard payment.userKey == 0 else { return }
        numbers = [Allowances.customer(of: payment), Allowances.guestWithoutDevice(of: payment)].compactMap(\.self)
    }

    /// Selects the allowances that a label ends. A new fraud of the customer ends an allowance, and so does the
    /// withdrawal of the verdict that it rests on.
    init?(_ label: LabelEvent, on id: TransactionID, ofUser userKey: UInt64) {
        guard label.isNews, label.verdict != .legitimate else { return nil }
        if label.verdict == .fraud {
            self.init(customerOf: label.payment, userKey: userKey)
        } else {
            self.init(payment: id)
        }
    }

    init(payment id: TransactionID) { numbers = [Allowances.key(ofPayment: id.rawValue)] }

    func isAskedFor(by request: ChangeRequest) -> Bool {
        guard case .addToList(Allowances.list, let values, _)? = request.change else { return false }
        return values.contains { $0.key == userKey || numbers.contains(where: $0.keys.contains) }
    }
}

extension DetectionRegistry.ValueList {
    /// Each payment of a guest has another key, so a guest may have several entries.
    package func keys(ofCustomerOf payment: PaymentEvent, userKey: UInt64) -> [UInt64] {
        keys(matching: AllowanceSelector(customerOf: payment, userKey: userKey))
    }

    fileprivate func keys(matching selector: AllowanceSelector) -> [UInt64] {
        var found = OrderedSet(selector.userKey.map { [$0] } ?? [])
        for number in selector.numbers { found.append(contentsOf: keys(ofEntriesWith: number)) }
        return Array(found)
    }

    package func keys(ofEntriesWith number: UInt64) -> [UInt64] {
        guard values.hasNumber(number) else { return [] }
        return values.values.filter { $0.value.keys.contains(number) }.map(\.value.key)
    }
}
