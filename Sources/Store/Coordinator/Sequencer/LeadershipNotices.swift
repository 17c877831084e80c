package import Raft
import Synchronization

/// Notifies listeners when this node starts or stops acting as the leader. It starts only after it has applied all
/// entries of earlier leaders.
package final class LeadershipNotices: Sendable {
    private struct Content {
        var term: Term?
        var listeners: [UInt64: AsyncStream<Bool>.Continuation] = [:]
        var nextListener: UInt64 = 0
        var isFinished = false
    }

    private let content = Mutex(Content())

    package init() {}

    /// The term in which this node leads; nil if it does not lead.
    package var term: Term? { content.withLock { $0.term } }

    /// Never blocks. May be called on any thread.
    package func changed(to term: Term?) {
        let listeners = content.withLock { content in
            content.term = term
            return Array(content.listeners.values)
        }
        // A slow listener gets only the newest state.
        for listener in listeners { listener.yield(term != nil) }
    }

    /// Returns a stream that yields whether this node leads: first the current value, then every change until `finish`.
    package func listen() -> AsyncStream<Bool> {
        let (stream, continuation) = AsyncStream.makeStream(of: Bool.self, bufferingPolicy: .bufferingNewest(1))
        let number = content.withLock { content -> UInt64? in
            guard !content.isFinished else { return nil }
            content.nextListener += 1
            content.listeners[content.nextListener] = continuation
            continuation.yield(content.term != nil)
            return content.nextListener
        }
        guard let number else {
            continuation.finish()
            return stream
        }
        continuation.onTermination = { [self] _ in content.withLock { $0.listeners[number] = nil } }
        return stream
    }

    package func finish() {
        let listeners = content.withLock { content in
            content.term = nil
            content.isFinished = true
            return Array(content.listeners.values)
        }
        for listener in listeners {
            listener.yield(false)
            listener.finish()
        }
    }
}
