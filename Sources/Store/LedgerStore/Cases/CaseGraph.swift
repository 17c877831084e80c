import API
import Ledger

/// Which alerts are linked. Alerts are named by their places in the order of the log.
///
/// A run is two or more alerts with one key, each close in time to the next. Unless it is public, its alerts form a ring,
/// so each of them leads to all others.
struct CaseGraph: Sendable {
    /// A place for each kind of key, or -1.
    private typealias Places = SIMD4<Int32>
    private static let kinds = CaseLink.Kind.allCases

    /// The newest alert of each key. `earlier` leads from it to the others.
    private var newest: [CaseKey: Int32] = [:]
    private var earlier: [Places] = []
    /// For each alert, the next one of each of its rings.
    private var rings: [Places] = []
    /// Whether the runs of an origin are public, by the hash of their alerts' positions.
    private var surveyed: [CaseKey: [Int: Bool]] = [:]
    /// Keys whose rings are out of date.
    private var stale: Set<CaseKey> = []

    /// Takes the alert at the next place.
    mutating func append(_ payment: CasePayment) {
        var before = Places(repeating: -1)
        for (lane, kind) in Self.kinds.enumerated() {
            guard let key = payment.key(kind), let last = newest.updateValue(Int32(rings.count), forKey: key) else {
                continue
            }
            before[lane] = last
            stale.insert(key)
        }
        earlier.append(before)
        rings.append(Places(repeating: -1))
    }

    /// Notes that the next update will not have this alert.
    mutating func drop(_ payment: CasePayment) { stale.formUnion(payment.keys) }

    /// Keeps only what is known about origins.
    mutating func removeAlerts() {
        (newest, earlier, rings) = ([:], [], [])
        stale = Set(surveyed.keys)
    }

    mutating func forgetPublicRuns() { surveyed = surveyed.mapValues { runs in runs.filter { !$0.value } } }

    /// Brings the rings up to date. After a failure the next call does the rest.
    /// - Parameter changed: gets at least one alert of each group that has gained or lost a link.
    mutating func update(
        _ alerts: [CaseAlert], from start: Int, changed: inout [Int], _ survey: inout OriginSurvey
    ) throws {
        for key in stale {
            let lane = Self.kinds.firstIndex(of: key.kind)!
            var known: [Int: Bool] = [:]
            for chain in chains(of: key, lane, alerts, from: start) {
                var isLinked = chain.count > 1
                if isLinked, key.isOrigin {
                    let signature = chain.map { alerts[$0].position }.hashValue
                    var isPublic = surveyed[key]?[signature]
                    if isPublic == nil { isPublic = try survey.isPublic(key, of: chain.map { alerts[$0] }) }
                    known[signature] = isPublic
                    isLinked = isPublic == false
                }
                // A ring that has lost or gained an alert has another link in each of its parts.
                for (number, place) in chain.enumerated() {
                    let next: Int32 = isLinked ? Int32(chain[(number + 1) % chain.count]) : -1
                    if rings[place][lane] != next { changed.append(place) }
                    rings[place][lane] = next
                }
            }
            surveyed[key] = known.isEmpty ? nil : known
        }
        stale = []
    }

    /// The alert and all that are linked to it, directly or not, in the order of the log. Marks them as `seen`.
    func group(of place: Int, seen: inout [Bool]) -> [Int] {
        var (found, done) = ([place], 0)
        seen[place] = true
        while done < found.count {
            let own = rings[found[done]]
            for lane in own.indices {
                let next = Int(own[lane])
                guard next >= 0, !seen[next] else { continue }
                seen[next] = true
                found.append(next)
            }
            done += 1
        }
        found.sort()
        return found
    }

    /// What several of these alerts share and are linked by, with the earliest of them; the most common first.
    func links(among places: [Int], _ alerts: [CaseAlert]) -> [(key: CaseKey, count: Int, example: Int)] {
        var shared: [CaseKey: [Int]] = [:]
        for (lane, kind) in Self.kinds.enumerated() {
            for place in places where rings[place][lane] >= 0 {
                shared[alerts[place].payment.key(kind)!, default: []].append(place)
            }
        }
        var found: [(key: CaseKey, count: Int, example: Int)] = []
        for (key, own) in shared where own.count > 1 {
            let earliest = own.min { alerts[$0].payment.time < alerts[$1].payment.time }
            found.append((key, own.count, earliest!))
        }
        return found.sorted { one, other in
            if one.count != other.count { return one.count > other.count }
            return (one.key.kind.rawValue, one.key.value) < (other.key.kind.rawValue, other.key.value)
        }
    }

    /// The alerts of a key in the order of time, divided at the gaps that it does not link.
    private func chains(of key: CaseKey, _ lane: Int, _ alerts: [CaseAlert], from start: Int) -> [[Int]] {
        var own: [(time: Int64, place: Int)] = []
        var next = Int(newest[key] ?? -1)
        while next >= start {
            own.append((alerts[next].payment.time, next))
            next = Int(earlier[next][lane])
        }
        own.sort { ($0.time, $0.place) < ($1.time, $1.place) }
        var found: [[Int]] = []
        for (number, one) in own.enumerated() {
            if number == 0 || one.time - own[number - 1].time > key.gap { found.append([]) }
            found[found.count - 1].append(one.place)
        }
        return found
    }
}
