import Basics
import LedgerStore
import PeerTransport
import Raft
import Replica

/// Carries relayed reads between the members. They use the channel of snapshots, where no heartbeat and no entry waits
/// behind them.
struct MemberNetwork: RelayNetwork {
    weak var coordinator: Coordinator?

    var peers: [NodeID] {
        guard let coordinator else { return [] }
        return coordinator.replica.overview.current.reachable.filter { $0 != coordinator.node }
    }

    func reasonToRefuse(_ peer: NodeID) -> String? {
        guard let coordinator else { return "it is stopping" }
        guard coordinator.replica.overview.current.membership.contains(peer) else { return "node \(peer) is no member" }
        do {
            try coordinator.checkReads()
            try coordinator.checkTables()
            return nil
        } catch {
            return "\(error)"
        }
    }

    func send(_ message: [UInt8], to peer: NodeID, onFailure: @escaping @Sendable () -> Void) {
        guard let coordinator else { return onFailure() }
        coordinator.replica.send(PeerFrame.encode(application: message), to: peer, over: .snapshot) { isSent in
            if !isSent { onFailure() }
        }
    }
}
