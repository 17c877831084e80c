import Basics
import Dispatch
import Ledger
import Synchronization

/// Has other threads prepare large groups of payments before they queue for their entry: see `GroupPreparer`.
///
/// Preparation is a third of the work for a payment, and the part that waits for the disk. Meanwhile the sequencer's
/// thread is free for decisions and for the batches of other nodes.
final class Preparation: Sendable {
    /// The preparer for the state at the last commit. It is nil before the sequencer has begun.
    let preparer = Mutex<GroupPreparer?>(nil)
    private let limits: Sequencer.Limits
    private let clock: ClusterClock
    private let threads = DispatchQueue(label: "prepare", attributes: .concurrent)
    private let streamThread = DispatchQueue(label: "prepare-stream")
    /// The number of payments that are prepared, or about to be, and have no answer yet. It never exceeds
    /// `Limits.recordsPrepared`.
    private let payments = Mutex(0)

    init(limits: Sequencer.Limits, clock: ClusterClock) {
        self.limits = limits
        self.clock = clock
    }

    /// Passes the proposal to `enter`, prepared if that is worth it and there is room.
    ///
    /// - Parameter usesThreads: false in a simulation.
    func pass(_ queued: QueuedProposal, usesThreads: Bool, to enter: @escaping @Sendable (QueuedProposal) -> Void) {
        guard case .groups(let groups) = queued.proposal else { return enter(queued) }
        let count = groups.lazy.filter { self.isWorthIt($0) }.reduce(0) { $0 + $1.records.count }
        guard count > 0, let preparer = preparer.withLock({ $0 }), reserve(count) else { return enter(queued) }
        let work: @Sendable () -> Void = { [self] in
            var groups = groups
            for index in groups.indices where isWorthIt(groups[index]) {
                preparer.prepare(&groups[index], nowMicroseconds: clock.now)
            }
            var prepared = queued
            prepared.proposal = .groups(groups)
            prepared.reply = { [self, reply = queued.reply] answer in
                payments.withLock { $0 -= count }
                reply(answer)
            }
            enter(prepared)
        }
        if usesThreads { threads.async(execute: work) } else { work() }
    }

    /// Prepares the batches of a stream and passes them to `submit` in their order. They go to the leader one at a
    /// time, so they are prepared while they wait for that. The stream's reader bounds their number.
    func pass(streamed group: ProposedGroup, to submit: @escaping @Sendable (ProposedGroup) -> Void) {
        streamThread.async { [self] in
            var group = group
            if isWorthIt(group) { preparer.withLock { $0 }?.prepare(&group, nowMicroseconds: clock.now) }
            submit(group)
        }
    }

    private func isWorthIt(_ group: ProposedGroup) -> Bool {
        group.records.count >= limits.recordsWorthPreparing && !group.isPrepared
    }

    private func reserve(_ count: Int) -> Bool {
        payments.withLock { payments in
            guard payments + count <= limits.recordsPrepared else { return false }
            payments += count
            return true
        }
    }
}
