import Basics
import Detection
package import Security

/// Does a part of the leader's work for a group in advance, on any thread.
///
/// The state takes one proposal at a time, so the work on it limits the leader's throughput. Decrypting the bodies,
/// planning the events and fetching their records need no exclusive access to the state, so they can run in parallel
/// before the group is proposed.
package struct GroupPreparer: Sendable {
    fileprivate let reader: BodyReader
    fileprivate let events: EventPreparer
    fileprivate let registry: DetectionRegistry.Identity

    /// Leaves an unusual group unprepared, such as one with a body that can't be opened. `Admission` then deals with
    /// it.
    package func prepare(_ group: inout ProposedGroup, nowMicroseconds now: Int64) {
        var reader = reader
        reader.arrival = now
        reader.keepBodies(count: group.records.count, like: group.records.first?.body)
        var opened: [PaymentEvent] = []
        opened.reserveCapacity(group.records.count)
        for record in group.records {
            // A time too far ahead was replaced by `now`, but must be replaced by the entry's time, which is not known
            // yet.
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

    /// Returns false if the state has another view of its store by now, or another registry.
    package func isCurrent(in state: borrowing LedgerState) -> Bool {
        events.stored === state.records.stored && registry === state.control.registry.identity
    }
}

/// The result of a `GroupPreparer`. It only saves time: the entry is the same without it. It never leaves the leader.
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

    /// Returns false if the rules now need other parts of a body than were read.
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
