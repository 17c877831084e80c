public import EventLoop
public import Raft

/// What a connection between two nodes carries. Each channel has its own TCP connection in each direction, so that
/// small urgent frames never wait behind large ones.
public enum Channel: UInt8, CaseIterable, Hashable, Sendable, CustomStringConvertible {
    case control = 1
    case bulk = 2
    /// Pieces of snapshots.
    case snapshot = 3

    /// The name of the case.
    public var description: String { ["control", "bulk", "snapshot"][Int(rawValue) - 1] }
}

/// Where a node listens for its peers.
public struct PeerAddress: Hashable, Sendable, CustomStringConvertible {
    /// An IPv4 or IPv6 address, or a name.
    public var host: String
    /// 1...65535.
    public var port: Int

    public init(host: String, port: Int) {
        self.host = host
        self.port = port
    }

    /// Reads `host:port`; an IPv6 address is in brackets.
    public init?(_ text: String) {
        guard let colon = text.lastIndex(of: ":"), let port = Int(text[text.index(after: colon)...]),
            (1...65535).contains(port)
        else { return nil }
        var host = text[..<colon]
        if host.hasPrefix("["), host.hasSuffix("]") {
            host = host.dropFirst().dropLast()
        } else if host.contains(":") {
            return nil
        }
        guard !host.isEmpty else { return nil }
        self.init(host: String(host), port: port)
    }

    public var description: String { host.contains(":") ? "[\(host)]:\(port)" : "\(host):\(port)" }
}

/// How a node reaches its peers and proves its identity.
public struct PeerTransportConfiguration: Sendable {
    /// The version of hello, answer and framing; a peer that speaks another is refused.
    public static let protocolVersion: UInt16 = 2

    /// 1...64 letters, digits, `-`, `_` or `.` of ASCII.
    public var clusterID: String
    /// With its life; the certificate proves the number alone.
    public var nodeID: NodeID
    /// An IPv4 or IPv6 address to listen at, or a name.
    public var listenHost: String
    /// 0...65535; zero lets the kernel choose.
    public var listenPort: Int
    /// The other members of the cluster when the transport starts: see `PeerTransport.setPeers`.
    public var peers: [NodeID: PeerAddress]
    /// Where else some of them may be: see `PeerTransport.suggest`.
    public var otherAddresses: [NodeID: [PeerAddress]] = [:]
    /// Where nodes that do not know this one yet can dial it; nil: they refuse it.
    public var guestAddress: PeerAddress?
    /// PEM file: this node's certificate, then any intermediates. Its subject alternative names must hold the URI
    /// `redoubt://<clusterID>/node/<number>`.
    public var certificatePath: String
    /// PEM file: the private key of the certificate.
    public var keyPath: String
    /// PEM file: the authorities that sign the certificates of all nodes of the cluster, and no others.
    public var authorityPath: String
    /// The longest frame sent or taken, in bytes: 1 KiB...1 GiB.
    public var maxFrameBytes = 16 << 20
    /// Bytes that may wait for one peer on one channel; at least one frame of the longest kind.
    public var maxQueuedBytes = 64 << 20
    /// The first wait before dialling a peer again. At least 1.
    public var reconnectMinMilliseconds = 20
    /// The longest wait before dialling a peer again.
    public var reconnectMaxMilliseconds = 500
    /// How long connecting, TLS and hello may take together. At least 1.
    public var handshakeTimeoutMilliseconds = 3000
    /// A peer that has acknowledged no bytes for this long is dialled again, except on the snapshot channel. At least
    /// 1.
    public var acknowledgementTimeoutMilliseconds = 1000
    /// Incoming connections that have not said hello yet; one more closes the oldest. At least 1.
    public var maxPendingConnections = 64

    public init(
        clusterID: String, nodeID: NodeID, listenHost: String, listenPort: Int, peers: [NodeID: PeerAddress],
        certificatePath: String, keyPath: String, authorityPath: String
    ) {
        self.clusterID = clusterID
        self.nodeID = nodeID
        self.listenHost = listenHost
        self.listenPort = listenPort
        self.peers = peers
        self.certificatePath = certificatePath
        self.keyPath = keyPath
        self.authorityPath = authorityPath
    }

    func validate(_ peers: [NodeID: PeerAddress]) throws(PeerTransportError) {
        try require(peers[nodeID] == nil, "peers", "must not hold the node itself (\(nodeID))")
        for (id, address) in peers {
            try require((1...65535).contains(address.port), "peers[\(id)].port", "must be 1...65535")
            try require(!address.host.isEmpty, "peers[\(id)].host", "must not be empty")
        }
    }

    private func require(_ condition: Bool, _ field: String, _ rule: String) throws(PeerTransportError) {
        if !condition { throw .invalid(field: field, rule: rule) }
    }

    func validate() throws(PeerTransportError) {
        try require(
            (1...64).contains(clusterID.utf8.count)
                && clusterID.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "-_.".contains($0)) },
            "clusterID",
            "must be 1 to 64 ASCII letters, digits, '-', '_' or '.'")
        try require((0...65535).contains(listenPort), "listenPort", "must be 0...65535")
        try validate(peers)
        try require((1024...(1 << 30)).contains(maxFrameBytes), "maxFrameBytes", "must be 1024...1073741824")
        try require(
            maxQueuedBytes >= maxFrameBytes + FrameQueue.headerBytes, "maxQueuedBytes",
            "must hold one frame of maxFrameBytes and its header")
        try require(reconnectMinMilliseconds >= 1, "reconnectMinMilliseconds", "must be positive")
        try require(
            reconnectMaxMilliseconds >= reconnectMinMilliseconds, "reconnectMaxMilliseconds",
            "must not be below reconnectMinMilliseconds")
        try require(handshakeTimeoutMilliseconds >= 1, "handshakeTimeoutMilliseconds", "must be positive")
        try require(
            acknowledgementTimeoutMilliseconds >= 1, "acknowledgementTimeoutMilliseconds", "must be positive")
        try require(maxPendingConnections >= 1, "maxPendingConnections", "must be positive")
    }
}

/// Why a node can't start its transport.
public enum PeerTransportError: Error, Equatable, Sendable, CustomStringConvertible {
    /// A field of the configuration breaks a rule.
    case invalid(field: String, rule: String)
    /// A certificate or key can't be used.
    case credentials(path: String, reason: String)
    /// OpenSSL refuses to work.
    case tls(reason: String)
    /// The peer port can't be opened.
    case listen(EventLoopError)

    public var description: String {
        switch self {
        case .invalid(let field, let rule): "\(field) \(rule)"
        case .credentials(let path, let reason): "\(path): \(reason)"
        case .tls(let reason): "TLS: \(reason)"
        case .listen(let error): "peer port: \(error)"
        }
    }
}

/// Why one connection ended, in words for the log.
package struct ConnectionFailure: Error, Equatable, CustomStringConvertible {
    package let description: String

    init(_ description: String) { self.description = description }
}
