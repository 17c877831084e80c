import API
import Coordinator
import Gateway
import Ledger
import Security
import Services
import Synchronization

/// Keeps revocations as a node does. Four eyes are off, and there are no requests.
final class MemoryAccess: AccessBackend {
    private let state = Mutex(Revocations())

    func isRevoked(_ principal: Principal) -> Bool { state.withLock { $0.covers(principal) } }

    func revocations(consistency: ReadConsistency) -> Revocations { state.withLock { $0 } }

    func changeAccess(_ change: AccessChange, author: Author) throws(BackendError) -> AccessReceipt {
        let outcome: AccessOutcome
        switch change {
        case .revoke(let revocation): outcome = state.withLock { $0.add(revocation) }
        case .lift(let target): outcome = state.withLock { $0.lift(target) }
        case .close(let id, _, _, _): throw .notFound(what: "request \(id)")
        case .requireApprovals, .request, .expire: outcome = .unchanged
        }
        return AccessReceipt(changed: outcome == .changed, logIndex: 90)
    }

    func approvals(in state: ChangeRequest.State?, limit: Int, consistency: ReadConsistency) -> ApprovalCollection {
        ApprovalCollection(required: false, requests: [])
    }

    func approval(_ id: UInt64, consistency: ReadConsistency) throws(BackendError) -> ApprovalRequest {
        throw .notFound(what: "request \(id)")
    }
}
