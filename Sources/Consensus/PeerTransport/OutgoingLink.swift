internal import EventLoop
internal import Logging
internal import Raft

/// The connection to one peer on one channel: dials, says hello, and dials again when it is lost.
final class OutgoingLink: SecureConnectionOwner {
    private enum State {
        /// Not started, or stopped for good.
        case idle
        /// Between two attempts.
        case waiting
        case connecting(TCPConnection)
        /// TLS, then hello and its answer.
        case greeting(SecureConnection)
        case established(SecureConnection, with: NodeID, sinceMilliseconds: UInt64)
    }

    /// The shortest time between attempts that follow from the peer's own hellos.
    private static let spacingMilliseconds: UInt64 = 20

    let peer: NodeID
    let channel: Channel
    /// The peer's own address.
    private(set) var address: PeerAddress
    /// The address that is dialled now: the peer's own, or another one that was suggested.
    private(set) var target: PeerAddress
    /// Counts failed attempts, so that all addresses get their turn.
    private var turn = 0
    private unowned let transport: PeerTransport
    private var state = State.idle
    private var backoff: Backoff
    private var random = SystemRandomNumberGenerator()
    /// Ends the wait between attempts, or an attempt that takes too long.
    private var timer: Timer?
    private var attemptStart: UInt64 = 0
    private var attemptLimitMilliseconds = 0
    /// By address.
    private var lastReasons: [PeerAddress: String] = [:]
    private var limiter = LogLimiter(linesPerWindow: 1, windowMilliseconds: 60_000)

    init(peer: NodeID, address: PeerAddress, channel: Channel, transport: PeerTransport) {
        self.peer = peer
        self.address = address
        target = address
        self.channel = channel
        self.transport = transport
        backoff = Backoff(
            minimum: transport.configuration.reconnectMinMilliseconds,
            maximum: transport.configuration.reconnectMaxMilliseconds)
    }

    var connection: SecureConnection? {
        if case .established(let connection, _, _) = state { connection } else { nil }
    }

    /// Also one that is not welcomed yet.
    var anyConnection: SecureConnection? {
        if case .greeting(let connection) = state { connection } else { connection }
    }

    /// The peer, or another life of it at the same address.
    var connectedNode: NodeID? { if case .established(_, let node, _) = state { node } else { nil } }

    /// Whether the peer is connected at another address than its own.
    var isRelocated: Bool { connectedNode == peer && target != address }

    /// The peer's own address is this one. False if the peer has to be dialled there.
    func keepsConnection(at address: PeerAddress) -> Bool {
        if self.address == address { return true }
        guard connectedNode == peer, target == address else { return false }
        self.address = address
        turn = 0
        return true
    }

    func start() throws(EventLoopError) {
        timer = try Timer(loop: transport.loop) { [unowned self] in timerFired() }
        dial()
    }

    func stop() {
        timer?.close()
        timer = nil
        switch state {
        case .idle, .waiting: break
        case .connecting(let tcp): tcp.close()
        case .greeting(let connection), .established(let connection, _, _): connection.close()
        }
        state = .idle
    }

    /// The peer has just dialled this node, so it is dialled soon. An attempt that began during a partition may wait for
    /// an answer that is lost, so one that is under way gets only a sixth of its time.
    func peerIsAlive() {
        var delay = Self.spacingMilliseconds
        switch state {
        case .idle, .established: return
        case .waiting: break
        case .connecting, .greeting:
            attemptLimitMilliseconds = max(1, transport.configuration.handshakeTimeoutMilliseconds / 6)
            delay = UInt64(attemptLimitMilliseconds)
            backoff.reset()
        }
        let (next, now) = (attemptStart + delay, transport.loop.nowMilliseconds)
        timer?.start(afterMilliseconds: next > now ? Int(next - now) : 0)
    }

    /// This address is tried next, unless another one is answering.
    func dialNext(at address: PeerAddress) {
        switch state {
        case .idle, .greeting, .established: return
        case .waiting: break
        case .connecting(let tcp):
            // An address that the peer has left may never answer.
            tcp.close()
            state = .waiting
        }
        turn = transport.addresses(of: self).firstIndex(of: address) ?? turn
        peerIsAlive()
    }

    private func timerFired() {
        switch state {
        case .waiting: dial()
        case .connecting(let tcp):
            tcp.close()
            retry(ConnectionFailure("no TCP connection within \(attemptLimitMilliseconds) ms"))
        case .greeting(let connection):
            connection.close()
            retry(ConnectionFailure("no welcome within \(attemptLimitMilliseconds) ms"))
        case .idle, .established: break
        }
    }

    private func dial() {
        attemptStart = transport.loop.nowMilliseconds
        let addresses = transport.addresses(of: self)
        target = addresses[turn % addresses.count]
        // Each handshake holds up the loops of both nodes.
        if let node = transport.otherLife(atTargetOf: self) {
            state = .waiting
            return retry(ConnectionFailure("\(node) is there now"))
        }
        let timeout = transport.configuration.handshakeTimeoutMilliseconds
        attemptLimitMilliseconds = timeout
        do throws(EventLoopError) {
            let tcp = try TCPConnection(loop: transport.loop)
            state = .connecting(tcp)
            tcp.onClosed = { [unowned self] error in retry(ConnectionFailure("\(error)")) }
            tcp.connect(host: target.host, port: target.port, timeoutMilliseconds: timeout) { [unowned self] in
                greet(over: tcp)
            }
            timer?.start(afterMilliseconds: timeout)
        } catch {
            retry(ConnectionFailure("\(error)"))
        }
    }

    private func greet(over tcp: TCPConnection) {
        do throws(ConnectionFailure) {
            let connection = try SecureConnection(
                tcp: tcp, context: transport.context, role: .dialler, flusher: transport.flusher, owner: self)
            state = .greeting(connection)
            connection.start()
        } catch {
            tcp.close()
            retry(error)
        }
    }

    private func retry(_ failure: ConnectionFailure) {
        switch state {
        case .idle: return
        // Where the peer was connected it is tried first.
        case .established: break
        case .waiting, .connecting, .greeting: turn += 1
        }
        state = .waiting
        timer?.start(afterMilliseconds: backoff.next(using: &random))
        logFailure(failure)
    }

    private func logFailure(_ failure: ConnectionFailure) {
        let reason = failure.description
        let isNew = lastReasons.updateValue(reason, forKey: target) != reason
        guard limiter.admit(nowMilliseconds: transport.loop.nowMilliseconds) != nil || isNew else { return }
        transport.logger.warning("no connection to peer \(peer) at \(target), channel \(channel): \(reason)")
    }

    // MARK: Events of the connection

    func handshakeEnded(_ connection: SecureConnection) {
        guard connection.tls.peerHas(uri: transport.certificateURI(of: peer)) else {
            connection.close()
            return retry(ConnectionFailure("the certificate shown is not \(transport.certificateURI(of: peer))"))
        }
        let hello = Hello(
            version: PeerTransportConfiguration.protocolVersion, clusterID: transport.configuration.clusterID,
            from: transport.configuration.nodeID.rawValue, to: peer.rawValue, channel: channel.rawValue,
            guestAddress: transport.configuration.guestAddress?.description ?? "")
        connection.send(hello.encode())
    }

    func received(_ frame: UnsafeRawBufferPointer, on connection: SecureConnection) {
        guard case .greeting = state else {
            return ended(connection, ConnectionFailure("the peer sends on a connection that only this node sends on"))
        }
        do throws(ConnectionFailure) {
            switch try HelloAnswer(decoding: frame) {
            case .welcome(let node): try welcomed(by: node, on: connection)
            case .refused(let reason): throw ConnectionFailure("refused by the peer: \(reason)")
            }
        } catch {
            ended(connection, error)
        }
    }

    private func welcomed(by node: NodeID, on connection: SecureConnection) throws(ConnectionFailure) {
        guard node.number == peer.number else { throw ConnectionFailure("node \(node.number) answers there") }
        let isOther = node != peer
        guard !isOther || target == address && transport.mayConnect(self, to: node) else {
            throw ConnectionFailure("\(node) is there now")
        }
        timer?.stop()
        // A snapshot may take minutes on a slow line, and its pieces are not urgent.
        if channel != .snapshot {
            connection.tcp.setAcknowledgementTimeout(
                milliseconds: transport.configuration.acknowledgementTimeoutMilliseconds)
        }
        lastReasons = [:]
        state = .established(connection, with: node, sinceMilliseconds: transport.loop.nowMilliseconds)
        transport.logger.info("connected to peer \(node) at \(target), channel \(channel)")
        if isOther { transport.deliver(.otherLife(node, insteadOf: peer)) }
        // The handler may have stopped this link.
        if connectedNode == node { transport.deliver(.connected(node, channel)) }
    }

    func ended(_ connection: SecureConnection, _ failure: ConnectionFailure) {
        connection.close()
        guard case .established(_, let node, let since) = state else { return retry(failure) }
        // A connection that breaks soon is no success: the waits continue to grow.
        let age = transport.loop.nowMilliseconds - since
        if age >= UInt64(transport.configuration.reconnectMaxMilliseconds) { backoff.reset() }
        retry(failure)
        transport.deliver(.lost(node, channel))
    }
}

/// Waits between attempts. They double up to a maximum, and each is random within its upper half, so that peers don't
/// dial in step.
package struct Backoff {
    private let minimum: Int
    private let maximum: Int
    private var ceiling: Int

    /// Milliseconds; `1 <= minimum <= maximum`.
    package init(minimum: Int, maximum: Int) {
        precondition(minimum >= 1 && maximum >= minimum, "waits grow from minimum to maximum")
        self.minimum = minimum
        self.maximum = maximum
        ceiling = minimum
    }

    /// In milliseconds.
    package mutating func next(using random: inout some RandomNumberGenerator) -> Int {
        let wait = Int.random(in: max(minimum, ceiling / 2)...ceiling, using: &random)
        ceiling = ceiling > maximum / 2 ? maximum : ceiling * 2
        return wait
    }

    package mutating func reset() { ceiling = minimum }
}

/// Lets a bounded number of log lines through in each window of time, and counts the others.
package struct LogLimiter {
    private let linesPerWindow: Int
    private let windowMilliseconds: UInt64
    private var windowStart: UInt64 = 0
    private var lines = 0
    private var suppressed = 0

    package init(linesPerWindow: Int, windowMilliseconds: UInt64) {
        self.linesPerWindow = linesPerWindow
        self.windowMilliseconds = windowMilliseconds
    }

    /// Nil if the line must not be written, else how many were suppressed since the last one.
    package mutating func admit(nowMilliseconds now: UInt64) -> Int? {
        if now &- windowStart >= windowMilliseconds {
            windowStart = now
            lines = 0
        }
        guard lines < linesPerWindow else {
            suppressed += 1
            return nil
        }
        lines += 1
        defer { suppressed = 0 }
        return suppressed
    }
}
