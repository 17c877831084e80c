import Foundation
import NIOCore
import NIOPosix
import Synchronization

/// Accepts TCP connections, and passes everything on to one target and back: late, or breaking connections after
/// delivery, if the settings say so. It takes the place of a cable, and does not look at the bytes.
package final class Relay: Sendable {
    /// Where it listens.
    package let address: RelayAddress
    private let files: RelayFiles
    private let group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
    private let state: RelayState
    private let isStopped = Atomic(false)

    /// Listens from now on.
    ///
    /// - Parameter capacityBytes: each direction of a connection reads nothing more while it holds this much.
    /// - Throws: `ChaosError.missing` if it can't listen there.
    package init(
        at address: RelayAddress, to target: RelayAddress, files: RelayFiles, capacityBytes: Int = 4 << 20
    ) throws(ChaosError) {
        self.files = files
        let state = RelayState(capacityBytes: capacityBytes)
        self.state = state
        do {
            let listener = try ServerBootstrap(group: group)
                .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
                .childChannelOption(.autoRead, value: false)
                .childChannelOption(.allowRemoteHalfClosure, value: true)
                .childChannelInitializer { RelayEnd.connect($0, to: target, state) }
                .bind(host: address.host, port: address.port).wait()
            self.address = RelayAddress(host: address.host, port: listener.localAddress?.port ?? 0)
        } catch {
            try? group.syncShutdownGracefully()
            throw .missing("can't listen at \(address): \(error)")
        }
    }

    /// `run` returns soon.
    package func stop() { isStopped.store(true, ordering: .releasing) }

    /// Follows the settings and writes the status ten times a second. Blocks until `stop`, once. Throws if it can't
    /// read or write them, because a relay without control must not go on.
    package func run() throws {
        defer { try? group.syncShutdownGracefully() }
        var written: RelayStatus?
        while !isStopped.load(ordering: .acquiring) {
            let settings = try files.readSettings()
            let status = try group.next().submit { [state] in
                if let settings { state.status.settings = settings }
                return state.status
            }.wait()
            if status != written { try files.write(status) }
            written = status
            Thread.sleep(forTimeInterval: 0.1)
        }
    }
}

/// Confined to the relay's event loop.
private final class RelayState: @unchecked Sendable {
    let capacityBytes: Int
    var status = RelayStatus()

    init(capacityBytes: Int) {
        self.capacityBytes = capacityBytes
    }
}

/// One end of a connection. It passes what arrives there on to the other end.
///
/// Confined to the relay's event loop.
private final class RelayEnd: ChannelInboundHandler, @unchecked Sendable {
    typealias InboundIn = ByteBuffer

    private let channel: any Channel
    /// This is the end that was accepted.
    private let isSource: Bool
    private let state: RelayState
    private var other: (any Channel)?
    private var heldBytes = 0
    private var piecesRead = 0
    /// When the last piece is due. TCP keeps the order, so a quick piece waits for a slow one.
    private var lastDue = NIODeadline.now()
    /// On a busy machine they may be overdue.
    private var piecesScheduled = 0
    /// The end of what arrives here has been passed on, or will be after what is held.
    private var hasEnded = false
    /// When the connection breaks, if the settings give connections a life: connections that were made together must
    /// not end together.
    private let opened = NIODeadline.now()
    private let lifePercent = Int64.random(in: 50...150)

    private init(_ channel: any Channel, isSource: Bool, _ state: RelayState) {
        self.channel = channel
        self.isSource = isSource
        self.state = state
    }

    /// Connects an accepted connection to the target. If that fails, the accepted connection is closed.
    static func connect(_ source: any Channel, to target: RelayAddress, _ state: RelayState) -> EventLoopFuture<Void> {
        state.status.connections += 1
        let connected = ClientBootstrap(group: source.eventLoop)
            .channelOption(.autoRead, value: false)
            .channelOption(.allowRemoteHalfClosure, value: true)
            .connect(host: target.host, port: target.port)
        connected.whenFailure { _ in state.status.refusedConnections += 1 }
        return connected.flatMapThrowing { target in
            let ends = (RelayEnd(source, isSource: true, state), RelayEnd(target, isSource: false, state))
            (ends.0.other, ends.1.other) = (target, source)
            try source.pipeline.syncOperations.addHandler(ends.0)
            try target.pipeline.syncOperations.addHandler(ends.1)
            target.read()
        }
    }

    func channelActive(context: ChannelHandlerContext) { context.read() }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        let bytes = unwrapInboundIn(data)
        heldBytes += bytes.readableBytes
        piecesRead += 1
        state.status.mostHeldBytes = max(state.status.mostHeldBytes, heldBytes)
        whenDue { isDelayed in
            self.other?.writeAndFlush(bytes).whenSuccess { self.passedOn(bytes.readableBytes, isDelayed) }
        }
    }

    func channelReadComplete(context: ChannelHandlerContext) {
        // Without room the sender has to wait: its own buffers fill, and it notices.
        if heldBytes < state.capacityBytes { context.read() }
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if event as? ChannelEvent == .inputClosed { passOnEnd() }
    }

    /// Comes instead of the event if this end was told before that nothing more follows from the other one.
    func channelInactive(context: ChannelHandlerContext) { passOnEnd() }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        // What breaks one end breaks the other.
        for channel in [other, context.channel] { if let channel { Self.reset(channel) } }
    }

    private func passOnEnd() {
        whenDue { _ in
            self.hasEnded = true
            if self.heldBytes == 0 { self.other?.close(mode: .output, promise: nil) }
        }
    }

    private func whenDue(_ body: @escaping @Sendable (_ isDelayed: Bool) -> Void) {
        let settings = state.status.settings
        let jitter = Int.random(in: -settings.jitterMilliseconds...settings.jitterMilliseconds)
        let now = NIODeadline.now()
        lastDue = max(lastDue, now + .milliseconds(Int64(settings.delayMilliseconds + jitter)))
        guard lastDue > now || piecesScheduled > 0 else { return body(false) }
        piecesScheduled += 1
        channel.eventLoop.scheduleTask(deadline: lastDue) {
            self.piecesScheduled -= 1
            body(true)
        }
    }

    private func passedOn(_ bytes: Int, _ isDelayed: Bool) {
        heldBytes -= bytes
        state.status.bytes += bytes
        state.status.pieces += 1
        if isDelayed { state.status.delayedPieces += 1 }
        if hasEnded, heldBytes == 0 { other?.close(mode: .output, promise: nil) }
        if heldBytes < state.capacityBytes { channel.read() }
        let read = piecesRead
        guard isSource, let life = state.status.settings.lifeMilliseconds,
            .now() - opened >= .milliseconds(Int64(life) * lifePercent / 100)
        else { return }
        // Not in the middle of a request: breaks if nothing follows.
        channel.eventLoop.scheduleTask(in: .milliseconds(1)) { if self.piecesRead == read { self.breakOff() } }
    }

    /// The source learns that the connection is broken. The target gets an ordinary end after the piece, because a
    /// reset could overtake it.
    private func breakOff() {
        guard !hasEnded, let other else { return }
        hasEnded = true
        state.status.brokenConnections += 1
        Self.reset(channel)
        other.close(mode: .output, promise: nil)
        other.eventLoop.scheduleTask(in: .seconds(1)) { other.close(promise: nil) }
    }

    private static func reset(_ channel: any Channel) {
        _ = (channel as? any SocketOptionProvider)?.setSoLinger(linger(l_onoff: 1, l_linger: 0))
        channel.close(promise: nil)
    }
}
