import API
import Basics
import Detection
import Ledger
import LedgerStore
import Raft
import Testing

private struct PlainPayment {
    let id: TransactionID
    let user, device: String
    let minute: Int
    let score: Float
    let isAlert: Bool
    var state = AlertState.open
    var assignee: String?
    var revision: UInt32 = 0
}

private struct PlainCase: Equatable {
    let state: String
    let assignee: String?
    var score: Float
    var members: [CaseMember]
}

/// The cases that docs/internals/alerts.md describes, from nothing and without the store's code.
private func plainCases(_ payments: [PlainPayment], capacity: Int) -> [PlainCase] {
    let alerts = Array(payments.indices.filter { payments[$0].isAlert }.suffix(capacity))
    func runs(by key: (PlainPayment) -> String) -> [[Int]] {
        var found: [[Int]] = []
        for own in Dictionary(grouping: alerts, by: { key(payments[$0]) }).values {
            var last = -10_000
            for place in own.sorted(by: { payments[$0].minute < payments[$1].minute }) {
                if payments[place].minute - last > 1_440 { found.append([]) }
                found[found.count - 1].append(place)
                last = payments[place].minute
            }
        }
        return found.filter { $0.count > 1 }
    }
    func isPublic(_ run: [Int]) -> Bool {
        let (first, last) = (payments[run[0]], payments[run[run.count - 1]])
        let span: ClosedRange<Int> = (first.minute - 1_500)...(last.minute + 60)
        let suspects = Set(run.map { payments[$0].user })
        var (regulars, others) = (Set<String>(), Set<String>())
        for one in payments.prefix(run.max()!) where !one.isAlert && one.device == first.device {
            guard span.contains(one.minute), !suspects.contains(one.user) else { continue }
            others.insert(one.user)
            if one.minute < first.minute - 60 { regulars.insert(one.user) }
        }
        return regulars.count > 10 || others.count > 5 * run.count
    }
    let (ofUsers, ofDevices) = (runs(by: { $0.user }), runs(by: { $0.device }).filter { !isPublic($0) })
    var groups = Array(payments.indices)
    for run in ofUsers + ofDevices {
        let (joined, common) = (Set(run.map { groups[$0] }), groups[run[0]])
        for place in alerts where joined.contains(groups[place]) { groups[place] = common }
    }
    let assigned = alerts.filter { payments[$0].state == .assigned }
    var (found, numbers) = ([PlainCase](), [String: Int]())
    for place in alerts {
        let alert = payments[place]
        let oldest = assigned.first { groups[$0] == groups[place] }
        let holder = alert.state == .open ? payments[oldest ?? place] : alert
        let part: String = holder.state == .assigned ? holder.assignee! : holder.state.name
        let name = "\(groups[place]) \(part)"
        let number = numbers[name] ?? found.count
        if number == found.count {
            numbers[name] = number
            found.append(PlainCase(state: holder.state.name, assignee: holder.assignee, score: 0, members: []))
        }
        found[number].score = max(found[number].score, alert.score)
        found[number].members.append(CaseMember(id: alert.id, revision: alert.revision))
    }
    return found
}

@Suite(.serialized) struct `Cases that follow changes` {
    @Test(arguments: [(UInt64(1), 40), (UInt64(2), 80), (UInt64(3), 1_000)])
    func `equal a grouping from nothing`(seed: UInt64, capacity: Int) async throws {
        var random = SeededRandom(seed: seed)
        let scene = CaseScene()
        let (store, late) = (try scene.open(capacity: capacity), try scene.open(capacity: capacity))
        defer { for one in [store, late] { one.close() } }
        var filter = CaseFilter()
        filter.alerts.order = .oldest
        var payments: [PlainPayment] = []
        for round in 1...60 {
            for _ in 0..<random.next(below: 10) {
                let (isAlert, minute) = (random.next(below: 2) == 0, random.next(below: 12_000))
                let (user, score) = ("u\(random.next(below: 25))", Float(random.next(below: 10)) / 10)
                // One device has about as many customers as make it public.
                let device = isAlert && random.next(below: 6) > 0 ? "d\(random.next(below: 15))" : "common"
                let id = scene.pay(user, isAlert ? .review : .approve, minute: minute, device: device, score: score)
                payments.append(
                    PlainPayment(id: id, user: user, device: device, minute: minute, score: score, isAlert: isAlert))
            }
            for place in payments.indices where payments[place].isAlert && random.next(below: 40) == 0 {
                let (state, name) = (AlertState.allCases[random.next(below: 4)], "a\(random.next(below: 3))")
                payments[place].state = state
                payments[place].assignee = state == .open ? nil : name
                payments[place].revision += 1
                scene.review(payments[place].id, state, by: name, revision: payments[place].revision)
            }
            if round.isMultiple(of: 17) {
                let user = "u\(random.next(below: 25))"
                scene.erase(user)
                payments.removeAll { $0.user == user }
            }
            if round.isMultiple(of: 23) {
                try await scene.expire(before: 30 * round, store)
                payments.removeAll { $0.minute < 30 * round }
            }
            try await store.applyAll(scene.log)
            let found = try await store.cases(filter, limit: 1_000).cases.map { (one: StoredCase) -> PlainCase in
                PlainCase(
                    state: one.summary.state, assignee: one.summary.assignee, score: one.summary.score,
                    members: one.members)
            }
            let expected = plainCases(payments, capacity: capacity)
            try #require(found == expected, "round \(round)")
        }
        try await late.applyAll(scene.log)
        for order in AlertOrder.allCases {
            filter.alerts.order = order
            let (followed, read) = (try await store.cases(filter, limit: 30), try await late.cases(filter, limit: 30))
            #expect(followed == read)
        }
    }
}
