public import Raft
public import Security

/// Why the ledger can't apply a proposal or an entry. Nothing of the call that threw it remains in the state.
public enum LedgerError: Error, Equatable, Sendable, CustomStringConvertible {
    /// A group holds a body that cannot be opened: its node has another key, or the record was changed on its way.
    case sealedBody(group: Int, id: TransactionID, cause: SecurityError)
    /// A body was decrypted, but holds no transaction, or that of another record.
    case malformedBody(group: Int, id: TransactionID, reason: String)
    /// An entry does not directly follow the last one that was applied.
    case outOfOrder(index: LogIndex, applied: LogIndex)
    /// An entry holds an id that an earlier entry has brought. Only a faulty leader makes such an entry.
    case repeatedID(index: LogIndex, id: TransactionID)
    /// An entry holds a range of a stream that does not fit the stream's offsets. Only a faulty leader makes such an
    /// entry.
    case streamOutOfOrder(index: LogIndex, partition: StreamPartition, StreamRefusal)
    /// An entry's time is less than that of the entry before.
    case timeWentBack(index: LogIndex)
    /// An entry holds a change that can't be made here, though the leader made it.
    case impossibleChange(index: LogIndex)
    /// An entry changes the sealing key, and this node lacks the new one or an old one.
    case sealingKey(index: LogIndex, cause: SecurityError)
    /// An entry needs the computations of an unsupported version, or converts the cluster.
    case needsConversion(index: LogIndex)

    public var description: String {
        switch self {
        case .sealedBody(let group, let id, let cause): "group \(group), \(id): \(cause)"
        case .malformedBody(let group, let id, let reason): "group \(group), \(id): \(reason)"
        case .outOfOrder(let index, let applied): "entry \(index) cannot follow entry \(applied)"
        case .repeatedID(let index, let id): "entry \(index) brings \(id) a second time"
        case .streamOutOfOrder(let index, let partition, let refusal):
            "entry \(index) holds a batch of \(partition) that does not fit: \(refusal)"
        case .needsConversion(let index): "entry \(index) can't be applied without a conversion"
        case .timeWentBack(let index): "entry \(index) is older than the entry before it"
        case .sealingKey(let index, let cause): "entry \(index) changes the sealing key: \(cause)"
        case .impossibleChange(let index): "entry \(index) holds a change that can't be made"
        }
    }
}
