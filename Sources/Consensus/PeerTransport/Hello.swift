internal import Basics
package import Raft

/// The first frame of the dialler: its identity, the node that it wants to reach, and the channel.
package struct Hello: Equatable {
    /// The longest hello or answer, in bytes: an unknown peer may not send more.
    package static let maxBytes = 1024
    static let magic: UInt32 = 0x5442_4452  // "RDBT" in the order of the wire

    package var version: UInt16
    package var clusterID: String
    /// Node ids with their lives.
    package var from: UInt64
    package var to: UInt64
    package var channel: UInt8
    /// Where the dialler can be dialled if it is no member; empty: it must be one. At most 300 bytes.
    package var guestAddress: String

    package init(
        version: UInt16, clusterID: String, from: UInt64, to: UInt64, channel: UInt8, guestAddress: String = ""
    ) {
        self.version = version
        self.clusterID = clusterID
        self.from = from
        self.to = to
        self.channel = channel
        self.guestAddress = guestAddress
    }

    package func encode() -> [UInt8] {
        var writer = ByteWriter(reservingCapacity: 128)
        writer.write(Self.magic)
        writer.write(version)
        writer.writeString(clusterID)
        writer.write(from)
        writer.write(to)
        writer.write(channel)
        writer.writeString(guestAddress)
        return writer.bytes
    }

    /// Another protocol version may have another format: then only the version is read.
    package init(decoding bytes: UnsafeRawBufferPointer) throws(ConnectionFailure) {
        do throws(MalformedBytes) {
            var reader = ByteReader(bytes)
            guard try reader.read(UInt32.self) == Self.magic else {
                throw MalformedBytes(offset: 0, reason: "wrong magic")
            }
            let version = try reader.read(UInt16.self)
            guard version == PeerTransportConfiguration.protocolVersion else {
                self.init(version: version, clusterID: "", from: 0, to: 0, channel: 0)
                return
            }
            self.init(
                version: version, clusterID: try reader.readString(), from: try reader.read(), to: try reader.read(),
                channel: try reader.read(), guestAddress: try reader.readString())
            guard reader.isAtEnd else { throw MalformedBytes(offset: reader.offset, reason: "bytes left over") }
        } catch {
            throw ConnectionFailure("not a hello: \(error)")
        }
    }

    /// Why the peer is refused; nil if it is welcome. The certificate is checked elsewhere.
    func refusal(by configuration: PeerTransportConfiguration) -> String? {
        let ownVersion = PeerTransportConfiguration.protocolVersion
        guard version == ownVersion else {
            return "protocol version \(version) is spoken, this node speaks \(ownVersion)"
        }
        guard clusterID == configuration.clusterID else { return "this node belongs to another cluster" }
        let own = configuration.nodeID
        guard let to = NodeID(validating: to), let from = NodeID(validating: from) else {
            return "a node without a number"
        }
        // The peer may want to reach another life of this node: the answer names the present one.
        guard to.number == own.number else { return "node \(to.number) is meant, this is node \(own.number)" }
        guard from.number != own.number else { return "node \(from.number) is this node's own number" }
        guard configuration.peers.keys.contains(where: { $0.number == from.number }) || PeerAddress(guestAddress) != nil
        else {
            return "node \(from.number) is not a member"
        }
        guard Channel(rawValue: channel) != nil else { return "channel \(channel) is unknown" }
        return nil
    }
}

/// The acceptor's answer to a hello: the only frame that an acceptor ever sends.
package enum HelloAnswer: Equatable {
    /// By this node, which may be another life of the one that the dialler wanted.
    case welcome(NodeID)
    case refused(String)

    package func encode() -> [UInt8] {
        var writer = ByteWriter(reservingCapacity: 64)
        writer.write(Hello.magic)
        writer.write(PeerTransportConfiguration.protocolVersion)
        switch self {
        case .welcome(let node):
            writer.write(UInt8(1))
            writer.write(node.rawValue)
        case .refused(let reason):
            writer.write(UInt8(2))
            writer.writeString(String(reason.unicodeScalars.prefix(200)))
        }
        return writer.bytes
    }

    /// Magic, version and verdict have the same place in all versions.
    package init(decoding bytes: UnsafeRawBufferPointer) throws(ConnectionFailure) {
        do throws(MalformedBytes) {
            var reader = ByteReader(bytes)
            guard try reader.read(UInt32.self) == Hello.magic else {
                throw MalformedBytes(offset: 0, reason: "wrong magic")
            }
            _ = try reader.read(UInt16.self)
            switch try reader.read(UInt8.self) {
            case 1:
                guard let node = NodeID(validating: try reader.read()) else {
                    throw MalformedBytes(offset: 7, reason: "a node without a number")
                }
                self = .welcome(node)
            case 2: self = .refused(try reader.readString())
            case let verdict: throw MalformedBytes(offset: 6, reason: "unknown verdict \(verdict)")
            }
        } catch {
            throw ConnectionFailure("not an answer to a hello: \(error)")
        }
    }
}
