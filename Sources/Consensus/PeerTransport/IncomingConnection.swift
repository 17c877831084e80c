internal import EventLoop
internal import Raft

/// A connection that a peer has dialled: checks the peer, answers its hello, then only receives.
final class IncomingConnection: SecureConnectionOwner {
    struct Peer: Equatable {
        let id: NodeID
        let channel: Channel
        /// The peer did not dial another life of this node. Connections for different lives don't replace each other.
        let isForThisLife: Bool
    }

    /// Once it is welcome.
    private(set) var peer: Peer?
    let remoteAddress: String
    private let tcp: TCPConnection
    private unowned let transport: PeerTransport
    private(set) var connection: SecureConnection?
    private var deadline: Timer?

    init(_ tcp: TCPConnection, transport: PeerTransport) {
        self.tcp = tcp
        self.transport = transport
        remoteAddress = tcp.remoteAddress
    }

    func start() {
        let timeout = transport.configuration.handshakeTimeoutMilliseconds
        do {
            let deadline = try Timer(loop: transport.loop) { [unowned self] in
                end(ConnectionFailure("no hello within \(timeout) ms"))
            }
            self.deadline = deadline
            deadline.start(afterMilliseconds: timeout)
            let connection = try SecureConnection(
                tcp: tcp, context: transport.context, role: .acceptor, flusher: transport.flusher, owner: self)
            self.connection = connection
            connection.start()
        } catch {
            end(ConnectionFailure("\(error)"))
        }
    }

    /// Does not call the transport back.
    func close() {
        deadline?.close()
        deadline = nil
        connection?.close()
        tcp.close()
    }

    private func end(_ failure: ConnectionFailure) {
        close()
        transport.ended(self, failure)
    }

    // MARK: Events of the connection

    func handshakeEnded(_ connection: SecureConnection) {}

    func received(_ frame: UnsafeRawBufferPointer, on connection: SecureConnection) {
        if let peer {
            return transport.deliver(.frame(frame, from: peer.id, peer.channel))
        }
        let hello: Hello
        do throws(ConnectionFailure) {
            hello = try Hello(decoding: frame)
        } catch {
            return end(error)
        }
        var refusal = hello.refusal(by: transport.configuration)
        let id = NodeID(validating: hello.from)
        if refusal == nil, let id, !connection.tls.peerHas(uri: transport.certificateURI(of: id)) {
            refusal = "the certificate shown is not \(transport.certificateURI(of: id))"
        }
        guard refusal == nil, let id, let channel = Channel(rawValue: hello.channel) else {
            let reason = refusal ?? "the hello makes no sense"
            connection.send(HelloAnswer.refused(reason).encode())
            connection.close(flushing: true)
            return end(ConnectionFailure(reason))
        }
        deadline?.close()
        deadline = nil
        connection.decoder.maxFrameBytes = transport.configuration.maxFrameBytes
        peer = Peer(id: id, channel: channel, isForThisLife: hello.to == transport.configuration.nodeID.rawValue)
        connection.send(HelloAnswer.welcome(transport.configuration.nodeID).encode())
        transport.welcomed(self, guestAddress: PeerAddress(hello.guestAddress))
    }

    func ended(_ connection: SecureConnection, _ failure: ConnectionFailure) { end(failure) }
}
