import API
import Basics
import Coordinator
import Detection
import Ledger
import Security

/// A customer's id may be an entry of a list of texts too, as when ids are e-mail addresses. Such an entry has another key
/// than the customer's payments, and exports and erasures must find it.
extension ListService {
    /// The lists that have the customer, the reserved ones included.
    func lists(ofUser id: String) async throws(BackendError) -> [ListSummary] {
        let (registry, changes) = try await coordinator.registry.current()
        let asPayee = try await payeeKeys(ofUser: id, registry)
        let keys = possibleKeys(of: id, .user) + textKeys(ofUser: id, registry) + asPayee
        var summaries: [ListSummary] = []
        for name in registry.listNames.sorted() + [BlockKind.user.list, BlockKind.merchant.list, Allowances.list] {
            guard let list = registry.list(name), let value = keys.compactMap({ list[$0] }).first else { continue }
            var summary = ListSummary(name, list, changes)
            summary.entry = try entry(value)
            summaries.append(summary)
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
        return try await coordinator.labels.hasReceivedTransfers(id) ? [key] : []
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
