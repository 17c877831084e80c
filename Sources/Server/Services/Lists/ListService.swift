public import API
import Basics
public import Coordinator
public import Detection
import Ledger
import Raft
import Security

/// The lists that rules look values up in.
public struct ListService: LedgerService {
    /// These bound the log entry of a request, whose ranges may stand for many prefixes.
    private static let valuesPerRequest = DetectionRegistry.valuesKept
    private static let sealedBytesPerRequest = 12 << 20

    let coordinator: Coordinator

    /// Sorted by name.
    ///
    /// - Parameters:
    ///   - value: only lists that have it, each with its entry.
    ///   - kind: only lists of this kind.
    public func lists(
        containing value: String? = nil, kind: ListKind? = nil, consistency: ReadConsistency = .linearizable
    ) async throws(BackendError) -> [ListSummary] {
        let (registry, changes) = try await coordinator.registry.current(consistency)
        var lists: [ListSummary] = []
        for name in registry.listNames.sorted() {
            guard let list = registry.list(name), kind == nil || list.kind == kind else { continue }
            var summary = ListSummary(name, list, changes)
            if let value {
                guard let key = possibleKeys(of: value, list.kind).first(where: { list[$0] != nil }) else { continue }
                summary.entry = try list[key].map(entry)
            }
            lists.append(summary)
        }
        return lists
    }

    /// - Parameter limit: 1...1000.
    public func list(
        _ name: String, offset: Int, limit: Int, consistency: ReadConsistency = .linearizable
    ) async throws(BackendError) -> ListPage {
        let (registry, changes) = try await coordinator.registry.current(consistency)
        guard !DetectionRegistry.isReserved(list: name), let list = registry.list(name) else {
            throw .notFound(what: "list \"\(name)\"")
        }
        let entries = try list.page(offset: offset, limit: limit).map(entry)
        let next = offset + entries.count
        return ListPage(
            list: ListSummary(name, list, changes), entries: entries, nextOffset: next < list.count ? next : nil)
    }

    func entry(_ entry: DetectionRegistry.ValueList.Value) throws(BackendError) -> ListPage.Entry {
        var reason: String?
        if let text = entry.details.reason { reason = try open(text.sealed, text.key) }
        return ListPage.Entry(
            value: try open(entry.value.sealed, entry.value.key), addedAt: RFC3339.text(entry.mark.timeMicroseconds),
            addedBy: entry.mark.author, reason: reason, until: entry.details.until.map(RFC3339.text))
    }

    func storedList(_ name: String) async throws(BackendError) -> DetectionRegistry.ValueList {
        guard !DetectionRegistry.isReserved(list: name),
            let list = try await coordinator.registry.current().registry.list(name)
        else {
            throw .notFound(what: "list \"\(name)\"")
        }
        return list
    }

    /// The entries as the log stores them: in the form of payments, as keys with the sealed text. Throws for those that
    /// no payment can match.
    func values(_ entries: [String], _ kind: ListKind) throws(BackendError) -> [ListedValue] {
        var values: [ListedValue] = []
        var faults: [InvalidField] = []
        values.reserveCapacity(entries.count)
        for entry in entries {
            do throws(InvalidField) {
                let form = try self.form(of: entry, kind)
                if kind == .prefix, CardData.starred(form) != form {
                    throw InvalidField(field: "entries", reason: "has a whole card number; give its first six digits")
                }
                guard !kind.holdsTexts else {
                    values += try texts(of: form, kind).map { value($0, kind) }
                    guard values.count > Self.valuesPerRequest else { continue }
                    let reason = "they stand for more than the \(Self.valuesPerRequest) values that all lists may have"
                    faults.append(InvalidField(field: "entries", reason: reason))
                    break
                }
                values.append(value(form, kind))
            } catch {
                faults.append(error)
                if faults.count == 32 { break }
            }
        }
        if values.reduce(0, { $0 + $1.sealed.count }) > Self.sealedBytesPerRequest {
            let reason = "must have at most \(Self.sealedBytesPerRequest >> 20) MiB when encrypted; add them in parts"
            faults.append(InvalidField(field: "entries", reason: reason))
        }
        guard faults.isEmpty else { throw .invalid(faults) }
        return values
    }

    private func value(_ text: String, _ kind: ListKind) -> ListedValue {
        let text = kind == .id || kind == .text ? CardData.masked(text, blindIndex.field) : text
        var keys = keys(text, kind)
        if kind == .email, let mailbox = Mailbox.key(ofOtherSpelling: text, blindIndex.field) { keys.append(mailbox) }
        return ListedValue(key: keys[0], keys: keys, sealed: seal(text, keys[0]))
    }

    /// As the log stores them.
    func details(reason: String?, until: Int64?) -> ListEntryDetails {
        var details = ListEntryDetails(until: until)
        if let reason = reason.map({ CardData.masked($0, blindIndex.field) }) {
            let key = blindIndex.index(reason, in: .content)
            details.reason = SealedText(key: key, sealed: seal(reason, key))
        }
        return details
    }

    /// People read an erased entry as "(erased)", so that text stands for all of them in a request. A list that is saved
    /// and put again then keeps them.
    func separatingErased(
        _ entries: [String], in list: DetectionRegistry.ValueList?
    ) -> (readable: [String], erased: [ListedValue]) {
        guard entries.contains(Transaction.erasedText) else { return (entries, []) }
        let all = list.map { $0.page(offset: 0, limit: $0.count) } ?? []
        return (entries.filter { $0 != Transaction.erasedText }, all.map(\.value).filter(\.sealed.isEmpty))
    }

    /// The same entries in the other spellings that the list has stored. They get the same reason and the same end.
    func otherSpellings(
        of values: [ListedValue], _ entries: [String], in list: DetectionRegistry.ValueList
    ) throws(BackendError) -> [ListedValue] {
        let known = Set(values.map(\.key))
        return try ownKeys(entries, in: list).filter { !known.contains($0) }.compactMap { list[$0]?.value }
    }

    /// The keys under which the list has the entries, which may be stored in another spelling. A missing entry has
    /// a key too, so that preconditions notice it.
    func ownKeys(_ entries: [String], in list: DetectionRegistry.ValueList) throws(BackendError) -> [UInt64] {
        var all: [UInt64] = []
        for entry in entries {
            let possible = possibleKeys(of: entry, list.kind)
            if possible.isEmpty { _ = try values([entry], list.kind) }
            let stored = possible.filter { list[$0] != nil }
            all += stored.isEmpty ? Array(possible.prefix(1)) : stored
        }
        return all
    }

    /// The keys under which a list may have the entry, that of its normal form first. None: no code.
    func possibleKeys(of entry: String, _ kind: ListKind) -> [UInt64] {
        switch kind {
        case .user: blindIndex.keys(of: entry, in: .user)
        case .merchant: blindIndex.merchantKeys(of: entry)
        case .device: blindIndex.keys(of: entry, in: .device)
        case .country, .currency: keys(entry.inNormalForm.uppercased(), kind)
        default: textKeys(of: entry.inNormalForm, kind)
        }
    }

    /// A stored text may be as it was given, and a stored domain in either spelling.
    private func textKeys(of text: String, _ kind: ListKind) -> [UInt64] {
        let spellings = ((try? kind.meanings(of: text)) ?? []).flatMap(kind.spellings) + [text]
        var seen = Set<UInt64>()
        return spellings.flatMap { keys($0, kind) }.filter { seen.insert($0).inserted }
    }

    /// The entry as payments have it.
    private func form(of entry: String, _ kind: ListKind) throws(InvalidField) -> String {
        let text = entry.inNormalForm
        do throws(UnknownCode) {
            switch kind {
            case .country: return try Country.named(text).description
            case .currency: return try CurrencyTag.named(text).description
            default: break
            }
        } catch {
            throw InvalidField(field: "entries", reason: "\(error)")
        }
        var faults: [InvalidField] = []
        Transaction.check(text, kind == .merchant || kind.holdsTexts ? .merchant : .userID, &faults)
        if let fault = faults.first { throw InvalidField(field: "entries", reason: fault.reason) }
        return text
    }

    /// The entries that a list of texts keeps for this one.
    private func texts(of text: String, _ kind: ListKind) throws(InvalidField) -> [String] {
        do throws(UnmatchableEntry) {
            return try kind.entries(for: text, blindIndex.field)
        } catch {
            throw InvalidField(field: "entries", reason: "\"\(RuleNames.excerpt(text))\" \(error.reason)")
        }
    }

    private func keys(_ text: String, _ kind: ListKind) -> [UInt64] { ListedValue.keys(of: text, kind, blindIndex) }
}

extension ListSummary {
    init(_ name: String, _ list: DetectionRegistry.ValueList, _ changes: SettledChanges) {
        self.init(
            name: name, kind: list.kind.name, description: list.description, entries: list.count,
            version: list.mark.revision, changedAt: RFC3339.text(list.mark.timeMicroseconds),
            changedBy: list.mark.author, logIndex: changes.index(of: list.mark.revision)?.rawValue,
            fields: list.kind.fields)
    }
}
