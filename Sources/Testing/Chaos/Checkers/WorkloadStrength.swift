/// What clients did that can show a fault. A run with too little of it proves little, however many calls it has.
struct WorkloadStrength: CustomStringConvertible {
    struct Part {
        let count: Int
        /// The fewest that make a run a test.
        let least: Int
        let words: String
    }

    /// A shorter cut may end before the other nodes have a new leader.
    private static let longCutMicroseconds: Int64 = 2_000_000

    private(set) var parts: [Part] = []

    init(_ history: RunHistory) {
        let payments = history.calls.filter { $0.isPayment && $0.kind != .stream }
        let reads = history.calls.filter { $0.kind == .read && $0.object == nil }
        let keyed = payments.filter { $0.kind == .payKeyed }
        let unknown = history.calls.filter { $0.outcome == .unknown && !$0.isRead }
        func count(_ least: Int, _ count: Int, _ words: String) {
            parts.append(Part(count: count, least: least, words: words))
        }
        func count(_ least: Int, readsOf ids: some Sequence<String>, _ words: String) {
            let ids = Set(ids)
            count(least, reads.count { $0.outcome == .ok && ids.contains($0.transactions.first ?? "") }, words)
        }
        count(200, history.calls.count, "calls")
        count(20, Self.racing(reads, payments), "reads that raced with their payment")
        let cuts = history.faults.filter(Self.cutsOff)
        let longCuts = cuts.count { $0.ended - $0.started >= Self.longCutMicroseconds }
        count(3 * longCuts, cuts.reduce(0) { $0 + Self.late(reads, payments, during: $1) }, "reads of cut-off nodes")
        count(0, payments.count { $0.outcome == .refused && $0.status != nil }, "valid payments that were refused")
        count(3, history.calls.count { $0.kind == .payInvalid && $0.outcome == .refused }, "invalid ones")
        count(5, unknown.count, "changes of unknown outcome")
        count(1, unknown.count { $0.kind == .payKeyed }, "of them payments with a key")
        count(20, keyed.count, "payments with a key")
        count(5, readsOf: keyed.lazy.flatMap(\.transactions), "reads of these")
        count(5, readsOf: payments.lazy.flatMap { $0.transactions.dropFirst() }, "reads of later lines of batches")
    }

    /// The first that there is too little of.
    var lack: Part? { parts.first { $0.count < $0.least } }

    var description: String { parts.map { "\($0.count) \($0.words)" }.joined(separator: ", ") }

    /// Reads that were under way at the same time as a payment that they ask for.
    private static func racing(_ reads: [CallRecord], _ payments: [CallRecord]) -> Int {
        var times: [String: [ClosedRange<Int64>]] = [:]
        for call in payments {
            for id in call.asked ?? call.transactions { times[id, default: []].append(call.sent...call.ended) }
        }
        return reads.count { read in
            read.outcome == .ok
                && times[read.transactions.first ?? "", default: []].contains {
                    $0.overlaps(read.sent...read.ended)
                }
        }
    }

    /// Reads that were sent to a cut-off node after others had accepted a payment without it.
    private static func late(_ reads: [CallRecord], _ payments: [CallRecord], during cut: FaultRecord) -> Int {
        let times = cut.started...cut.ended
        let accepted = payments.lazy.filter {
            times.contains($0.sent) && $0.outcome == .ok && $0.acknowledger == nil && !cut.excused.contains($0.node)
        }
        guard let first = accepted.map(\.ended).min() else { return 0 }
        return reads.count { times.contains($0.sent) && $0.sent > first && cut.excused.contains($0.node) }
    }

    /// Clients still reach the node, and other nodes don't.
    private static func cutsOff(_ fault: FaultRecord) -> Bool {
        ["partition-isolated", "partition-send-only", "partition-receive-only"].contains(where: fault.name.hasPrefix)
    }
}
