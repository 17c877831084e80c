public import Ledger
public import Logging
import Metrics
import Synchronization

/// The live stream of the alerts and labels that this node applies. Subscribers to the same kinds share one buffer of the
/// newest events, so a flood of labels drops no subscriber to alerts. A subscriber that starts further back reads older
/// events from the source. One that has caught up and then falls behind the buffer is dropped; it may reconnect and
/// continue.
public final class AlertStream: Sendable {
    public struct Options: Sendable {
        /// Events in each buffer.
        public var kept: Int
        public var subscribers: Int
        /// How often a silent connection gets a heartbeat.
        public var heartbeat: Duration
        /// How long clients should wait before they reconnect.
        public var retry: Duration

        public init(
            kept: Int = 4_096, subscribers: Int = 256, heartbeat: Duration = .seconds(15),
            retry: Duration = .seconds(2)
        ) {
            precondition(kept > 0 && subscribers > 0 && heartbeat > .zero, "a stream has room and a heartbeat")
            self.kept = kept
            self.subscribers = subscribers
            self.heartbeat = heartbeat
            self.retry = retry
        }
    }

    static let patience = Duration.milliseconds(100)

    let options: Options
    private let buffers: [Set<DeliveryEvent>: AlertBuffer]
    private let state = Mutex((subscribers: 0, isClosed: false))
    private let subscriberGauge = Gauge(label: "redoubt_alert_stream_subscribers")
    private let droppedCounter = Counter(label: "redoubt_alert_stream_dropped_total")

    public init(source: any AlertSource, options: Options = Options(), logger: Logger) {
        self.options = options
        let choices: [Set<DeliveryEvent>] = [[.alert], [.label], [.alert, .label]]
        buffers = choices.reduce(into: [:]) {
            $0[$1] = AlertBuffer(source: source.selecting(.all($1)), capacity: options.kept, logger: logger)
        }
        subscriberGauge.record(0)
    }

    /// Reads from the source while there are subscribers, until the task is cancelled. Call it once.
    public func run() async {
        await withTaskGroup(of: Void.self) { group in
            for buffer in buffers.values { group.addTask { await buffer.run() } }
        }
        close()
    }

    /// Ends all streams and refuses new ones.
    public func close() {
        state.withLock { $0.isClosed = true }
        for buffer in buffers.values { buffer.close() }
    }

    /// - Parameter events: at least one kind.
    /// - Parameter position: the last alert that the client has seen; nil: the stream starts with the next new alert.
    /// - Parameter end: until when the client may listen. The stream ends soon after.
    /// - Parameter isRevoked: the stream ends within two seconds once this is true.
    public func subscribe(
        to events: Set<DeliveryEvent> = [.alert], after position: EntryPosition? = nil,
        until end: ContinuousClock.Instant = .now + .seconds(1 << 31),
        isRevoked: @escaping @Sendable () -> Bool = { false }
    ) throws(AlertStreamError) -> AlertSubscription {
        let outcome = state.withLock { state -> Result<Int, AlertStreamError> in
            guard !state.isClosed else { return .failure(.closed) }
            guard state.subscribers < options.subscribers else {
                return .failure(.tooManySubscribers(limit: options.subscribers))
            }
            state.subscribers += 1
            return .success(state.subscribers)
        }
        subscriberGauge.record(try outcome.get())
        let buffer = buffers[events]!
        buffer.join()
        let reader = AlertReader(self, buffer, after: position, until: end, isRevoked: isRevoked)
        return AlertSubscription { try await reader.next() }
    }

    /// Takes the alerts of erased users out of the buffers.
    public func forget(_ userKeys: Set<UInt64>, through last: EntryPosition) {
        for buffer in buffers.values { buffer.forget(userKeys, through: last) }
    }

    func noteDropped() { droppedCounter.increment() }

    func leave(_ buffer: AlertBuffer) {
        buffer.leave()
        let count = state.withLock { state in
            state.subscribers -= 1
            return state.subscribers
        }
        subscriberGauge.record(count)
    }
}

/// Why a subscription is refused.
public enum AlertStreamError: Error, Equatable, Sendable, CustomStringConvertible {
    case tooManySubscribers(limit: Int)
    /// The node is stopping.
    case closed

    public var description: String {
        switch self {
        case .tooManySubscribers(let limit): "there are \(limit) subscribers already"
        case .closed: "the node is stopping"
        }
    }
}
