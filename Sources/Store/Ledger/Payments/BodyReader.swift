import Basics
package import Detection
package import Security

/// Decrypts sealed bodies and decodes their events. It reuses one buffer for all of them.
package struct BodyReader: Sendable {
    /// The most bytes that `keepBodies` reserves for each body, so that one large sample does not reserve too much.
    private static let maximumReservedBodyBytes = 1_024

    private let sealer: Sealer
    private var plain: [UInt8] = []
    /// Gives events the keys of merchants' names, which lists may hold.
    private let merchantNames: BlindIndex?
    /// The time of the entry that has the bodies. With nil, an event keeps the time that its payment gives, and has no
    /// channel.
    package var arrival: Int64?
    /// Whether events get the texts of their payments.
    package var readsTexts: Bool
    /// The bodies that were decrypted since `keepBodies`. It is nil if they are not kept.
    private(set) var opened: OpenedBodies?

    package init(sealer: Sealer, merchantNames: BlindIndex? = nil, arrival: Int64? = nil, readsTexts: Bool = false) {
        self.readsTexts = readsTexts
        self.sealer = sealer
        self.merchantNames = merchantNames
        self.arrival = arrival
    }

    /// Keeps the bodies that it decrypts from now on, if `count` payments are enough for the `BodyHandover`.
    ///
    /// - Parameter sample: one of the sealed bodies, for their size.
    mutating func keepBodies(count: Int, like sample: [UInt8]?) {
        guard count >= BodyHandover.leastPayments else { return }
        opened = OpenedBodies(reserving: count * min(sample?.count ?? 0, Self.maximumReservedBodyBytes))
    }

    /// Appends the bodies that another reader has decrypted. Given nil, it drops all bodies and keeps no more, because
    /// they would have a gap.
    mutating func keep(_ others: OpenedBodies?) {
        if let others { opened?.append(others) } else { opened = nil }
    }

    func readsSameParts(as other: BodyReader) -> Bool {
        readsTexts == other.readsTexts && (merchantNames == nil) == (other.merchantNames == nil)
    }

    /// The events of all records, in order.
    package consuming func events(of groups: [LedgerGroup]) throws(LedgerError) -> [PaymentEvent] { try read(groups) }

    mutating func read(_ groups: [LedgerGroup]) throws(LedgerError) -> [PaymentEvent] {
        var events: [PaymentEvent] = []
        events.reserveCapacity(groups.reduce(0) { $0 + $1.records.count })
        for (position, group) in groups.enumerated() {
            for record in group.records {
                events.append(try event(record.id, record.userKey, record.body, group: position))
            }
        }
        return events
    }

    /// What the labels say of their payments, in order.
    package consuming func events(of labels: [LedgerLabel]) throws(LedgerError) -> [LabelEvent] {
        var events: [LabelEvent] = []
        events.reserveCapacity(labels.count)
        for (position, label) in labels.enumerated() { events.append(try event(of: label, at: position)) }
        return events
    }

    package mutating func event(of label: LedgerLabel, at position: Int) throws(LedgerError) -> LabelEvent {
        LabelEvent(
            payment: try event(label.id, label.userKey, label.body, group: position), verdict: label.verdict,
            previous: label.previous, labelledAtMicroseconds: label.labelledAtMicroseconds, ruling: Ruling(label.course)
        ).with(label.progress)
    }

    package mutating func event(of outcome: LedgerOutcome, at position: Int) throws(LedgerError) -> OutcomeEvent {
        let id = outcome.report.id
        let before = try event(id, outcome.userKey, outcome.body, group: position)
        var after = before
        if let body = outcome.amendment?.body { after = try event(id, outcome.userKey, body, group: position) }
        return OutcomeEvent(
            PaymentFacts(before.with(outcome.earlier), outcome.ruling, verdict: outcome.verdict),
            becomes: after.with(outcome.report))
    }

    /// Returns the event in `body`. Throws unless the body was sealed for `id` and belongs to the customer with
    /// `userKey`.
    package mutating func event(
        _ id: TransactionID, _ userKey: UInt64, _ body: [UInt8], group: Int
    ) throws(LedgerError) -> PaymentEvent {
        do throws(SecurityError) {
            try body.withUnsafeBufferPointer { sealed throws(SecurityError) in
                try id.withBigEndianBytes { associatedData throws(SecurityError) in
                    try sealer.open(UnsafeRawBufferPointer(sealed), associatedData: associatedData, into: &plain)
                }
            }
        } catch {
            throw .sealedBody(group: group, id: id, cause: error)
        }
        let event: PaymentEvent
        do throws(MalformedBytes) {
            event = try plain.withUnsafeBufferPointer { bytes throws(MalformedBytes) in
                try TransactionBody.decodeEvent(
                    UnsafeRawBufferPointer(bytes), merchantNames, texts: readsTexts ? sealer.blindIndex : nil,
                    addresses: sealer.blindIndex)
            }
        } catch {
            throw .malformedBody(group: group, id: id, reason: error.description)
        }
        guard event.userKey == userKey || sealer.blindIndex.customer(of: event, id) == userKey else {
            throw .malformedBody(group: group, id: id, reason: "the body belongs to another user than the record")
        }
        opened?.append(plain, of: id)
        return arrival.map(event.arrived(at:)) ?? event.withoutChannel
    }
}
