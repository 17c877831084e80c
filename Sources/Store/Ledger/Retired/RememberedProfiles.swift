public import Basics

/// Decodes two limits that the upgrade to version 0.4 has stored. Nothing reads them, but they are part of a state's digest.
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
