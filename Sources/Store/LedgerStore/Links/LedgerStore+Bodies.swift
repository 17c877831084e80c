package import Ledger
package import Raft

extension LedgerStore {
    /// Spares the applier the decryption of a committed entry's payments.
    package func offer(_ bodies: OpenedBodies, at index: LogIndex) { links.handover.offer(bodies, at: index) }
}
