package import Basics
import Dispatch
package import Ledger
import LedgerStore
package import Raft
package import Security
import Synchronization

/// Computes digests of the state at verification entries on a background thread, and keeps the newest ones.
///
/// If several verifications arrive while a digest is being computed, only the last of them is computed next. A node
/// that restarts applies many verifications for which nobody waits, and each would hold a copy of the state.
package final class StateDigests: Sendable {
    /// The number of digests that are kept, so that one can still be fetched after later verifications.
    private static let kept = 16

    private struct Content {
        var digests: [LogIndex: (digest: SHA256Digest, audit: AuditChain)] = [:]
        /// The verification that is computed next. It holds a whole state in memory, as the running one does.
        var next: (state: LedgerState, index: LogIndex)?
        var isRunning = false
    }

    private let content = Mutex(Content())
    private let queue = DispatchQueue(label: "redoubt.state-digest", qos: .utility)
    private let pace: Pace

    package init(share: BackgroundShare = .unlimited) { pace = Pace(share: share) }

    /// Whether a digest is being computed.
    var isRunning: Bool { content.withLock { $0.isRunning } }

    /// - Parameter usesThreads: false in a simulation, which must be repeatable. While another thread holds a copy of
    ///   the state, changes of the state need more of the cache.
    package func compute(_ state: LedgerState, at index: LogIndex, usesThreads: Bool = true) {
        let isIdle = content.withLock { content in
            content.next = (state, index)
            defer { content.isRunning = true }
            return !content.isRunning
        }
        guard isIdle else { return }
        let work: @Sendable () -> Void = { [self] in while computeNext() {} }
        if usesThreads { queue.async(execute: work) } else { work() }
    }

    private func computeNext() -> Bool {
        let next = content.withLock { content in
            content.isRunning = content.next != nil
            return content.next.take()
        }
        guard let next else { return false }
        let digest = pace.digest(of: next.state.encodeHead(pace: pace)[...])
        content.withLock { content in
            content.digests[next.index] = (digest, next.state.audit)
            if content.digests.count > Self.kept { content.digests[content.digests.keys.min()!] = nil }
        }
        return true
    }

    /// Returns nil if the digest is not computed yet, was skipped, or is no longer kept.
    package func digest(at index: LogIndex) -> SHA256Digest? { content.withLock { $0.digests[index]?.digest } }

    /// The end of the audit log at that index. It is nil whenever the digest is.
    func audit(at index: LogIndex) -> AuditChain? { content.withLock { $0.digests[index]?.audit } }
}
