import Basics
import Detection
package import Security

/// Does for a group, on any thread, what needs no turn: it opens the bodies, plans the events and fetches their records.
package struct GroupPreparer: Sendable {
    fileprivate let reader: BodyReader
    fileprivate let events: EventPreparer
    fileprivate let registry: DetectionRegistry.Identity

    /// Leaves an unusual group as it is, such as one with a body that can't be opened. Its turn decides about that.
    package func prepare(_ group: inout ProposedGroup, nowMicroseconds now: Int64) {
        var reader = reader
        reader.arrival = now
        reader.keepBodies(count: group.records.count, like: group.records.first?.body)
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
        let named = group.reports.flatMap { $0.references.map { RecordKey($0) } }
        group.prepared = PreparedGroup(
            events.prepare(opened, with: keys + named), keys: keys + named, bodies: reader.opened, by: self.reader)
    }

    /// False if the state has another view of its store by now, or other rules.
    package func isCurrent(in state: borrowing LedgerState) -> Bool {
        events.stored === state.records.stored && registry === state.control.registry.identity
    }
}

/// The work of a `GroupPreparer`. It changes no result, and stays on the leader.
final class PreparedGroup: Sendable {
    let events: PreparedEvents
    /// The keys of the index that the group needs.
    let keys: [RecordKey]
    let bodies: OpenedBodies?
    private let reader: BodyReader

    fileprivate init(_ events: PreparedEvents, keys: [RecordKey], bodies: OpenedBodies?, by reader: BodyReader) {
        self.keys = keys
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
        let merchantNames = control.registry.readsMerchantNames ? judge.blindIndex : nil
        return GroupPreparer(
            reader: bodyReader(sealer, at: timeMicroseconds, merchantNames: merchantNames), events: profiles.preparer,
            registry: control.registry.identity)
    }
}
