import Ledger
import Security

/// The erasures that a restore must repeat. Each has a file of its own, is in the log, and is listed by the full backups
/// after it. Any of the three is enough. Erasures are numbered, so the loss of all three shows.
struct LaterErasures {
    /// Oldest first.
    private(set) var all: [RepeatedErasure] = []
    private(set) var warnings: [String] = []

    /// Throws if the only copy of an erasure is damaged.
    init(after state: ControlState, _ plan: RestorePlan, _ later: LaterProtections?, keys: KeyRing) throws {
        var erasures: [Erasure] = []
        let count = state.privacy.erasureCount
        let oldestKnown = state.privacy.erasures.first?.number ?? 0
        var known = Set(state.privacy.erasures.map(\.request))
        for erasure in later?.listed?.erasures ?? [] where erasure.number >= oldestKnown {
            if known.insert(erasure.request).inserted { erasures.append(erasure) }
        }
        var damage: [UInt64: BackupError] = [:]
        // A descendant gives out numbers again that the lost members had used, so the request decides what is known.
        for name in try plan.archive.names(in: .erasures, after: Archive.name(oldestKnown)) {
            let (number, request) = Archive.numbers(of: name)
            guard !known.contains(request) else { continue }
            do {
                let erasure = try plan.archive.erasure(named: name, keys: keys) { writer in
                    guard writer != state.timeline?.id else { return number > count }
                    // What an ancestor has erased after the recovery's entry is not part of this history.
                    return writer.map { state.timeline?.includes($0) != true && !plan.isForeign($0) } ?? false
                }
                if let erasure, known.insert(erasure.request).inserted { erasures.append(erasure) }
            } catch let error as BackupError where error.isDamage {
                if number > count { damage[number] = error }
            }
        }
        let onlyLogged = (later?.loggedErasures ?? []).filter { known.insert($0.request).inserted }
        all = (erasures.map(RepeatedErasure.init) + onlyLogged).sorted { $0.time < $1.time }

        let found = Set(erasures.map(\.number))
        let last = (plan.laterFulls.compactMap(\.erasures) + found).max() ?? 0
        let gaps = Set(stride(from: count + 1, through: last, by: 1)).union(damage.keys).subtracting(found).sorted()
        var unmatched = onlyLogged
        // An entry does not say its erasure's number, but its time must lie between those of the gap's neighbours.
        let lost = gaps.filter { number in
            let earliest = erasures.filter { $0.number < number }.map(\.timeMicroseconds).max() ?? .min
            let laterTimes =
                erasures.filter { $0.number > number }.map(\.timeMicroseconds)
                + plan.laterFulls.filter { $0.erasures ?? 0 >= number }.map(\.timeMicroseconds)
            let latest = laterTimes.min() ?? .max
            guard let match = unmatched.firstIndex(where: { earliest <= $0.time && $0.time <= latest }) else {
                return true
            }
            unmatched.remove(at: match)
            return false
        }
        if let error = lost.lazy.compactMap({ damage[$0] }).first {
            throw BackupError.damage("\(error). To restore without it, delete the file and erase that customer again")
        }
        warnings = lost.map { "the file of erasure \($0) is missing: erase that customer again" }
    }
}

struct RepeatedErasure {
    let request: UInt64
    let userKeys: [UInt64]
    let payments: UInt64
    let author: String
    let time: Int64
}

extension RepeatedErasure {
    fileprivate init(_ erasure: Erasure) {
        self.init(
            request: erasure.request, userKeys: erasure.userKeys, payments: erasure.payments, author: erasure.author,
            time: erasure.timeMicroseconds)
    }
}
