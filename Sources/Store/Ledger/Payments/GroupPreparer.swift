import Basics
package import Detection
package import Security

/// Does for a group, on any thread, what needs no turn: it opens the bodies, plans the events and fetches their records.
package struct GroupPreparer: Sendable {
    fileprivate let reader: BodyReader
    package let events: EventPreparer

    /// Leaves an unusual group as it is, such as one with a body that can't be opened. Its turn decides about that.
    package func prepare(_ group: inout ProposedGroup, nowMicroseconds now: Int64) {
        var reader = reader
        reader.arrival = now
        reader.keepBodies(ofPayments: group.records.count) { group.records.reduce(0) { $0 + $1.body.count } }
        var opened: [PaymentEvent] = []
        opened.reserveCapacity(group.records.count)
        for record in group.records {
            // A time far ahead has given way to `now`, and must give way to the entry's time instead.
            guard let event = try? reader.event(record.id, record.userKey, record.body, group: 0),
                event.occurredAtMicroseconds != now
            else { return }
            opened.append(event)
        }
        let keys = IndexedPayment.keys(of: group.records.lazy.map(\.indexed))
        group.prepared = PreparedGroup(events.prepare(opened, with: keys), bodies: reader.opened, by: self.reader)
    }
}

/// The work of a `GroupPreparer`. It changes no result, and stays on the leader.
final class PreparedGroup: Sendable {
    let events: PreparedEvents
    let bodies: OpenedBodies?
    private let reader: BodyReader

    fileprivate init(_ events: PreparedEvents, bodies: OpenedBodies?, by reader: BodyReader) {
        self.events = events
        self.bodies = bodies
        self.reader = reader
    }

    /// False if the rules have come to need other parts of a body.
    func suits(_ current: BodyReader) -> Bool { reader.readsSameParts(as: current) }
}

extension PreparedGroup: Equatable {
    static func == (one: PreparedGroup, other: PreparedGroup) -> Bool { one === other }
}

extension LedgerState {
    package func preparer(sealer: Sealer, judge: Judge) -> GroupPreparer {
        GroupPreparer(
            reader: bodyReader(sealer, at: timeMicroseconds, merchantNames: judge.merchantNames),
            events: profiles.preparer)
    }
}
