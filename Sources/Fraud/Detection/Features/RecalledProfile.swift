public import Basics

/// A customer's profile that was made again from stored payments, because a version before 0.4 had forgotten it.
///
/// It depends on nothing but those payments, so a backtest makes the same one. Each payment counts with its outcome and
/// its label from the start. Nobody knows any more what its merchant's profile was, so the five fields of its token that
/// describe the merchant are those of an unknown one.
public struct RecalledProfile: Sendable, Equatable {
    private static let blank = Profiles(version: .v0_4)

    public let userKey: UInt64
    public private(set) var profile = UserProfile()
    /// A profile keeps only the latest eight.
    fileprivate var frauds: UInt32 = 0

    public init(userKey: UInt64) { self.userKey = userKey }

    /// In the order of the log. Guests and other events than payments have no part in a profile.
    public mutating func add(_ facts: PaymentFacts) {
        let event = facts.event
        guard event.kind == .payment, event.userKey != 0 else { return }
        let token = Self.blank.observe(event, user: profile.count > 0 ? profile : nil, merchant: nil).token
        profile.state.foldAttempt(event, token)
        profile.state.conclude(facts)
        profile.state.foldLabel(at: event.occurredAtMicroseconds, from: nil, to: facts.verdict)
        if facts.verdict == .fraud { frauds += 1 }
    }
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
    /// The number of payments in each of these customers' profiles; zero without one.
    public func paymentCounts(of users: [UInt64]) -> [UInt64: Int64] {
        users.reduce(into: [:]) { $0[$1] = self[user: $1]?.count ?? 0 }
    }

    /// Replaces the customers' profiles. Their cells in counters stay.
    public mutating func restore(_ recalled: [RecalledProfile]) {
        records.prefetch(recalled.map { RecordKey(.user, $0.userKey) })
        for customer in recalled {
            changeUser(customer.userKey) { $0 = customer.profile }
            // This number had a memory of its own, so it may have outlived the profile.
            let mark = OriginProfile.mark(ofUser: customer.userKey)
            if customer.frauds > records[fraudsOf: mark] { records[fraudsOf: mark] = customer.frauds }
        }
    }
}
