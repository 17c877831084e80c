package import API

/// Notices a topic of which nothing is stored any more, and one that brings the customers of another shard. Without a clock.
///
/// Many topics have more records to leave out than to store. So a run of them counts only when it is far longer than is
/// usual for its topic.
package struct TopicWatch {
    private static let toleratedMilliseconds: Int64 = 30_000
    private static let toleratedLetters = 10
    private static let toleratedRecords = 100
    private static let toleratedMultiple = 20
    private static let foreignMemoryMilliseconds: Int64 = 3_600_000

    private let topic: String
    private let holdsPayments: Bool
    private var events = 0
    private var leftOutBetweenEvents = 0
    /// Since the last event.
    private var leftOut = 0
    private var letters = 0
    private var leftOutSinceMilliseconds: Int64?
    private var foreign: (payments: Int, lastMilliseconds: Int64)?

    package init(_ topic: String, holdsPayments: Bool) {
        self.topic = topic
        self.holdsPayments = holdsPayments
    }

    package mutating func add(_ fates: RecordFates, nowMilliseconds now: Int64) {
        leftOut += fates[.filtered] + fates[.tombstone] + fates[.erased] + fates[.deadLetter]
        letters += fates[.deadLetter]
        let new = fates[.stored] + fates[.repeated]
        guard new > 0 else {
            if leftOut > 0 { leftOutSinceMilliseconds = leftOutSinceMilliseconds ?? now }
            return
        }
        // What came before the first event may be a snapshot.
        if events > 0 { leftOutBetweenEvents += leftOut }
        events += new
        leftOut = 0
        letters = 0
        leftOutSinceMilliseconds = nil
    }

    mutating func add(foreignPayments count: Int, nowMilliseconds now: Int64) {
        foreign = ((foreign?.payments ?? 0) + count, now)
    }

    package func problems(nowMilliseconds now: Int64) -> [ClusterStatus.Problem] {
        var problems: [ClusterStatus.Problem] = []
        if storesNothing, now - (leftOutSinceMilliseconds ?? now) >= Self.toleratedMilliseconds {
            problems.append(
                ClusterStatus.Problem(
                    .kafka,
                    "none of the last \(leftOut) records of the topic \(topic) was stored, and \(letters) are dead letters",
                    nextStep: "Run `redoubt kafka preview \(topic)`, and correct the producer or the topic's settings. "
                        + "Then run `redoubt kafka replay`, and reset the topic to read filtered records again."))
        }
        if let foreign, now - foreign.lastMilliseconds < Self.foreignMemoryMilliseconds {
            problems.append(
                ClusterStatus.Problem(
                    .shard, "the topic \(topic) has brought \(foreign.payments) payments of customers of another shard",
                    nextStep: "Let its producer use the customer as key, hashed as kafka.partitioner says. "
                        + "The problem ends an hour after the last such payment."))
        }
        return problems
    }

    private var storesNothing: Bool {
        if letters >= Self.toleratedLetters { return true }
        // The first dispute may be weeks away.
        guard holdsPayments || events > 0 else { return false }
        return leftOut >= max(Self.toleratedRecords, Self.toleratedMultiple * leftOutBetweenEvents / max(1, events))
    }
}
