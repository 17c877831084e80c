public import Basics
package import Events

/// Named lists for rules, such as trusted users, watched merchants or sanctioned countries.
///
/// An entry is a number: the keyed hash of a user, merchant, device or text, or the packed letters of a
/// country or currency. Equal changes in equal order give equal lists on every node, and equal lists have equal bytes.
/// An entry takes about 16 bytes, and all lists at most 8 MB.
public struct ValueLists: Sendable, Equatable {
    public static let maximumLists = 64
    public static let maximumEntriesPerList = 100_000
    /// The limit for all lists together.
    public static let maximumEntries = 400_000

    public struct List: Sendable, Equatable {
        /// 1 to 64 of a-z, 0-9 and _, beginning with a letter.
        public let name: String
        public let kind: ListKind
        public private(set) var keys: ListKeys = []
        /// The id of the list in compiled rules.
        package let identifier: UInt64
        /// The lengths of its prefixes, in ascending order.
        private(set) var lengths: [Int] = []
        private var countsByLength: [Int: Int] = [:]

        package init(name: String, kind: ListKind, keys: [UInt64] = []) {
            self.name = name
            self.kind = kind
            identifier = RuleNames.fingerprint(name.utf8)
            insert(keys)
        }

        fileprivate mutating func insert(_ added: [UInt64]) {
            countLengths(of: added.filter { keys.insert($0) }, by: 1)
        }

        /// Returns those that were there.
        @discardableResult
        fileprivate mutating func remove(_ unwanted: [UInt64]) -> [UInt64] {
            let removed = unwanted.filter { keys.remove($0) }
            countLengths(of: removed, by: -1)
            return removed
        }

        private mutating func countLengths(of keys: [UInt64], by step: Int) {
            guard kind.holdsPrefixes else { return }
            for key in keys { countsByLength[min(Int(key & 0xFF), 128), default: 0] += step }
            lengths = countsByLength.filter { $0.value > 0 }.keys.sorted()
        }

        public static func == (one: List, other: List) -> Bool {
            (one.name, one.kind, one.keys) == (other.name, other.kind, other.keys)
        }
    }

    /// Sorted by name.
    public package(set) var lists: [List] = []
    /// The number of entries in all lists.
    public package(set) var entryCount = 0
    /// Not among the lists, nor in their bytes: the registry derives them from its own.
    package var blocks = Blocks()
    package var allowances = Allowances()
    /// These also come from the registry. They reach rules and counters together with the lists.
    package var rateHistory = RateHistory.builtIn
    /// True for the lists of a counter. Rules convert at the present rates.
    var convertsAtTimeOfEvent = false

    package var rates: ExchangeRates { rateHistory.current }

    func rates(for event: borrowing PaymentEvent) -> ExchangeRates {
        convertsAtTimeOfEvent ? rateHistory.rates(at: event.occurredAtMicroseconds) : rates
    }

    public init() {}

    public subscript(name: String) -> List? { lists.first { $0.name == name } }

    /// Whether the list with this identifier has this kind and contains `key`. False if the list does not exist.
    package func contains(_ key: UInt64, in identifier: UInt64, _ kind: ListKind) -> Bool {
        // There are few lists, so this is faster than a dictionary.
        for position in lists.indices where lists[position].identifier == identifier {
            return lists[position].kind == kind && lists[position].keys.contains(key)
        }
        return false
    }
}

/// Why a change of the lists is refused.
public enum ListError: Error, Equatable, Sendable, CustomStringConvertible {
    case invalidName(String)
    case exists(String)
    case unknown(String)
    case tooManyLists
    case tooManyEntries(list: String)
    case tooManyEntriesInAll

    public var description: String {
        switch self {
        case .invalidName(let name):
            "the list name \"\(RuleNames.excerpt(name))\" must be 1 to 64 of a-z, 0-9 and _, beginning with a letter"
        case .exists(let name): "a list named \(name) exists already"
        case .unknown(let name): "there is no list named \(RuleNames.excerpt(name))"
        case .tooManyLists: "there may be at most \(ValueLists.maximumLists) lists"
        case .tooManyEntries(let list):
            "the list \(list) would hold more than \(ValueLists.maximumEntriesPerList) entries"
        case .tooManyEntriesInAll: "all lists together would hold more than \(ValueLists.maximumEntries) entries"
        }
    }
}

/// One change of the lists, as the replicated log carries it.
public enum ListChange: Sendable, Equatable {
    case create(name: String, kind: ListKind)
    case delete(name: String)
    /// Ignores keys that are already in the list.
    case add(keys: [UInt64], to: String)
    /// Ignores keys that are not in the list.
    case remove(keys: [UInt64], from: String)
}

extension ValueLists {
    /// Reverts one change.
    public struct Undo: Sendable {
        enum Step: Sendable {
            case delete(name: String)
            case insert(List)
            case remove(keys: [UInt64], name: String)
            case add(keys: [UInt64], name: String)
        }

        let step: Step
    }

    /// Makes the change, or throws and changes nothing.
    @discardableResult
    public mutating func apply(_ change: ListChange) throws(ListError) -> Undo {
        switch change {
        case .create(let name, let kind): try create(name, kind)
        case .delete(let name): try delete(name)
        case .add(let keys, let name): try add(keys, to: name)
        case .remove(let keys, let name): try remove(keys, from: name)
        }
    }

    /// Reverts the latest change that was not reverted yet.
    public mutating func undo(_ undo: Undo) {
        switch undo.step {
        case .delete(let name):
            lists.removeAll { $0.name == name }
        case .insert(let list):
            lists.insert(list, at: place(of: list.name))
            entryCount += list.keys.count
        case .remove(let keys, let name):
            guard let position = position(of: name) else { preconditionFailure("an undo out of order") }
            lists[position].remove(keys)
            entryCount -= keys.count
        case .add(let keys, let name):
            guard let position = position(of: name) else { preconditionFailure("an undo out of order") }
            lists[position].insert(keys)
            entryCount += keys.count
        }
    }

    private mutating func create(_ name: String, _ kind: ListKind) throws(ListError) -> Undo {
        guard RuleNames.isValid(name) else { throw .invalidName(name) }
        let list = List(name: name, kind: kind)
        // Rules could not distinguish two names with the same fingerprint.
        guard !lists.contains(where: { $0.identifier == list.identifier }) else { throw .exists(name) }
        guard lists.count < Self.maximumLists else { throw .tooManyLists }
        lists.insert(list, at: place(of: name))
        return Undo(step: .delete(name: name))
    }

    private mutating func delete(_ name: String) throws(ListError) -> Undo {
        guard let position = position(of: name) else { throw .unknown(name) }
        let list = lists.remove(at: position)
        entryCount -= list.keys.count
        return Undo(step: .insert(list))
    }

    private mutating func add(_ keys: [UInt64], to name: String) throws(ListError) -> Undo {
        guard let position = position(of: name) else { throw .unknown(name) }
        var fresh: [UInt64] = []
        var seen: Set<UInt64> = []
        for key in keys where !lists[position].keys.contains(key) && seen.insert(key).inserted { fresh.append(key) }
        // A merchant has two numbers, for its id and its name.
        let numbersPerValue = lists[position].kind == .merchant ? 2 : 1
        guard lists[position].keys.count + fresh.count <= numbersPerValue * Self.maximumEntriesPerList else {
            throw .tooManyEntries(list: name)
        }
        guard entryCount + fresh.count <= Self.maximumEntries else { throw .tooManyEntriesInAll }
        lists[position].insert(fresh)
        entryCount += fresh.count
        return Undo(step: .remove(keys: fresh, name: name))
    }

    private mutating func remove(_ keys: [UInt64], from name: String) throws(ListError) -> Undo {
        guard let position = position(of: name) else { throw .unknown(name) }
        let removed = lists[position].remove(keys)
        entryCount -= removed.count
        return Undo(step: .add(keys: removed, name: name))
    }

    private func position(of name: String) -> Int? { lists.firstIndex { $0.name == name } }

    private func place(of name: String) -> Int { lists.firstIndex { $0.name > name } ?? lists.count }
}

extension ValueLists {
    /// Equal lists give equal bytes.
    public func encode(into writer: inout ByteWriter) {
        writer.write(UInt8(lists.count))
        for list in lists {
            writer.writeString(list.name)
            writer.write(list.kind.rawValue)
            writer.write(UInt32(list.keys.count))
            for key in list.keys { writer.write(key) }
        }
    }

    /// Decodes the result of `encode`. Lists that `apply` cannot create are malformed.
    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        let count = Int(try reader.read(UInt8.self))
        guard count <= Self.maximumLists else {
            throw MalformedBytes(offset: reader.offset, reason: "\(count) lists, at most \(Self.maximumLists)")
        }
        for _ in 0..<count {
            let start = reader.offset
            let list = try Self.list(from: &reader)
            guard lists.last.map({ $0.name < list.name }) ?? true else {
                throw MalformedBytes(offset: start, reason: "lists out of order")
            }
            guard !lists.contains(where: { $0.identifier == list.identifier }) else {
                throw MalformedBytes(offset: start, reason: "two lists of one fingerprint")
            }
            entryCount += list.keys.count
            lists.append(list)
        }
        guard entryCount <= Self.maximumEntries else {
            throw MalformedBytes(offset: reader.offset, reason: "\(entryCount) entries, at most \(Self.maximumEntries)")
        }
    }

    private static func list(from reader: inout ByteReader) throws(MalformedBytes) -> List {
        let start = reader.offset
        let name = try reader.readString()
        guard RuleNames.isValid(name) else { throw MalformedBytes(offset: start, reason: "not the name of a list") }
        guard let kind = ListKind(rawValue: try reader.read(UInt8.self)) else {
            throw MalformedBytes(offset: reader.offset - 1, reason: "not a kind of list")
        }
        let count = try reader.readCount(elementsOfAtLeast: 8)
        let limit = (kind == .merchant ? 2 : 1) * maximumEntriesPerList
        guard count <= limit else {
            throw MalformedBytes(offset: start, reason: "\(count) entries, at most \(limit)")
        }
        var keys: [UInt64] = []
        for _ in 0..<count {
            let key = try reader.read(UInt64.self)
            guard keys.last.map({ $0 < key }) ?? true else {
                throw MalformedBytes(offset: reader.offset - 8, reason: "entries out of order")
            }
            keys.append(key)
        }
        return List(name: name, kind: kind, keys: keys)
    }
}
