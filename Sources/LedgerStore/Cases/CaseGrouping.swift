import Ledger

/// Divides alerts into cases. Alerts are named by their places in the order of the log.
///
/// Linked alerts are one case for each verdict and one for each analyst. Open alerts join the analyst who has the oldest
/// one. So a case that grows stays with its analyst, and cases of two analysts stay apart when a new alert links them.
struct CaseGrouping: Sendable {
    struct Case: Sendable {
        let state: AlertState
        let assignee: String?
        let first: Int
        var last: Int
        /// The oldest of those with the highest score.
        var top: Int
        var count = 0
        var blocked = 0
        /// In euros.
        var expectedLoss = 0.0
    }

    private struct Part: Hashable {
        let root: Int
        let state: AlertState
        let analyst: String?
    }

    private(set) var cases: [Case] = []
    /// For each alert, the place of its case.
    private(set) var caseOf: [Int] = []
    /// For each alert, the next one of its case.
    private var next: [Int?]

    /// - Parameter runs: the alerts of each are linked.
    init(_ alerts: [CaseAlert], runs: [[Int]]) {
        next = Array(repeating: nil, count: alerts.count)
        let roots = Self.roots(alerts.count, runs)
        var analysts: [Int: String] = [:]
        for place in alerts.indices.reversed() where alerts[place].state == .assigned {
            if let root = roots[place] { analysts[root] = alerts[place].assignee }
        }
        var parts: [Part: Int] = [:]
        cases.reserveCapacity(alerts.count)
        caseOf.reserveCapacity(alerts.count)
        for place in alerts.indices {
            let score = alerts[place].score
            var (state, assignee, number) = (alerts[place].state, alerts[place].assignee, cases.count)
            if let root = roots[place] {
                if state == .open, let analyst = analysts[root] { (state, assignee) = (.assigned, analyst) }
                let part = Part(root: root, state: state, analyst: state == .assigned ? assignee : nil)
                if let known = parts[part] { number = known } else { parts[part] = number }
            }
            if number == cases.count {
                cases.append(Case(state: state, assignee: assignee, first: place, last: place, top: place))
            } else {
                next[cases[number].last] = place
            }
            caseOf.append(number)
            cases[number].last = place
            cases[number].count += 1
            cases[number].blocked += alerts[place].isBlocked ? 1 : 0
            cases[number].expectedLoss += Double(score) * alerts[place].payment.euros
            if score > alerts[cases[number].top].score { cases[number].top = place }
        }
    }

    func places(of found: Case) -> [Int] { Array(sequence(first: found.first) { next[$0] }) }

    /// Union-find. Nil for an alert without links.
    private static func roots(_ count: Int, _ runs: [[Int]]) -> [Int?] {
        var parents = Array(0..<count)
        func root(_ start: Int) -> Int {
            var place = start
            while parents[place] != place {
                parents[place] = parents[parents[place]]
                place = parents[place]
            }
            return place
        }
        for run in runs {
            let common = root(run[0])
            for place in run {
                let own = root(place)
                parents[own] = common
            }
        }
        var found = [Int?](repeating: nil, count: count)
        for place in runs.joined() { found[place] = root(place) }
        return found
    }
}
