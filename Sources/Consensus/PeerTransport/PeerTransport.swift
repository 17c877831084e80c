public import EventLoop
public import Logging
public import Raft

/// What the transport reports, on the loop.
public enum PeerEvent {
    /// The outgoing connection to the peer was welcomed: frames can be sent.
    case connected(NodeID, Channel)
    /// There is another life of the peer's number at its address. Comes just before that life is `connected`; frames to
    /// the missing life can't be sent.
    case otherLife(NodeID, insteadOf: NodeID)
    /// An established connection with the peer ended, outgoing or incoming: a hint that the peer may be gone. When a
    /// peer fails, there are up to two of these for each channel. There are none for failed attempts to reach it, nor
    /// for an incoming connection that the peer has replaced by a newer one.
    case lost(NodeID, Channel)
    /// A complete frame, borrowed for the call. The sender may be a life of a known number that is not among the peers:
    /// it has only proved its number.
    case frame(UnsafeRawBufferPointer, from: NodeID, Channel)
}

/// Carries frames between the nodes of a cluster, over TCP with mutual TLS 1.3.
///
/// For each peer and channel there is one connection that this node dials and sends on, and one that the peer dials and
/// sends on. Frames of one connection arrive complete and in order, or the connection is lost. Then its queued frames
/// are dropped; the transport never sends a frame again. Both sides prove their node number and cluster by certificate.
///
/// Confined to its loop. `send`, `start` and `stop` never call the handler.
public final class PeerTransport {
    /// Nodes that are dialled without being peers.
    private static let maxGuests = 16

    private struct Key: Hashable {
        let peer: NodeID
        let channel: Channel
    }

    /// Lives of one number that may be connected on one channel; one more closes the oldest.
    private static let maxLives = 4
    /// Addresses at which a peer is tried beside its own.
    private static let maxOtherAddresses = 2

    let loop: EventLoop
    private(set) var configuration: PeerTransportConfiguration
    private(set) var context: TLSContext
    let flusher: Flusher
    let logger: Logger
    /// Called on the loop; it may send, and it may stop the transport.
    public var handler: (PeerEvent) -> Void
    private var listener: TCPListener?
    private var links: [Key: OutgoingLink] = [:]
    /// Connections of peers that are welcome, oldest first.
    private var incoming: [IncomingConnection] = []
    /// Incoming connections that have not said hello yet, oldest first.
    private var pending: [IncomingConnection] = []
    /// Nodes that dialled this one without being its peers, with their addresses.
    private var guests: [NodeID: PeerAddress] = [:]
    private var isRunning = false
    private var refusalLimiter = LogLimiter(linesPerWindow: 10, windowMilliseconds: 10_000)

    /// Loads certificate, key and authority, and checks that the certificate is this node's.
    public init(
        loop: EventLoop, configuration: PeerTransportConfiguration, logger: Logger,
        handler: @escaping (PeerEvent) -> Void
    ) throws(PeerTransportError) {
        loop.preconditionCurrent()
        try configuration.validate()
        self.loop = loop
        self.configuration = configuration
        self.logger = logger
        self.handler = handler
        flusher = Flusher(loop: loop)
        context = try Self.context(configuration)
    }

    /// Throws if an address, the certificate, its key or the authority cannot be used.
    public static func check(_ configuration: PeerTransportConfiguration) throws(PeerTransportError) {
        try configuration.validate()
        _ = try context(configuration)
    }

    /// Reads the certificate, its key and the authorities. On any thread.
    package static func context(_ configuration: PeerTransportConfiguration) throws(PeerTransportError) -> TLSContext {
        try TLSContext(
            certificatePath: configuration.certificatePath, keyPath: configuration.keyPath,
            authorityPath: configuration.authorityPath,
            requiredURI: certificateURI(of: configuration.nodeID, clusterID: configuration.clusterID))
    }

    /// Makes new connections with these certificates. Connections stay, unless the new authorities do not vouch for the
    /// peer: those are reported as lost, and made again.
    ///
    /// - Throws: `credentials` if the node would cut itself off, and nothing changes.
    package func use(_ new: TLSContext) throws(PeerTransportError) {
        loop.preconditionCurrent()
        if let objection = new.objectionToOwnCertificate, context.objectionToOwnCertificate == nil {
            throw .credentials(
                path: configuration.certificatePath,
                reason: "peers that trust \(configuration.authorityPath) would refuse it: \(objection)")
        }
        context = new
        for connection in links.values.map(\.anyConnection) + (incoming + pending).map(\.connection) {
            connection?.end(unlessTrustedBy: new)
        }
    }

    /// The subject alternative name, of type URI, that a node's certificate must have.
    private static func certificateURI(of node: NodeID, clusterID: String) -> String {
        "redoubt://\(clusterID)/node/\(node.number)"
    }
    func certificateURI(of node: NodeID) -> String { Self.certificateURI(of: node, clusterID: configuration.clusterID) }

    /// Listens, and dials every peer. Once.
    public func start() throws(PeerTransportError) {
        loop.preconditionCurrent()
        precondition(!isRunning && links.isEmpty, "a peer transport starts once")
        if let objection = context.objectionToOwnCertificate {
            logger.warning("peers may refuse the certificate \(configuration.certificatePath): \(objection)")
        }
        do throws(EventLoopError) {
            listener = try TCPListener(
                loop: loop, host: configuration.listenHost, port: configuration.listenPort
            ) { [unowned self] tcp in accepted(tcp) }
            isRunning = true
            for (peer, address) in configuration.peers { try startLinks(to: peer, at: address) }
        } catch {
            stop()
            throw .listen(error)
        }
    }

    private func startLinks(to peer: NodeID, at address: PeerAddress) throws(EventLoopError) {
        for channel in Channel.allCases {
            let link = OutgoingLink(peer: peer, address: address, channel: channel, transport: self)
            links[Key(peer: peer, channel: channel)] = link
            try link.start()
        }
    }

    /// Replaces the peers: dials those that are new or have another address, and closes all connections of those that
    /// are removed, without an event. Others are not affected, nor is a peer that is already connected at its new address.
    /// A peer that does not answer at its new address is tried at the former one too. Between `start` and `stop`.
    ///
    /// Two lives of one number may be peers at once. If they have the same address, the life that answers is reached.
    /// - Throws: `invalid`, and nothing changes.
    public func setPeers(_ peers: [NodeID: PeerAddress]) throws(PeerTransportError) {
        loop.preconditionCurrent()
        precondition(isRunning, "peers change between start and stop")
        try configuration.validate(peers)
        // Not all nodes reach a peer at the same address.
        for (peer, address) in configuration.peers where peers[peer].map({ $0 != address }) ?? false {
            remember(address, of: peer)
        }
        configuration.peers = peers
        configuration.otherAddresses = configuration.otherAddresses.filter { peers[$0.key] != nil }
        guests = guests.filter { peers[$0.key] == nil }
        for (key, link) in links {
            if let address = peers[key.peer] ?? guests[key.peer], link.keepsConnection(at: address) { continue }
            links[key] = nil
            link.stop()
        }
        closeIncoming { peer in guests[peer.id] == nil && !peers.keys.contains { $0.number == peer.id.number } }
        do throws(EventLoopError) {
            for (peer, address) in peers where links[Key(peer: peer, channel: .control)] == nil {
                try startLinks(to: peer, at: address)
            }
        } catch {
            throw .listen(error)
        }
    }

    /// The peer may also be at this address: it is tried in turn with the others. Only the peer's present life is accepted
    /// there, so a wrong address does no harm. Ignored for nodes that are not peers.
    public func suggest(_ address: PeerAddress, for peer: NodeID) {
        loop.preconditionCurrent()
        guard isRunning, let own = configuration.peers[peer], own != address else { return }
        guard configuration.otherAddresses[peer]?.contains(address) != true else { return }
        remember(address, of: peer)
        for link in links.values where link.peer == peer { link.dialNext(at: address) }
    }

    private func remember(_ address: PeerAddress, of peer: NodeID) {
        let others = (configuration.otherAddresses[peer] ?? []).filter { $0 != address }
        configuration.otherAddresses[peer] = (others + [address]).suffix(Self.maxOtherAddresses)
    }

    /// The peers that are connected at another address than their own.
    public var relocatedPeers: [NodeID: PeerAddress] {
        loop.preconditionCurrent()
        var found: [NodeID: PeerAddress] = [:]
        for (key, link) in links where key.channel == .control && link.isRelocated { found[key.peer] = link.target }
        return found
    }

    /// At which the link tries its peer in turn.
    func addresses(of link: OutgoingLink) -> [PeerAddress] {
        [link.address] + (configuration.otherAddresses[link.peer] ?? []).filter { $0 != link.address }
    }

    /// Closes everything at once, without further events, and drops queued frames. Stopping twice does nothing. The
    /// transport must be stopped before it is released.
    public func stop() {
        loop.preconditionCurrent()
        isRunning = false
        listener?.close()
        for link in links.values { link.stop() }
        for connection in incoming + pending { connection.close() }
        incoming = []
        pending = []
    }

    /// The port that peers dial: chosen by the kernel if zero was configured. Zero before `start`.
    public var listenPort: Int { listener?.port ?? 0 }

    // MARK: Sending

    /// Queues a frame of 1...`maxFrameBytes` bytes; it goes out at the end of the loop's turn.
    ///
    /// - Returns: false if there is no connection or the queue is at its bound; the frame is then dropped.
    public func send(_ frame: [UInt8], to peer: NodeID, over channel: Channel) -> Bool {
        loop.preconditionCurrent()
        precondition(
            (1...configuration.maxFrameBytes).contains(frame.count), "a frame has 1 to maxFrameBytes bytes")
        guard let connection = connection(to: peer, over: channel),
            connection.queuedBytes + FrameQueue.headerBytes + frame.count <= configuration.maxQueuedBytes
        else { return false }
        connection.send(frame)
        return true
    }

    /// Bytes accepted by `send` that the kernel has not taken yet.
    public func queuedBytes(to peer: NodeID, over channel: Channel) -> Int {
        loop.preconditionCurrent()
        return connection(to: peer, over: channel)?.queuedBytes ?? 0
    }

    /// Whether `send` has a connection.
    public func isConnected(to peer: NodeID, over channel: Channel) -> Bool {
        loop.preconditionCurrent()
        return connection(to: peer, over: channel) != nil
    }

    /// The nodes that `send` has a connection to, with their present lives.
    public func connectedPeers(over channel: Channel) -> [NodeID] {
        loop.preconditionCurrent()
        return links.values.compactMap { $0.channel == channel && $0.connection != nil ? $0.connectedNode : nil }
    }

    /// That of the node's own link, or else of a link that has found it instead of another life of its number.
    private func connection(to peer: NodeID, over channel: Channel) -> SecureConnection? {
        if let link = links[Key(peer: peer, channel: channel)] {
            return link.connectedNode == peer ? link.connection : nil
        }
        return links.values.first { $0.channel == channel && $0.connectedNode == peer }?.connection
    }

    /// The link has found `node` at its peer's address. False if another link is for that node.
    func mayConnect(_ link: OutgoingLink, to node: NodeID) -> Bool {
        links[Key(peer: node, channel: link.channel)] == nil
            && !links.values.contains { $0 !== link && $0.channel == link.channel && $0.connectedNode == node }
    }

    /// Another life of the link's peer whose own link is connected where this one would dial.
    func otherLife(atTargetOf link: OutgoingLink) -> NodeID? {
        links.values.first {
            $0.peer.number == link.peer.number && $0.channel == link.channel && $0.target == link.target
                && $0.connectedNode == $0.peer
        }?.peer
    }

    func deliver(_ event: PeerEvent) { if isRunning { handler(event) } }

    // MARK: Incoming

    private func accepted(_ tcp: TCPConnection) {
        // In a flood of unknown connections the oldest is closed: a peer needs only milliseconds to say hello.
        if pending.count >= configuration.maxPendingConnections {
            let oldest = pending.removeFirst()
            oldest.close()
            logRefusal(oldest, "more than \(configuration.maxPendingConnections) connections without a hello")
        }
        let connection = IncomingConnection(tcp, transport: self)
        pending.append(connection)
        connection.start()
    }

    /// The peer has proved its identity and is welcome.
    /// - Parameter guestAddress: where it can be dialled if it is no member.
    func welcomed(_ connection: IncomingConnection, guestAddress: PeerAddress?) {
        pending.removeAll { $0 === connection }
        guard let peer = connection.peer else { return }
        // The peer has dialled again, so the older connection is dead even if this kernel has not noticed.
        closeIncoming { $0 == peer }
        let lives = incoming.filter { $0.peer!.id.number == peer.id.number && $0.peer!.channel == peer.channel }
        if lives.count >= Self.maxLives { closeIncoming { $0 == lives[0].peer! } }
        incoming.append(connection)
        if let guestAddress { invite(peer.id, to: guestAddress) }
        for link in links.values where link.peer.number == peer.id.number { link.peerIsAlive() }
    }

    private func closeIncoming(where isObsolete: (IncomingConnection.Peer) -> Bool) {
        for connection in incoming where isObsolete(connection.peer!) { connection.close() }
        incoming.removeAll { isObsolete($0.peer!) }
    }

    /// A node that is not among the peers, at least not in this life and at this address, is dialled as long as it
    /// keeps a connection to this one.
    private func invite(_ peer: NodeID, to address: PeerAddress) {
        let isKnown = links.contains {
            $0.key.peer == peer || $0.key.peer.number == peer.number && $0.value.address == address
        }
        guard !isKnown, guests.count < Self.maxGuests else { return }
        guests[peer] = address
        do {
            try startLinks(to: peer, at: address)
        } catch {
            logger.warning("a guest can't be dialled: \(error)")
            dismiss(peer)
        }
    }

    private func dismiss(_ guest: NodeID) {
        guard guests.removeValue(forKey: guest) != nil else { return }
        for (key, link) in links where key.peer == guest {
            links[key] = nil
            link.stop()
        }
    }

    /// The connection ended, before or after it was welcomed.
    func ended(_ connection: IncomingConnection, _ failure: ConnectionFailure) {
        guard let peer = connection.peer else {
            pending.removeAll { $0 === connection }
            logRefusal(connection, failure.description)
            return
        }
        guard let place = incoming.firstIndex(where: { $0 === connection }) else { return }
        incoming.remove(at: place)
        logger.info("lost the connection of peer \(peer.id), channel \(peer.channel): \(failure)")
        if !incoming.contains(where: { $0.peer!.id == peer.id }) { dismiss(peer.id) }
        // A peer that has only looked for another life of this node goes on sending over its own connection.
        let own = IncomingConnection.Peer(id: peer.id, channel: peer.channel, isForThisLife: true)
        if !incoming.contains(where: { $0.peer == own }) { deliver(.lost(peer.id, peer.channel)) }
    }

    private func logRefusal(_ connection: IncomingConnection, _ reason: String) {
        guard let suppressed = refusalLimiter.admit(nowMilliseconds: loop.nowMilliseconds) else { return }
        let more = suppressed > 0 ? " (\(suppressed) more like it not shown)" : ""
        logger.warning("refused a connection from \(connection.remoteAddress): \(reason)\(more)")
    }
}
