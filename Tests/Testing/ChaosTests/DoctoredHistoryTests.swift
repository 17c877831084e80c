import Chaos
import Testing

/// A history in which one answer, or one node's content, is wrong, and the same one with the right value.
struct DoctoredHistory: Sendable, CustomTestStringConvertible {
    let testDescription: String
    /// What the verdict must name.
    let words: [String]
    let change: @Sendable (inout RunHistory, _ isWrong: Bool) -> Void

    init(_ name: String, _ words: [String], _ change: @escaping @Sendable (inout RunHistory, _ isWrong: Bool) -> Void) {
        testDescription = name
        self.words = words
        self.change = change
    }

    func history(isWrong: Bool) -> RunHistory {
        var history = HistoryFixture.good()
        change(&history, isWrong)
        return history
    }
}

@Suite("A history with one fault")
struct DoctoredHistoryTests {
    @Test("Fails, and the verdict names the fault; without the fault it passes", arguments: all)
    func judged(_ doctored: DoctoredHistory) {
        func failures(_ isWrong: Bool) -> [CheckResult] {
            RunVerdict(doctored.history(isWrong: isWrong)).results.filter { $0.verdict == .failed }
        }
        let right = failures(false)
        #expect(right.isEmpty, "\(right)")
        let said = failures(true).flatMap(\.details)
        #expect(said.contains { line in doctored.words.allSatisfy(line.contains) }, "\(said)")
    }

    private static let all = reads + labels + writes + contents + others

    private static let reads = [
        DoctoredHistory("An acknowledged payment is not found at another node", ["txn_x", "not there", "call 902"]) {
            $0.add(.pay, .ok, ["txn_x"], at: 0)
            $0.add(.read, .ok, ["txn_x"], at: 1_800, node: 2, value: $1 ? "absent" : "none")
            $0.store("txn_x")
        },
        DoctoredHistory("A payment that every try refused is found", ["txn_x", "there without a label", "call 903"]) {
            $0.add(.pay, .refused, ["txn_x"], at: 0, status: 503)
            $0.add(.pay, .refused, ["txn_x"], at: 10_000, status: 503)
            $0.add(.read, .ok, ["txn_x"], at: 20_000, value: $1 ? "none" : "absent")
        },
        DoctoredHistory("A refused payment is found before it is sent again", ["txn_x", "without a label", "call 902"])
        {
            $0.add(.pay, .refused, ["txn_x"], at: 0, status: 503)
            $0.add(.read, .ok, ["txn_x"], at: 10_000, node: 2, value: $1 ? "none" : "absent")
            $0.add(.pay, .ok, ["txn_x"], at: 20_000, node: 2)
            $0.store("txn_x")
        },
        DoctoredHistory("During a batch one line is found, and then another is not", ["txn_y", "not there", "batch"]) {
            $0.add(.read, .ok, ["txn_x"], at: 2_000, node: 2, value: "none")
            $0.add(.read, .ok, ["txn_y"], at: 5_000, node: 3, value: $1 ? "absent" : "none")
            $0.add(.batch, .ok, ["txn_x", "txn_y"], at: 0, took: 20_000)
            $0.store("txn_x", "txn_y")
        },
    ]

    private static let labels = [
        DoctoredHistory("Two reads of a label are swapped", ["txn_0", "legitimate:s4"]) { history, isWrong in
            let reads = history.calls.indices.filter { history.calls[$0].node == 3 }
            // The last read of the first label, and the first one of the next.
            if isWrong { history.calls.swapValues(reads[2], reads[3]) }
        },
        DoctoredHistory("An acknowledged label is lost", ["txn_5", "without a label", "call 902"]) {
            $0.add(.label, .ok, ["txn_5"], at: 0, value: "fraud:s90", effect: "accepted")
            $0.add(.read, .ok, ["txn_5"], at: 10_000, value: $1 ? "none" : "fraud:s90")
        },
        DoctoredHistory("A payment that nobody labelled has a label", ["txn_5", "fraud:s17"]) {
            $0.add(.read, .ok, ["txn_5"], at: 0, value: $1 ? "fraud:s17" : "none")
        },
        DoctoredHistory("A node's own copy goes back to an earlier label", ["txn_5", "fraud:s90", "node 3"]) {
            $0.add(.label, .ok, ["txn_5"], at: 0, value: "fraud:s90", effect: "accepted")
            $0.add(.label, .ok, ["txn_5"], at: 10_000, value: "legitimate:s91", effect: "changed")
            $0.add(.readLocal, .ok, ["txn_5"], at: 20_000, node: 3, value: "legitimate:s91")
            $0.add(.readLocal, .ok, ["txn_5"], at: 30_000, node: 3, value: $1 ? "fraud:s90" : "legitimate:s91")
        },
        DoctoredHistory("Labelling a payment that exists answers 404", ["txn_5", "not there", "call 901"]) {
            $1
                ? $0.add(.label, .refused, ["txn_5"], at: 0, value: "fraud:s90", status: 404)
                : $0.add(.label, .ok, ["txn_5"], at: 0, value: "fraud:s90", effect: "accepted")
        },
        DoctoredHistory("A leader that is cut off answers with the old label", ["txn_5", "fraud:s90", "node 1"]) {
            $0.faults.append(
                HistoryFixture.record([
                    "number": 2, "name": "partition-bridge-leader", "started": 2_005_000, "ended": 2_900_000,
                    "excused": [1], "evidence": "9 packets lost",
                ]))
            $0.add(.label, .ok, ["txn_5"], at: 0, value: "fraud:s90", effect: "accepted")
            $0.add(.label, .ok, ["txn_5"], at: 10_000, node: 2, value: "legitimate:s91", effect: "changed")
            $0.add(.read, .ok, ["txn_5"], at: 20_000, node: 1, value: $1 ? "fraud:s90" : "legitimate:s91")
        },
    ]

    private static let writes = [
        DoctoredHistory("One node lacks a payment", ["node 2", "txn_59", "lost"]) {
            if $1 { $0.stored[1].transactions.removeLast() }
        },
        DoctoredHistory("An invalid payment is accepted", ["call 901", "invalid"]) {
            $0.add(.payInvalid, $1 ? .ok : .refused, ["txn_x"], at: 0, status: $1 ? 202 : 422)
            if $1 { $0.store("txn_x") }
        },
        DoctoredHistory("A batch loses a line, and the answer leaves it out", ["call 901", "3 payments", "2 ids"]) {
            let ids = $1 ? ["txn_x", "txn_y"] : ["txn_x", "txn_y", "txn_z"]
            $0.add(.batch, .ok, ids, at: 0)
            $0.lastCall.users = ["user", "user", "user"]
            for id in ids { $0.store(id) }
        },
        DoctoredHistory("A batch of unknown outcome is stored without one line", ["the batch of txn_x", "txn_z"]) {
            $0.add(.batch, .unknown, ["txn_x", "txn_y", "txn_z"], at: 0, status: nil)
            $0.store("txn_x", "txn_y")
            if !$1 { $0.store("txn_z") }
        },
        DoctoredHistory("A key is answered with two payments", ["order-1", "2 payments"]) {
            $0.add(.payKeyed, .ok, ["txn_0"], at: 0, key: "order-1")
            $0.add(.payKeyed, .ok, [$1 ? "txn_1" : "txn_0"], at: 10_000, key: "order-1")
        },
    ]

    private static let contents = [
        DoctoredHistory("No node has a user's profile", ["profile", "ada"]) {
            $0.add(.pay, .ok, ["txn_x"], at: 0)
            $0.lastCall.users = ["ada"]
            $0.store("txn_x", user: $1 ? nil : "ada")
        },
        DoctoredHistory("A healthy node refuses valid reads", ["403", "call 901", "node 2"]) {
            for time in stride(from: Int64(0), to: 100_000, by: 10_000) {
                $1
                    ? $0.add(.read, .refused, ["txn_5"], at: time, node: 2, status: 403)
                    : $0.add(.read, .ok, ["txn_5"], at: time, node: 2, value: "none", status: 200)
            }
        },
        DoctoredHistory("A healthy node answers 200 without a document", ["200", "call 901", "node 2"]) {
            $1
                ? $0.add(.read, .unknown, ["txn_5"], at: 0, node: 2, status: 200)
                : $0.add(.read, .ok, ["txn_5"], at: 0, node: 2, value: "none", status: 200)
        },
        DoctoredHistory("A payment has another decision at another node", ["the decision of txn_5", "call 902"]) {
            for (node, decision) in [(1, "approve 0.1"), (2, $1 ? "block 0.9" : "approve 0.1")] {
                $0.add(.read, .ok, ["txn_5"], at: Int64(node) * 10_000, node: node, value: "none")
                $0.lastCall.payments = [HistoryFixture.record(["id": "txn_5", "decision": decision])]
            }
        },
    ]

    private static let others = [
        DoctoredHistory("A list of payments leaves one out", ["txn_x", "not there", "call 902"]) {
            $0.add(.pay, .ok, ["txn_x"], at: 0)
            $0.add(.page, .ok, [], at: 10_000, node: 2)
            $0.lastCall.users = ["user"]
            $0.lastCall.since = 2_000_000
            $0.lastCall.payments = $1 ? [] : [HistoryFixture.record(["id": "txn_x", "user": "user", "label": "none"])]
            $0.store("txn_x")
        },
        DoctoredHistory("Two reviews of the same revision are taken", ["alert txn_1", "call 902", "possible: 1"]) {
            $0.add(.review, .ok, [], at: 0, value: "1")
            $0.lastCall.object = "alert txn_1"
            $0.lastCall.expected = "0"
            $0.add(.review, $1 ? .ok : .refused, [], at: 10_000, node: 2, value: "1", status: $1 ? 200 : 409)
            $0.lastCall.object = "alert txn_1"
            $0.lastCall.expected = "0"
        },
        DoctoredHistory("A node goes back to the list before", ["list shops", "s1 at node 3", "call 904"]) {
            for (number, entry) in ["s1", "s2"].enumerated() {
                $0.add(.list, .ok, [], at: Int64(number) * 10_000, value: entry)
                $0.lastCall.object = "list shops"
            }
            for (number, entry) in ["s2", $1 ? "s1" : "s2"].enumerated() {
                $0.add(.readLocal, .ok, [], at: 20_000 + Int64(number) * 10_000, node: 3, value: entry)
                $0.lastCall.object = "list shops"
            }
        },
    ]
}

extension RunHistory {
    /// Adds a call with the next number from 901 on. `at` counts from a time when all is well, but node 1 is still
    /// excused.
    fileprivate mutating func add(
        _ kind: CallRecord.Kind, _ outcome: CallRecord.Outcome, _ transactions: [String], at: Int64,
        took: Int64 = 1_000, node: Int = 1, value: String? = nil, effect: String? = nil, key: String? = nil,
        status: Int? = 200
    ) {
        calls.append(
            HistoryFixture.call(
                max(900, calls.last!.number) + 1, kind, outcome, transactions, at: 2_000_000 + at, took: took,
                node: node, value: value, effect: effect, key: key, status: status))
    }

    fileprivate var lastCall: CallRecord {
        get { calls[calls.count - 1] }
        set { calls[calls.count - 1] = newValue }
    }

    /// Puts payments into every node's table and, if a user is given, into that user's profile.
    fileprivate mutating func store(_ ids: String..., user: String? = "user") {
        for place in stored.indices {
            stored[place].transactions += ids
            stored[place].counted += ids.count
            if let user { stored[place].profiles[user, default: 0] += ids.count }
        }
    }
}

extension [CallRecord] {
    fileprivate mutating func swapValues(_ one: Int, _ other: Int) {
        (self[one].value, self[other].value) = (self[other].value, self[one].value)
    }
}
