package import Basics
import Dispatch
package import Ledger
import LedgerStore
package import Raft
package import Security
import Synchronization

/// Computes digests of the fold at verification entries on a background thread, and keeps the newest. Of those that come
/// while another is being computed, the last one counts: a node that starts again passes many that nobody waits for.
package final class StateDigests: Sendable {
    private static let kept = 16

    private struct Content {
        var digests: [LogIndex: (digest: SHA256Digest, audit: AuditChain)] = [:]
        /// Holds a whole state in memory, as the running one does.
        var next: (state: LedgerState, index: LogIndex)?
        var isRunning = false
    }

    private let content = Mutex(Content())
    private let queue = DispatchQueue(label: "redoubt.state-digest", qos: .utility)
    private let pace: Pace

    package init(share: BackgroundShare = .unlimited) { pace = Pace(share: share) }

    /// Whether a digest is being computed.
    var isRunning: Bool { content.withLock { $0.isRunning } }

    /// - Parameter usesThreads: false in a simulation. While another thread has a state, changes of it take more of the cache.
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

    /// Nil: not computed yet, or not at all.
    package func digest(at index: LogIndex) -> SHA256Digest? { content.withLock { $0.digests[index]?.digest } }

    /// The end of the audit log at that index; nil likewise.
    func audit(at index: LogIndex) -> AuditChain? { content.withLock { $0.digests[index]?.audit } }
}
