package import Basics
package import Raft

/// A message of a session that one node has with another node's PostgreSQL.
package struct RelayMessage: Equatable, Sendable {
    package enum Body: Equatable, Sendable {
        // To the serving node.
        case open(atLeast: LogIndex)
        /// An encoded `RemoteStatement`.
        case statement([UInt8])
        case nextChunk
        case ping
        case close

        // From the serving node.
        case chunk([UInt8], isLast: Bool)
        case pong
        /// The session has ended.
        case refused(RelayRefusal)
    }

    /// The first byte. No other message between nodes begins with it; see `PeerFrame`.
    package static let marker: UInt8 = 0xC6
    static let statementByteLimit = 8 << 20
    static let resultByteLimit = 64 << 20
    /// A session has one chunk on its way at a time, so a large result never occupies the event loop for long.
    static let chunkBytes = 256 << 10

    let session: UInt64
    let body: Body

    package init(session: UInt64, _ body: Body) {
        self.session = session
        self.body = body
    }
}

/// Why a node does not answer another's read.
package struct RelayRefusal: Error, Equatable, Sendable {
    package enum Kind: UInt8, Sendable {
        /// The node's database has yet to apply the entry, or is slow to answer. The node may be asked again.
        case behind = 1
        case unable
        /// PostgreSQL cancelled the statement. It would take as long at any other node.
        case cancelled
    }

    let kind: Kind
    let reason: String

    package init(_ kind: Kind, _ reason: String) {
        self.kind = kind
        self.reason = reason
    }
}

extension RelayMessage: ByteCodable {
    private enum Kind: UInt8 {
        case open = 1
        case statement, nextChunk, ping, close, chunk, pong, refused
    }

    package func encode(into writer: inout ByteWriter) {
        writer.put(Self.marker, session)
        switch body {
        case .open(let index): writer.put(Kind.open.rawValue, index.rawValue)
        case .statement(let bytes):
            writer.write(Kind.statement.rawValue)
            writer.writeBlock(bytes)
        case .nextChunk: writer.write(Kind.nextChunk.rawValue)
        case .ping: writer.write(Kind.ping.rawValue)
        case .close: writer.write(Kind.close.rawValue)
        case .chunk(let bytes, let isLast):
            writer.write(Kind.chunk.rawValue)
            writer.writeBlock(bytes)
            writer.put(isLast)
        case .pong: writer.write(Kind.pong.rawValue)
        case .refused(let refusal):
            writer.put(Kind.refused.rawValue, refusal.kind.rawValue)
            writer.writeBlock(Array(refusal.reason.utf8))
        }
    }

    package init(from reader: inout ByteReader) throws(MalformedBytes) {
        guard try reader.read(UInt8.self) == Self.marker else {
            throw MalformedBytes(offset: 0, reason: "no message about a relayed read")
        }
        session = try reader.read()
        switch Kind(rawValue: try reader.read()) {
        case .open: body = .open(atLeast: LogIndex(try reader.read()))
        case .statement: body = .statement(Array(try reader.readBlock()))
        case .nextChunk: body = .nextChunk
        case .ping: body = .ping
        case .close: body = .close
        case .chunk: body = .chunk(Array(try reader.readBlock()), isLast: try reader.next())
        case .pong: body = .pong
        case .refused:
            let kind = RelayRefusal.Kind(rawValue: try reader.read()) ?? .unable
            body = .refused(RelayRefusal(kind, String(decoding: try reader.readBlock(), as: UTF8.self)))
        case nil: throw MalformedBytes(offset: reader.offset, reason: "an unknown kind of message")
        }
    }
}
