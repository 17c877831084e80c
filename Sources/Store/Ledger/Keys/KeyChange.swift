public import Basics
public import Security

/// A step in the rotation to a new sealing key.
///
/// The tables are too large to reseal in one entry, so a rotation has several steps:
///
/// 1. `activate` reseals the control state. The leader proposes it only when every member has reported the key.
/// 2. Each `reseal` covers a range of rows, and must begin where the previous one ended.
/// 3. `finishResealing` makes a purge due, which removes the files that still have an earlier key: see `Purges`.
public enum KeyChange: Sendable, Equatable {
    /// From the next entry on this key seals, and the replicated state has no other. The leader completes `earlierKeys`.
    case activate(KeyID, indexKey: KeyID, earlierKeys: [KeyID])
    case reseal(ResealStep)
    /// - Parameter index: an entry after the last step.
    case finishResealing(KeyID, index: UInt64)
}

public enum KeyOutcome: UInt8, ChangeOutcome {
    case changed, unchanged
    /// The step was prepared for another key or position.
    case stale
    /// A member has not reported the key.
    case keyMissing = 5

    public var effect: ChangeEffect {
        switch self {
        case .changed: .changed
        case .unchanged: .unchanged
        case .stale, .keyMissing: .refused
        }
    }
}

extension KeyChange: Change {
    /// Key changes share their tag with `PrivacyChange`.
    public static let kind = ChangeKind("new keys", tag: 14, plain: 22, reply: 23)

    public var rowCount: Int { if case .reseal(let step) = self { Int(step.rows) } else { 0 } }

    public func resealed(by resealer: Resealer) -> Self { self }

    public mutating func prepare(for state: ControlState, by leader: LeaderView) -> KeyOutcome? {
        let rotation = state.rotation
        let reports = leader.members.map(state.purges.report(of:))
        switch self {
        case .activate(let key, let indexKey, let given):
            if rotation == nil, key == leader.sealer.keyID { return .unchanged }
            if let rotation, rotation.key == key {
                // Only records that the resealing has missed are a reason to begin again.
                guard let end = rotation.end, reports.allSatisfy({ $0.purge >= end.purge }),
                    reports.contains(where: { $0.foundKeys.contains { $0 != key } })
                else { return .unchanged }
            }
            // A key that the leader does not have was removed when nothing needed it.
            let loaded = leader.sealer.ring.keyIDs
            let earlier = (state.neededKeys(of: leader.members) ?? given).filter { $0 != key && loaded.contains($0) }
            self = .activate(key, indexKey: indexKey, earlierKeys: earlier)
            return loaded.contains(key) && reports.allSatisfy { $0.keys.contains(key) } ? nil : .keyMissing
        case .reseal(let step):
            guard let rotation, rotation.end == nil else { return .stale }
            let isNextStep =
                rotation.key == step.key && rotation.earlierKeys == step.earlierKeys && rotation.next == step.first
            return isNextStep ? nil : .stale
        case .finishResealing(let key, _):
            return rotation?.key == key && rotation?.next == nil && rotation?.end == nil ? nil : .stale
        }
    }

    /// Changes only the control state. `LedgerStore` reseals the tables.
    public func apply(to state: inout ControlState, _ entry: ChangeEntry) throws(SecurityError) -> KeyOutcome {
        let time = entry.timeMicroseconds
        let version = state.clusterVersion
        switch self {
        case .activate(let key, let indexKey, let earlierKeys):
            let resealer = try Resealer(entry.sealer, to: key, from: earlierKeys)
            state.registry.replaceTexts(resealer.text)
            state.deliveries.reseal(resealer)
            state.approvals.reseal(resealer)
            state.privacy.reseal(resealer)
            state.rotation = KeyRotation(
                indexKey: indexKey, key: key, earlierKeys: earlierKeys, startMicroseconds: time)
        case .reseal(let step):
            state.rotation?.next = step.next(in: version)
            state.rotation?.rows += UInt64(step.rows)
        case .finishResealing(_, let index):
            state.purges.due += 1
            state.rotation?.end = KeyRotation.End(index: index, purge: state.purges.due, timeMicroseconds: time)
        }
        return .changed
    }

    private enum Tag: UInt8, ByteCodable {
        case activate = 1
        case reseal, finishResealing
    }

    public func encode(into writer: inout ByteWriter) {
        switch self {
        case .activate(let key, let indexKey, let earlierKeys): writer.put(Tag.activate, key, indexKey, earlierKeys)
        case .reseal(let step): writer.put(Tag.reseal, step.key, step.earlierKeys, step.first, step.last, step.rows)
        case .finishResealing(let key, let index): writer.put(Tag.finishResealing, key, index)
        }
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        switch try Tag(from: &reader) {
        case .activate: self = try .activate(reader.next(), indexKey: reader.next(), earlierKeys: reader.next())
        case .reseal:
            self = try .reseal(
                ResealStep(
                    key: reader.next(), earlierKeys: reader.next(), first: reader.next(), last: reader.next(),
                    rows: reader.next()))
        case .finishResealing: self = try .finishResealing(reader.next(), index: reader.next())
        }
    }
}

/// Reseals a range of rows. Every node computes the same bytes, so the entry does not carry them.
public struct ResealStep: Sendable, Equatable {
    /// The tables with sealed values, in the order of resealing.
    public enum Table: UInt8, Sendable, CaseIterable, ByteCodable {
        case payments, reviews, deadLetters, changes, amendments, reasons
    }

    public struct Position: Sendable, Equatable {
        public let table: Table
        /// The row's primary key as one number.
        public let row: UInt128
    }

    public let key: KeyID
    public let earlierKeys: [KeyID]
    public let first: Position
    /// The last row, in the same table.
    public let last: UInt128
    /// The number of rows in the range that have an earlier key.
    public let rows: UInt32

    public init(key: KeyID, earlierKeys: [KeyID], first: Position, last: UInt128, rows: UInt32) {
        self.key = key
        self.earlierKeys = earlierKeys
        self.first = first
        self.last = last
        self.rows = rows
    }

    /// Where the following step begins; nil after the last table.
    func next(in version: ClusterVersion) -> Position? {
        guard last == .max else { return Position(table: first.table, row: last + 1) }
        if first.table == .changes, !version.hasAmendments { return nil }
        if first.table == .amendments, !version.encryptsAllValues { return nil }
        return Table(rawValue: first.table.rawValue + 1).map { Position(table: $0, row: 0) }
    }
}

extension ResealStep.Position: ByteCodable {
    public static let minimumByteCount = 17

    public func encode(into writer: inout ByteWriter) { writer.put(table, row) }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        self.init(table: try ResealStep.Table(from: &reader), row: try reader.read())
    }
}
