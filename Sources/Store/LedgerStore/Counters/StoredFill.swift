public import Basics
public import Detection
import Ledger
import Raft

/// A row of `counter_fills`: the stored payments that an entry has given to the state. A backtest reads them again.
public enum StoredFill: Sendable, Equatable {
    case counters(FillStep)
    /// The row of a `RecallStep`. A replay has never forgotten those customers, and skips it.
    case profiles(RecallStretch)

    /// Nil if the change needs no row.
    init?(_ change: any Change) {
        if let fill = change as? CounterFill {
            self = .counters(fill.step)
        } else if let step = change as? RecallStep, let userKeys = step.userKeys {
            self = .profiles(RecallStretch(userKeys: userKeys, index: step.index))
        } else {
            return nil
        }
    }
}

/// The payments of a range of customers, as they were at an entry.
public struct RecallStretch: Sendable, Equatable {
    let userKeys: ClosedRange<Int64>
    let index: LogIndex
}

extension StoredFill: ByteCodable {
    /// A `FillStep` begins with a revision of the registry, which is never this.
    private static let profilesMark = UInt64.max

    public func encode(into writer: inout ByteWriter) {
        switch self {
        case .counters(let step): step.encode(into: &writer)
        case .profiles(let stretch):
            writer.put(Self.profilesMark, stretch.userKeys.lowerBound, stretch.userKeys.upperBound)
            writer.write(stretch.index.rawValue)
        }
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        let start = reader
        guard try reader.read(UInt64.self) == Self.profilesMark else {
            reader = start
            self = try .counters(reader.next())
            return
        }
        let first = try reader.read(Int64.self)
        let last = try reader.read(Int64.self)
        guard first <= last else { throw MalformedBytes(offset: reader.offset, reason: "an empty range of customers") }
        self = .profiles(RecallStretch(userKeys: first...last, index: LogIndex(try reader.read())))
    }
}
