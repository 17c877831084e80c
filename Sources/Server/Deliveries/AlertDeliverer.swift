public import Logging
import Metrics
import Synchronization

/// Delivers alerts through all channels, on the leader only. Each channel gets each alert at least once: a new leader
/// continues at the replicated cursors, and may repeat deliveries whose cursors were not committed.
public final class AlertDeliverer: Sendable {
    private struct State {
        var isLeading = false
        /// How often all workers had to begin again.
        var restarts: UInt64 = 0
        var channels: [String: any AlertChannel] = [:]
        var workers: [String: Worker] = [:]
        /// Commits cursors while this node leads.
        var commits: Task<Void, Never>?
    }

    private struct Worker {
        let revision: UInt64
        /// `State.restarts` when it started.
        let restarts: UInt64
        let task: Task<Void, Never>
    }

    public static let channelLimit = 64
    /// The time limit for stopping, including the last commit of cursors.
    private static let stopLimit = Duration.seconds(1)

    private let source: any AlertSource
    private let cursors: any DeliveryCursors
    private let keeper: CursorKeeper
    private let logger: Logger
    private let state = Mutex(State())
    private let changes: AsyncStream<Void>
    private let changed: AsyncStream<Void>.Continuation
    private let runningGauge = Gauge(label: "redoubt_delivery_running")

    /// - Parameter cursorInterval: time between commits of cursors. A new leader may repeat the deliveries since the
    ///   last.
    public init(
        source: any AlertSource, cursors: any DeliveryCursors, cursorInterval: Duration = .milliseconds(250),
        logger: Logger
    ) {
        self.source = source
        self.cursors = cursors
        self.logger = logger
        keeper = CursorKeeper(cursors: cursors, interval: cursorInterval, logger: logger)
        (changes, changed) = AsyncStream.makeStream(bufferingPolicy: .bufferingNewest(1))
        runningGauge.record(0)
    }

    /// Call this when the node wins or loses the leadership. A loss cancels all deliveries at once.
    public func setLeading(_ isLeading: Bool) {
        state.withLock { state in
            if state.isLeading, !isLeading {
                state.restarts += 1
                Self.cancel(&state)
            }
            state.isLeading = isLeading
        }
        runningGauge.record(isLeading ? 1 : 0)
        changed.yield()
    }

    /// Makes all channels read their alerts again from their cursors, because some were deleted.
    public func restart() {
        state.withLock { state in
            state.restarts += 1
            for worker in state.workers.values { worker.task.cancel() }
        }
        changed.yield()
    }

    /// Replaces all channels. Channels whose name and revision stay the same continue undisturbed.
    public func setChannels(_ channels: [any AlertChannel]) {
        precondition(channels.count <= Self.channelLimit, "at most \(Self.channelLimit) channels")
        let named = Dictionary(uniqueKeysWithValues: channels.map { ($0.name, $0) })
        state.withLock { $0.channels = named }
        changed.yield()
    }

    /// Runs until the task is cancelled. Call it once.
    public func run() async {
        changed.yield()
        for await _ in changes { state.withLock { settle(&$0) } }
        let tasks = state.withLock { state in
            state.isLeading = false
            Self.cancel(&state)
            return state.workers.values.map(\.task)
        }
        runningGauge.record(0)
        await end(tasks)
    }

    private static func cancel(_ state: inout State) {
        for worker in state.workers.values { worker.task.cancel() }
        state.commits?.cancel()
    }

    /// Stops the workers of removed and changed channels, and starts missing workers.
    private func settle(_ state: inout State) {
        for (name, worker) in state.workers where state.channels[name]?.revision != worker.revision {
            worker.task.cancel()
            if state.channels[name] == nil { state.workers[name] = nil }
        }
        guard state.isLeading, !Task.isCancelled else { return }
        if state.commits?.isCancelled != false { state.commits = Task { [keeper] in await keeper.run() } }
        for (name, channel) in state.channels {
            let former = state.workers[name]
            if let former, former.revision == channel.revision, former.restarts == state.restarts { continue }
            let worker = ChannelWorker(channel, source: source, cursors: cursors, keeper: keeper, logger: logger)
            let task = Task {
                // The previous worker must have ended, so that users' alerts stay in order.
                await former?.task.value
                await worker.run()
            }
            state.workers[name] = Worker(revision: channel.revision, restarts: state.restarts, task: task)
        }
    }

    /// Commits the last cursors, so the next leader repeats nothing. Waits for `stopLimit` at most.
    private func end(_ tasks: [Task<Void, Never>]) async {
        let isOver = OneAnswer<Void>()
        let ending = Task {
            for task in tasks { await task.value }
            _ = await keeper.flush()
            isOver.give(.success(()))
        }
        let limit = Task {
            try? await Task.sleep(for: Self.stopLimit)
            isOver.give(.success(()))
        }
        // The present task is already cancelled, so it cannot wait itself.
        await Task { try? await isOver.value }.value
        ending.cancel()
        limit.cancel()
    }
}
