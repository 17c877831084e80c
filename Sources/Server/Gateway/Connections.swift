import Basics
import NIOCore
import ServiceLifecycle
import Synchronization

/// One client's connection, with the task of its current request or stream.
final class Connection: Sendable {
    let channel: any Channel
    /// What requests for stored data get here; nil if they are served.
    let refusal: Problem?
    let isAtHealthPort: Bool
    private let task = Mutex<Task<Void, Never>?>(nil)
    /// `busy`, or the beginning of its last use or rest on the monotonic clock.
    private let use = Atomic<Int64>(monotonicNanoseconds())
    private static let busy = Int64.max

    fileprivate init(_ channel: any Channel, refusal: Problem?, isAtHealthPort: Bool) {
        self.channel = channel
        self.isAtHealthPort = isAtHealthPort
        self.refusal = refusal
    }

    /// Nil while a request with a token is in work.
    var idleSince: Int64? {
        let since = use.load(ordering: .relaxed)
        return since == Self.busy ? nil : since
    }

    func noteUse(isBusy: Bool) { use.store(isBusy ? Self.busy : monotonicNanoseconds(), ordering: .relaxed) }

    /// Replaces an earlier task, which must have finished its work. The task runs on the connection's event loop, which
    /// must not end before it.
    func begin(_ task: Task<Void, Never>) { self.task.withLock { $0 = task } }

    func cancel() { task.withLock { $0 }?.cancel() }

    /// Waits until the connection and its task have ended; the handlers do the work. At a graceful shutdown the
    /// connection ends after its current request, at a cancellation at once.
    func run() async {
        await withTaskCancellationHandler {
            await withGracefulShutdownHandler {
                try? await channel.closeFuture.get()
            } onGracefulShutdown: { [channel] in
                channel.pipeline.fireUserInboundEventTriggered(ChannelShouldQuiesceEvent())
            }
        } onCancel: {
            channel.close(promise: nil)
            cancel()
        }
        await task.withLock { $0 }?.value
    }
}

/// The open connections of a port. At the limit those that have been idle for longest make room for new ones.
final class Connections: Sendable {
    private static let onlyHealth = Problem(
        .notFound, "this port has only health, metrics and the description of the API")

    /// An event for connections that are to close.
    struct RoomNeeded: Sendable {}

    private let limit: Int
    private let isHealthPort: Bool
    private let open = Mutex<[ObjectIdentifier: Connection]>([:])

    /// - Parameter isHealthPort: the port serves no stored data, and asks for no token.
    init(limit: Int, isHealthPort: Bool = false) {
        self.limit = limit
        self.isHealthPort = isHealthPort
    }

    var count: Int { open.withLock { $0.count } }

    /// More than the limit, for those that still close to make room. While so many are open, new ones wait in the kernel.
    var maxSockets: Int { limit + 256 }

    func add(_ channel: any Channel) -> Connection {
        let (connection, idle) = open.withLock { open in
            let idle = open.count < limit ? [] : Self.longestIdle(of: open.values, max(1, limit / 128))
            for connection in idle { open[ObjectIdentifier(connection)] = nil }
            let refusal = isHealthPort ? Self.onlyHealth : open.count < limit ? nil : allAreBusy
            let connection = Connection(channel, refusal: refusal, isAtHealthPort: isHealthPort)
            open[ObjectIdentifier(connection)] = connection
            return (connection, idle)
        }
        channel.closeFuture.whenComplete { [self] _ in
            open.withLock { _ = $0.removeValue(forKey: ObjectIdentifier(connection)) }
        }
        for connection in idle { connection.channel.pipeline.fireUserInboundEventTriggered(RoomNeeded()) }
        return connection
    }

    private var allAreBusy: Problem {
        Problem(.overloaded, "all \(limit) connections to this node are busy", retryAfterSeconds: 1)
    }

    private static func longestIdle(of connections: some Sequence<Connection>, _ count: Int) -> [Connection] {
        connections.compactMap { connection in connection.idleSince.map { (since: $0, connection: connection) } }
            .sorted { $0.since < $1.since }.prefix(count).map(\.connection)
    }
}
