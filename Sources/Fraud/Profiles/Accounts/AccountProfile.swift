import Basics
import Events

/// What happens in an account beside its payments: logins, changes, money that arrives, and payouts.
///
/// It is apart from the `UserProfile`, because a salary or a login says nothing about what a customer usually pays, and
/// because most businesses send only payments. An event is counted with all that is known of it. When an outcome or a
/// label comes, the event is taken out and counted again.
public struct AccountProfile: Sendable, Equatable {
    struct Device: Sendable, Equatable {
        let key: UInt64
        var firstAt: Int64
        var uses: UInt32
    }

    struct Payout: Sendable, Comparable {
        let at: Int64
        let euros: Float
        let payee: UInt64

        static func < (one: Self, other: Self) -> Bool {
            (one.at, one.euros, one.payee) < (other.at, other.euros, other.payee)
        }
    }

    private static let maximumDevices = 8
    /// The limit for each of the lists by time.
    private static let maximumEvents = 32

    /// The first and the last event that names the account.
    public private(set) var firstMicroseconds: Int64
    public private(set) var lastMicroseconds: Int64
    /// The most recently used device is the last element.
    private(set) var devices: [Device] = []
    /// These three lists have their oldest element first.
    private(set) var failedLogins: [Int64] = []
    private(set) var changes: [Int64] = []
    private(set) var payouts: [Payout] = []
    /// A business may send a transfer as the payer's event, as the payee's, or as both. So the two are counted apart,
    /// and the larger number counts.
    private var transfers = Receipts()
    private var incoming = Receipts()
    /// The first alert about money that leaves the account since the latest report of a fraud paid to it; zero for
    /// none.
    private var alertedAt: Int64 = 0

    init(at time: Int64) {
        firstMicroseconds = time
        lastMicroseconds = time
    }

    /// The known frauds, cleared or not, among the receipts of the account's last 26 weeks with receipts.
    public var receivedFrauds: Int { max(transfers.allFrauds, incoming.allFrauds) }

    /// Whether other customers' events have named it as their payee.
    public var hasTransfers: Bool { !transfers.weeks.isEmpty }

    func received(at time: Int64) -> Receipts.Total {
        let one = transfers.total(at: time)
        let other = incoming.total(at: time)
        return Receipts.Total(
            count: max(one.count, other.count), frauds: max(one.frauds, other.frauds),
            recentEuros: max(one.recentEuros, other.recentEuros))
    }

    /// Money that has just arrived, and that the customer may pass on.
    func freshEuros(at time: Int64) -> Float { max(transfers.freshEuros(at: time), incoming.freshEuros(at: time)) }

    /// Counts one of the account's own events, or takes it out with a `change` of -1.
    mutating func tally(_ facts: PaymentFacts, by change: Int) {
        let event = facts.event
        let time = event.occurredAtMicroseconds
        extend(to: time)
        switch event.kind {
        case .incoming:
            if facts.verdict == .fraud { alertedAt = 0 }
            incoming.tally(facts, by: change)
            return
        case .login where facts.course == .declined: Self.tally(time, in: &failedLogins, by: change)
        case .accountChange where facts.course == .wentThrough: Self.tally(time, in: &changes, by: change)
        case .payout where facts.isHabit:
            let payout = Payout(at: time, euros: Float(event.amountEuros), payee: event.merchantKey)
            Self.tally(payout, in: &payouts, by: change)
        default: break
        }
        if event.deviceKey != 0, facts.course == .wentThrough, facts.verdict != .fraud {
            tallyDevice(of: event, by: change)
        }
    }

    /// Counts another customer's transfer to this account, or takes it out with a `change` of -1.
    mutating func tally(transfer facts: PaymentFacts, by change: Int) {
        extend(to: facts.event.occurredAtMicroseconds)
        if facts.verdict == .fraud { alertedAt = 0 }
        transfers.tally(facts, by: change)
    }

    /// Counts an alert about money that leaves the account, or a change of its label.
    ///
    /// A seller who was paid with a stolen account is no mule. Dismissing an alert clears the account if the analyst
    /// could see all its frauds there, and only further frauds count afterwards. Any other verdict ends that.
    mutating func applyAlert(at time: Int64, verdict: Verdict?, isNew: Bool) {
        if isNew {
            if alertedAt == 0, received(at: time).frauds > 0 { alertedAt = time }
        } else if verdict != .legitimate || alertedAt != 0 && time >= alertedAt {
            transfers.setCleared(verdict == .legitimate)
            incoming.setCleared(verdict == .legitimate)
        }
    }

    private mutating func extend(to time: Int64) {
        firstMicroseconds = min(firstMicroseconds, time)
        lastMicroseconds = max(lastMicroseconds, time)
    }

    private mutating func tallyDevice(of event: PaymentEvent, by change: Int) {
        var device = Device(key: event.deviceKey, firstAt: event.occurredAtMicroseconds, uses: 0)
        if let index = devices.firstIndex(where: { $0.key == device.key }) { device = devices.remove(at: index) }
        device.firstAt = min(device.firstAt, event.occurredAtMicroseconds)
        device.uses = UInt32(clamping: Int(device.uses) + change)
        guard device.uses > 0 else { return }
        // Logins that wait for their outcomes must not push out the owner's device.
        if devices.count == Self.maximumDevices { devices.remove(at: devices.firstIndex { $0.uses == 1 } ?? 0) }
        devices.append(device)
    }

    private static func tally<Item: Comparable>(_ item: Item, in items: inout [Item], by change: Int) {
        if change > 0 {
            items.insert(item, at: items.firstIndex { $0 > item } ?? items.count)
            if items.count > maximumEvents { items.removeFirst() }
        } else if let index = items.firstIndex(of: item) {
            items.remove(at: index)
        }
    }
}

extension AccountProfile {
    func encode(into writer: inout ByteWriter) {
        writer.write(firstMicroseconds)
        writer.write(lastMicroseconds)
        writer.write(UInt8(devices.count))
        for device in devices {
            writer.write(device.key)
            writer.write(device.firstAt)
            writer.write(device.uses)
        }
        for times in [failedLogins, changes] {
            writer.write(UInt8(times.count))
            for time in times { writer.write(time) }
        }
        writer.write(UInt8(payouts.count))
        for payout in payouts {
            writer.write(payout.at)
            writer.write(payout.euros)
            writer.write(payout.payee)
        }
        transfers.encode(into: &writer)
        incoming.encode(into: &writer)
        writer.write(alertedAt)
    }

    init(from reader: inout ByteReader) throws(MalformedBytes) {
        firstMicroseconds = try reader.readTime()
        lastMicroseconds = try reader.readTime()
        for _ in 0..<(try reader.readCount(atMost: Self.maximumDevices)) {
            try devices.append(Device(key: reader.read(), firstAt: reader.readTime(), uses: reader.read()))
        }
        for _ in 0..<(try reader.readCount(atMost: Self.maximumEvents)) { failedLogins.append(try reader.readTime()) }
        for _ in 0..<(try reader.readCount(atMost: Self.maximumEvents)) { changes.append(try reader.readTime()) }
        for _ in 0..<(try reader.readCount(atMost: Self.maximumEvents)) {
            try payouts.append(Payout(at: reader.readTime(), euros: reader.readAmount(), payee: reader.read()))
        }
        transfers = try Receipts(from: &reader)
        incoming = try Receipts(from: &reader)
        alertedAt = try reader.readTime()
    }
}
