import Basics
import Detection

/// How many different values a field has and how often they recur, in about 200 KB.
///
/// It counts the values whose hash begins with `level` zeros, and raises the level when it is full (P. Gibbons,
/// "Distinct sampling", 2001). That can miss a few stolen cards among millions that are used once, so a small cache also
/// finds the values that recur soon.
struct ValueSample: Sendable {
    struct Tally: Sendable {
        var payments = 0
        var declined = 0
        /// The payments of guests, and those of another customer than the one before.
        var customerChanges = 0
        var lastUser: UInt64 = 0

        mutating func add(_ event: PaymentEvent) {
            if payments > 0, event.userKey == 0 || event.userKey != lastUser { customerChanges += 1 }
            if event.outcome == .declined { declined += 1 }
            payments += 1
            lastUser = event.userKey
        }
    }

    private static let capacity = 2_048

    private(set) var tallies: [UInt64: Tally] = [:]
    private var level = 0
    private var recent = [(hash: UInt64, user: UInt64)](repeating: (0, 0), count: capacity)
    private var recentChanges = 0

    /// Exact up to the capacity.
    var distinct: Int { tallies.count << level }
    /// How often a value has come again from another customer.
    var sharedUses: Int { max(recentChanges, tallies.values.reduce(0) { $0 + $1.customerChanges } << level) }

    mutating func add(_ fingerprint: UInt64, of event: PaymentEvent) {
        var mixer = SeededRandom(seed: fingerprint)
        let hash: UInt64 = mixer.next()
        let slot = Int(hash % UInt64(Self.capacity))
        if recent[slot].hash == hash, event.userKey == 0 || event.userKey != recent[slot].user { recentChanges += 1 }
        recent[slot] = (hash, event.userKey)
        guard hash.leadingZeroBitCount >= level else { return }
        tallies[hash, default: Tally()].add(event)
        while tallies.count > Self.capacity {
            level += 1
            tallies = tallies.filter { $0.key.leadingZeroBitCount >= level }
        }
    }
}
