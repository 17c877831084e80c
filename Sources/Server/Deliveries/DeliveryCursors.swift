public import Ledger
import Logging
import Synchronization

/// How far each channel has delivered. This state is replicated, so the next leader continues where the last one
/// stopped. Calls may fail or take long, and are then repeated.
public protocol DeliveryCursors: Sendable {
    /// Everything up to here is delivered or given up; nil: the channel is new.
    func cursor(of channel: String) async throws -> EntryPosition?

    /// Moves cursors forward, never back. Returns when that is committed.
    func advance(_ cursors: [String: EntryPosition]) async throws

    /// Adds a delivery to the channel's list of those given up. Returns when that is committed; only then may the
    /// cursor move past the alert.
    func giveUp(_ delivery: GivenUpDelivery) async throws
}

/// A delivery that is repeated only if an operator requests it.
public struct GivenUpDelivery: Sendable, Equatable {
    public let channel: String
    public let alert: OutgoingAlert
    /// Attempts of this leader.
    public let attempts: Int
    /// Why the last attempt failed, for people; at most 256 bytes.
    public let reason: String

    public init(channel: String, alert: OutgoingAlert, attempts: Int, reason: String) {
        self.channel = channel
        self.alert = alert
        self.attempts = attempts
        self.reason = reason
    }
}

/// Commits the cursors of all channels together, once per interval.
final class CursorKeeper: Sendable {
    private let cursors: any DeliveryCursors
    private let interval: Duration
    private let pending = Mutex<[String: EntryPosition]>([:])
    /// Wakes `run`, which waits while no cursor moves.
    private let wakeUp = Mutex<AsyncStream<Void>.Continuation?>(nil)
    private let logger: Logger

    init(cursors: any DeliveryCursors, interval: Duration, logger: Logger) {
        self.cursors = cursors
        self.interval = interval
        self.logger = logger
    }

    func note(_ position: EntryPosition, of channel: String) {
        pending.withLock { $0[channel] = max($0[channel] ?? .start, position) }
        wakeUp.withLock { $0 }?.yield()
    }

    /// Runs until the task is cancelled. The next leader repeats deliveries whose cursors are not committed by then.
    func run() async {
        var failures = 0
        let moves = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))
        // A run of an earlier leadership may start late.
        wakeUp.withLock { if !Task.isCancelled { $0 = moves.continuation } }
        moves.continuation.yield()
        for await _ in moves.stream {
            try? await Task.sleep(for: interval * (1 << min(failures, 5)))
            failures = await flush() ? 0 : failures + 1
        }
    }

    /// False if the commit failed.
    func flush() async -> Bool {
        guard !Task.isCancelled else { return true }
        let moved = pending.withLock { exchange(&$0, with: [:]) }
        guard !moved.isEmpty else { return true }
        do {
            try await cursors.advance(moved)
            return true
        } catch {
            for (channel, position) in moved { note(position, of: channel) }
            if !Task.isCancelled {
                logger.warning("the cursors of deliveries cannot be committed", metadata: ["error": "\(error)"])
            }
            return false
        }
    }
}
