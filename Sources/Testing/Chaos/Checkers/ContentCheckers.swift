/// All nodes have the same content, by the product's own digest of tables and profiles.
package struct DigestChecker: Checker {
    package init() {}

    package func check(_ history: RunHistory) -> CheckResult {
        var wrong = history.nodes.filter { node in history.stored.first { $0.node == node }?.digest == nil }
            .map { "node \($0) has no digest" }
        let digests = Dictionary(grouping: history.stored.filter { $0.digest != nil }) { $0.digest! }
        if digests.count > 1 {
            let each = digests.map { "\($0.key.prefix(12)) on \($0.value.map(\.node))" }
            wrong.append("digests differ: \(each.sorted().joined(separator: "; "))")
        }
        if Set(history.stored.compactMap(\.digestIndex)).count > 1 { wrong.append("digests are of different indexes") }
        return .of(
            "digests", wrong: wrong,
            looked: "\(history.stored.count) nodes, digest \(digests.keys.first?.prefix(12) ?? "")")
    }
}

/// Each payment that was not approved has one alert on every node, and no other payment has one.
package struct AlertChecker: Checker {
    package init() {}

    package func check(_ history: RunHistory) -> CheckResult {
        guard history.stored.contains(where: { $0.alerts != nil }) else {
            return .of("alerts", wrong: [], looked: "these nodes have no alerts")
        }
        var wrong: [String] = []
        for stored in history.stored {
            var counts: [String: Int] = [:]
            for id in stored.alerts ?? [] { counts[id, default: 0] += 1 }
            let suspicious = Set(stored.suspicious)
            for id in suspicious where counts[id] == nil { wrong.append("node \(stored.node): \(id) has no alert") }
            for (id, count) in counts {
                if count > 1 { wrong.append("node \(stored.node): \(id) has \(count) alerts") }
                if !suspicious.contains(id) { wrong.append("node \(stored.node): \(id) is approved and has an alert") }
            }
        }
        let count = history.stored.first?.alerts?.count ?? 0
        return .of("alerts", wrong: wrong.sorted(), looked: "\(count) alerts", isExercised: count > 0)
    }
}

/// The tables that serve searches, which no digest covers, agree with those that they are derived from.
package struct DerivedChecker: Checker {
    package init() {}

    package func check(_ history: RunHistory) -> CheckResult {
        let wrong = history.stored.flatMap { stored in
            (stored.wronglyDerived ?? []).map { "node \(stored.node): \($0)" }
        }
        return .of("derived", wrong: wrong, looked: "\(history.stored.count { $0.wronglyDerived != nil }) nodes")
    }
}

/// A listener that drops repetitions by their ids receives the alert of each payment that was not approved, no other,
/// and each user's in the order of the ledger. Repetitions are allowed, because alerts are delivered at least once.
package struct DeliveryChecker: Checker {
    package init() {}

    package func check(_ history: RunHistory) -> CheckResult {
        guard !history.received.isEmpty else { return .of("deliveries", wrong: [], looked: "no listener for alerts") }
        let raised = Set(history.stored.flatMap(\.suspicious))
        var wrong: [String] = []
        var looked: [String] = []
        for (listener, alerts) in history.received.sorted(by: { $0.key.rawValue < $1.key.rawValue }) {
            let (count, faults) = Self.check(alerts, raised)
            wrong += faults.map { "\(listener.rawValue): \($0)" }
            looked.append("\(listener.rawValue): \(count) alerts, \(alerts.count - count) repetitions")
        }
        return .of(
            "deliveries", wrong: wrong, looked: looked.joined(separator: "; "), isExercised: raised.count >= 10)
    }

    /// Returns the number of different alerts, and what is wrong.
    private static func check(_ received: [ReceivedAlert], _ raised: Set<String>) -> (Int, [String]) {
        var wrong: [String] = []
        var first: [String: String] = [:]
        var last: [String: [UInt64]] = [:]
        for one in received {
            if !one.genuine { wrong.append("\(one.alert) has a wrong signature or a wrong name") }
            if let position = first[one.alert] {
                if position != one.position {
                    wrong.append("\(one.alert) came from position \(position), and again from \(one.position)")
                }
                continue
            }
            first[one.alert] = one.position
            // The entry's index and the alert's number in it.
            let parts = one.position.split(separator: ".", omittingEmptySubsequences: false)
            let position = parts.compactMap { UInt64($0) }
            guard parts.count == 2, position.count == 2 else {
                wrong.append("\(one.alert) came from \(one.position), which is no position")
                continue
            }
            if let before = last[one.user], !before.lexicographicallyPrecedes(position) {
                wrong.append("\(one.alert) of \(one.user), position \(one.position), came after a later one")
            }
            last[one.user] = position
        }
        wrong += raised.subtracting(first.keys).sorted().map { "the alert of \($0) never came" }
        wrong += Set(first.keys).subtracting(raised).sorted().map { "the alert of \($0) came, which no node raised" }
        return (first.count, wrong)
    }
}

/// Each record of the topic that is no payment is a dead letter on every node, once, and no other is. The payments of
/// the topic are for `ExactlyOnceChecker`.
package struct StreamChecker: Checker {
    package init() {}

    package func check(_ history: RunHistory) -> CheckResult {
        let records = history.calls.filter { $0.kind == .stream || $0.kind == .poison }
        guard !records.isEmpty || history.stored.contains(where: { $0.deadLetters != nil }) else {
            return .of("streams", wrong: [], looked: "no payments through Kafka")
        }
        let payments = records.filter { $0.kind == .stream && $0.outcome == .ok }.reduce(0) {
            $0 + $1.transactions.count
        }
        let poison = Set(records.filter { $0.kind == .poison && $0.outcome == .ok }.compactMap(\.value))
        let unknown = records.count { $0.kind == .poison && $0.outcome == .unknown }
        return .of(
            "streams", wrong: history.stored.flatMap { Self.check($0, poison, unknown: unknown) },
            looked: "\(payments) payments on the topic, \(poison.count) records that are none, \(unknown) unknown",
            isExercised: payments >= 50 && !poison.isEmpty)
    }

    private static func check(_ stored: StoredRecord, _ poison: Set<String>, unknown: Int) -> [String] {
        guard let letters = stored.deadLetters else {
            return ["node \(stored.node): its dead letters could not be read"]
        }
        var counts: [String: Int] = [:]
        for place in letters { counts[place, default: 0] += 1 }
        var wrong = poison.filter { counts[$0] == nil }.map { "the record at \($0) is no payment and no dead letter" }
        for (place, count) in counts where count > 1 {
            wrong.append("the record at \(place) is a dead letter \(count) times")
        }
        let strangers = counts.keys.filter { !poison.contains($0) }.sorted()
        // A record with an unknown outcome may have been sent again by a new client.
        if strangers.count > unknown * 2 {
            wrong.append(
                "\(strangers.count) dead letters that should be payments or nothing, such as \(strangers[0])")
        }
        return wrong.sorted().map { "node \(stored.node): \($0)" }
    }
}
