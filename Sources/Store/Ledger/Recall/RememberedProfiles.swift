public import Basics

/// How many profiles a cluster has kept before version 0.4. Only that version's replays read it, from the state.
public struct RememberedProfiles: Sendable, Equatable {
    let users: Int
    let merchants: Int
}

extension RememberedProfiles: ByteCodable {
    public func encode(into writer: inout ByteWriter) { writer.put(UInt32(users), UInt32(merchants)) }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        users = Int(try reader.read(UInt32.self))
        merchants = Int(try reader.read(UInt32.self))
        guard min(users, merchants) >= 2 else {
            throw MalformedBytes(offset: reader.offset, reason: "no room for profiles")
        }
    }
}
