public import Basics
import RecordStore

/// A customer's profile as a `RecallStep` of version 0.4 carries it.
public struct RecalledProfile: Sendable, Equatable {
    public let userKey: UInt64
    public let profile: UserProfile
    /// A profile keeps only the latest eight.
    fileprivate let frauds: UInt32
}

extension RecalledProfile: ByteCodable {
    public static let minimumByteCount = 12 + UserProfile.minimumByteCount

    public func encode(into writer: inout ByteWriter) { writer.put(userKey, profile, frauds) }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        userKey = try reader.next()
        profile = try reader.next()
        frauds = try reader.next()
    }
}

extension Profiles {
    /// Replaces the customers' profiles. Their cells in counters stay.
    public mutating func restore(_ recalled: [RecalledProfile]) {
        records.prefetch(recalled.map { RecordKey(.user, $0.userKey) })
        for customer in recalled {
            changeUser(customer.userKey) { $0 = customer.profile.state }
            // This number had a memory of its own, so it may have outlived the profile.
            let mark = OriginProfile.mark(ofUser: customer.userKey)
            if customer.frauds > records[fraudsOf: mark] { records[fraudsOf: mark] = customer.frauds }
        }
    }
}
