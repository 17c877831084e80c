import DequeModule
import Ledger
import Logging
import Synchronization

/// The newest events of a source, for the subscribers of an `AlertStream`.
final class AlertBuffer: Sendable {
    /// What the buffer has for a subscriber.
    enum Look {
        case alerts(ArraySlice<OutgoingAlert>)
        /// Nothing new.
        case nothing
        /// Reading from the source has not started.
        case unknown
        /// The next alert has left the buffer, which starts after this position.
        case older(than: EntryPosition)
        case closed
    }

    private struct State {
        /// The buffer has all alerts after this position; nil while there are no subscribers.
        var start: EntryPosition?
        var kept: Deque<OutgoingAlert> = []
        var subscribers = 0
        var isClosed = false
    }

    private static let pageLimit = 500
    private static let trouble = "the stream of alerts cannot be read"

    let source: any AlertSource
    private let capacity: Int
    private let logger: Logger
    private let state = Mutex(State())
    /// Announces alerts in the buffer.
    let news = AlertNews()
    private let demands: AsyncStream<Void>
    private let demanded: AsyncStream<Void>.Continuation

    init(source: any AlertSource, capacity: Int, logger: Logger) {
        self.source = source
        self.capacity = capacity
        self.logger = logger
        (demands, demanded) = AsyncStream.makeStream(bufferingPolicy: .bufferingNewest(1))
    }

    /// Reads from the source while there are subscribers, until the task is cancelled. Call it once.
    func run() async {
        for await _ in demands {
            do {
                while hasSubscribers { try await follow() }
            } catch {
                break
            }
        }
    }

    func close() {
        state.withLock { $0.isClosed = true }
        news.end()
    }

    func join() {
        state.withLock { $0.subscribers += 1 }
        demanded.yield()
    }

    func leave() { state.withLock { $0.subscribers -= 1 } }

    func forget(_ userKeys: Set<UInt64>, through last: EntryPosition) {
        state.withLock { state in
            state.kept.removeAll { userKeys.contains($0.userKey) && $0.position <= last }
        }
    }

    func look(after position: EntryPosition, limit: Int) -> Look {
        state.withLock { state in
            if state.isClosed { return .closed }
            guard let start = state.start else { return .unknown }
            guard position >= start else { return .older(than: start) }
            // Subscribers are usually near the end.
            var place = state.kept.count
            while place > 0, state.kept[place - 1].position > position { place -= 1 }
            guard place < state.kept.count else { return .nothing }
            return .alerts(ArraySlice(state.kept[place..<min(place + limit, state.kept.count)]))
        }
    }

    private var hasSubscribers: Bool { state.withLock { $0.subscribers > 0 && !$0.isClosed } }

    /// Fills the buffer from now on while there are subscribers. Throws only `CancellationError`.
    private func follow() async throws {
        var last = try await persistently(logger, Self.trouble) { try await source.newest() }
        state.withLock { $0.start = last }
        while !endIfUnwatched() {
            let from = last
            // While the source cannot be read, the buffer stays as it is.
            let alerts = try await persistently(logger, Self.trouble) {
                try await source.nextAlerts(after: from, limit: Self.pageLimit)
            }
            last = alerts.last!.position
            keep(alerts)
            news.announce(last)
        }
    }

    /// Empties the buffer and returns true if there are no subscribers.
    private func endIfUnwatched() -> Bool {
        state.withLock { state in
            guard state.subscribers == 0 || state.isClosed else { return false }
            state.start = nil
            state.kept = []
            return true
        }
    }

    private func keep(_ alerts: [OutgoingAlert]) {
        state.withLock { state in
            state.kept.append(contentsOf: alerts)
            while state.kept.count > capacity { state.start = state.kept.removeFirst().position }
        }
    }
}
