import DequeModule
import Detection
package import Ledger
import Synchronization

/// Reads the state on the sequencer's thread.
///
/// A leader's state is ahead of its log, so the result of a read is held back until all that it saw is committed. That
/// may never happen, as on a single node whose disk is full. So each read has a deadline.
extension Sequencer {
    /// A read of the state whose result is held back.
    struct Reader {
        /// Returns the function that delivers the result.
        let look: @Sendable (LedgerState, Judge) -> @Sendable () -> Void
        let failed: @Sendable () -> Void
        /// False once the deadline has passed.
        let isAwaited: @Sendable () -> Bool
        var deliver: @Sendable () -> Void = {}
    }

    /// Throws `SequencerError.stopped` or `SequencerError.late`.
    ///
    /// - Parameter waitsForCommit: if false, the result may show entries that are never committed.
    package func read<Value: Sendable>(
        deadline: ContinuousClock.Instant, waitsForCommit: Bool = true,
        _ look: @escaping @Sendable (LedgerState, Judge) -> Value
    ) async throws -> Value {
        let caller = WaitingCaller<Value>()
        var alarm: Task<Void, any Error>?
        defer { alarm?.cancel() }
        return try await withCheckedThrowingContinuation { continuation in
            caller.continuation.withLock { $0 = continuation }
            alarm = Task {
                try await Task.sleep(until: deadline)
                caller.resume(with: .failure(SequencerError.late))
            }
            let reader = Reader(
                look: { state, judge in
                    let value = look(state, judge)
                    return { caller.resume(with: .success(value)) }
                },
                failed: { caller.resume(with: .failure(SequencerError.stopped)) },
                isAwaited: { caller.continuation.withLock { $0 != nil } })
            enter(
                .call { sequencer in
                    guard let sequencer else { return reader.failed() }
                    waitsForCommit ? sequencer.perform(reader) : reader.look(sequencer.state, sequencer.judge)()
                })
        }
    }

    /// On the thread. It is called again for a read whose entry is undone.
    func perform(_ reader: Reader) {
        var reader = reader
        reader.deliver = reader.look(state, judge)
        guard let newest = speculations.indices.last else { return reader.deliver() }
        speculations[newest].readers.trimPrefix { !$0.isAwaited() }
        speculations[newest].readers.append(reader)
    }
}

/// The first result ends the wait, and later ones are dropped.
private final class WaitingCaller<Value: Sendable>: Sendable {
    let continuation = Mutex<CheckedContinuation<Value, any Error>?>(nil)

    func resume(with result: Result<Value, any Error>) { continuation.withLock { $0.take() }?.resume(with: result) }
}
