import Basics

/// How many different values a field has and how often they recur, in about 100 KB.
///
/// It counts the values whose hash begins with `level` zeros, and raises the level when it is full (P. Gibbons,
/// "Distinct sampling", 2001). That can miss a few stolen cards among millions that are used once, so a small cache also
/// finds the values that recur soon.
struct ValueSample: Sendable {
    struct Tally: Sendable {
        var payments = 0
        var declined = 0

        mutating func add(isDeclined: Bool) {
            payments += 1
            if isDeclined { declined += 1 }
        }
    }

    private static let capacity = 2_048

    private(set) var tallies: [UInt64: Tally] = [:]
    private var level = 0
    private var recent = [UInt64](repeating: 0, count: capacity)
    private var recentRepeats = 0

    /// Exact up to the capacity.
    var distinct: Int { tallies.count << level }
    /// The payments whose value an earlier one had.
    var repeats: Int { max(recentRepeats, tallies.values.reduce(0) { $0 + $1.payments - 1 } << level) }

    mutating func add(_ fingerprint: UInt64, isDeclined: Bool) {
        var mixer = SeededRandom(seed: fingerprint)
        let hash: UInt64 = mixer.next()
        let slot = Int(hash % UInt64(Self.capacity))
        if recent[slot] == hash { recentRepeats += 1 }
        recent[slot] = hash
        guard hash.leadingZeroBitCount >= level else { return }
        tallies[hash, default: Tally()].add(isDeclined: isDeclined)
        while tallies.count > Self.capacity {
            level += 1
            tallies = tallies.filter { $0.key.leadingZeroBitCount >= level }
        }
    }
}
