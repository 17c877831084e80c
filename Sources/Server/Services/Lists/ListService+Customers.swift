import API
import Basics
import Coordinator
import Detection
import Ledger
import LedgerStore
import Security

/// A customer's id may be an entry of a list of texts too, as when ids are e-mail addresses. Such an entry has another key
/// than the customer's payments, and exports and erasures must find it.
extension ListService {
    /// A summary for each entry with one of these keys, also in the reserved lists.
    func lists(withEntries keys: [UInt64]) async throws(BackendError) -> [ListSummary] {
        let (registry, changes) = try await coordinator.registry.current()
        var summaries: [ListSummary] = []
        for name in registry.allListNames.sorted() {
            guard let list = registry.list(name) else { continue }
            for value in list.entries(of: keys) {
                var summary = ListSummary(name, list, changes)
                summary.entry = try entry(value)
                summaries.append(summary)
            }
        }
        return summaries
    }

    /// What an erasure needs besides the keys of the customer's payments. That of a payee comes first.
    func furtherKeys(ofUser id: String) async throws(BackendError) -> [UInt64] {
        let registry = try await coordinator.registry.current().registry
        return try await payeeKeys(ofUser: id, registry) + textKeys(ofUser: id, registry)
    }

    /// A customer who receives transfers may be in lists as a payee, and in their history. For any other customer, a
    /// merchant with the same id is somebody else.
    private func payeeKeys(ofUser id: String, _ registry: DetectionRegistry) async throws(BackendError) -> [UInt64] {
        let key = blindIndex.merchant(id: id.inNormalForm)
        if registry.list(BlockKind.merchant.list)?[key] != nil { return [key] }
        if try await coordinator.labels.hasReceivedTransfers(id) { return [key] }
        // The sender of an incoming transfer is its merchant too.
        return try await names(ofPayee: id).isEmpty ? [] : [key]
    }

    /// The names in the newest transfers of others that have the customer as their merchant.
    func names(ofPayee id: String) async throws(BackendError) -> Set<String> {
        var query = TransactionQuery(TransactionFilter())
        query.filter.merchantID = id
        query.limit = LedgerStore.pageLimits.upperBound
        let payments = try await coordinator.payments.transactions(query).records.map(\.transaction)
        return Set(payments.filter { $0.channel == PaymentChannel.transfer.name }.map(\.merchant))
    }

    private func textKeys(ofUser id: String, _ registry: DetectionRegistry) -> [UInt64] {
        // The entry 7995 is more likely a code than the customer 7995, unless the rules say otherwise.
        var kinds: Set<ListKind> = id.allSatisfy(\.isNumber) ? [] : [.id, .text, .email]
        for (name, kind) in registry.program.lists where registry.program.looksUpCustomer(in: name) {
            kinds.insert(kind)
        }
        let text = id.inNormalForm
        let keys = kinds.flatMap { kind in
            ([text] + kind.spellings(of: text)).compactMap { kind.entry($0, blindIndex.field)?.key }
        }
        return Set(keys).sorted()
    }
}
