public import Ledger
public import Security

extension LedgerState {
    /// As the leader of a cluster of one node whose clock is right.
    public mutating func propose<Kind: Change>(
        _ change: Kind, if precondition: Precondition? = nil, members: [UInt64] = [1], author: String,
        nowMicroseconds: Int64,
        sealer: Sealer = Sealer(key: SealingKey(bytes: [UInt8](repeating: 1, count: 32)))
    ) -> StateUpdate<Kind.Outcome> {
        let leader = LeaderView(sealer: sealer, members: members, if: precondition)
        return try! propose(change, by: leader, author: author, nowMicroseconds: nowMicroseconds)
    }
}
