package import Basics
import Events
import RecordStore

/// The attempts of one device, IP address or network. It has a fixed size.
///
/// `Payer` says who is a stranger. A mobile carrier's address has many customers and few strangers.
package struct OriginProfile: BitwiseCopyable, Sendable {
    static let maximumUsers = Limits.usersOfOrigin
    /// So long after the latest fraud none counts: addresses and devices change hands.
    private static let fraudMemory = 90 * Limits.dayMicroseconds

    /// Attempts with weights that fade to 1/e in an hour, a day or a week.
    struct Pace: BitwiseCopyable, Sendable {
        var all: Float = 0
        var strangers: Float = 0
        var strangersOfDay: Float = 0
        var strangersOfWeek: Float = 0

        func faded(by microseconds: Int64) -> Pace {
            let halvings = Float(microseconds.magnitude) * (-1.442_695 / 3.6e9)
            // Tiny numbers are slow.
            func fade(_ value: Float, _ weight: Float) -> Float { weight < 1e-9 || value < 1e-9 ? 0 : value * weight }
            let hour = Mathematics.exp2(halvings)
            return Pace(
                all: fade(all, hour), strangers: fade(strangers, hour),
                strangersOfDay: fade(strangersOfDay, Mathematics.exp2(halvings / 24)),
                strangersOfWeek: fade(strangersOfWeek, Mathematics.exp2(halvings / 168)))
        }

        static func of(stranger: Bool) -> Pace {
            stranger ? Pace(all: 1, strangers: 1, strangersOfDay: 1, strangersOfWeek: 1) : Pace(all: 1)
        }

        static func + (one: Pace, other: Pace) -> Pace {
            Pace(
                all: one.all + other.all, strangers: one.strangers + other.strangers,
                strangersOfDay: one.strangersOfDay + other.strangersOfDay,
                strangersOfWeek: one.strangersOfWeek + other.strangersOfWeek)
        }
    }

    private var firstAt: Int64 = 0
    private var lastAt: Int64 = 0
    private var lastFraudAt: Int64 = 0
    private(set) var payments: UInt32 = 0
    /// Attempts of customers who were not among `users`.
    private(set) var arrivals: UInt32 = 0
    private var frauds: UInt32 = 0
    /// At `lastAt`.
    private var pace = Pace()
    /// Marks of the last customers, the latest first; zero is free.
    private var users = InlineArray<12, UInt32>(repeating: 0)
    /// For each of them, the verdicts that have cleared the customer here. From version 0.5 on.
    private var clearings = InlineArray<12, UInt8>(repeating: 0)
    /// The day of the latest such payment; zero for none.
    private var clearedOn: Int32 = 0
    /// For a shared detail, the part of `arrivals` that came in bursts of new accounts. From version 0.5 on.
    private(set) var burstArrivals: Float = 0

    var declines = OriginDeclines()
    /// For a card or an e-mail address: see `Profiles+Refunds`. Nil if an account or an earlier version has used it.
    var guestCents: Int64?

    /// The mark of all guests who can't be recognised.
    static let guest: UInt32 = 1
    static func mark(ofUser key: UInt64) -> UInt32 { key == 0 ? guest : max(UInt32(truncatingIfNeeded: key), 2) }

    @inline(__always)
    func forEachUser(_ body: (UInt32) -> Void) {
        withUnsafeBytes(of: users) { bytes in
            for mark in bytes.assumingMemoryBound(to: UInt32.self) {
                if mark == 0 { return }
                body(mark)
            }
        }
    }

    func has(_ mark: UInt32) -> Bool {
        var isThere = false
        forEachUser { if $0 == mark { isThere = true } }
        return isThere && mark != Self.guest
    }

    func isCleared(_ mark: UInt32) -> Bool { position(of: mark).map { clearings[$0] > 0 } ?? false }

    /// Whether a verdict has cleared one customer both here and there.
    func sharesClearedCustomer(with other: OriginProfile) -> Bool {
        (0..<Self.maximumUsers).contains { clearings[$0] > 0 && other.isCleared(users[$0]) }
    }

    /// An analyst has found that its crowd is an office, a family or a box office. After a week that crowd is usual.
    func hasClearedCrowd(at time: Int64) -> Bool {
        clearedOn > 0 && Moment(time).day - clearedOn <= 7 && frauds(at: time) == 0
    }

    private var hasClearings: Bool { withUnsafeBytes(of: clearings) { $0.contains { $0 > 0 } } }

    private func position(of mark: UInt32) -> Int? {
        withUnsafeBytes(of: users) { $0.assumingMemoryBound(to: UInt32.self).firstIndex(of: mark) }
    }

    /// Whether the profile is so much older than its latest fraud, and so is this time.
    func precedesFraud(by microseconds: Int64, with time: Int64) -> Bool {
        max(firstAt, time) <= lastFraudAt - microseconds
    }

    /// For a late payment it fades backwards in the same way.
    func pace(at time: Int64) -> Pace { payments == 0 ? pace : pace.faded(by: time - lastAt) }
    func hours(at time: Int64) -> Float { payments == 0 ? 0 : Float(max(time - firstAt, 0)) / 3.6e9 }
    func frauds(at time: Int64) -> UInt32 { time - lastFraudAt > Self.fraudMemory ? 0 : frauds }

    /// Strangers in an hour, on average before the last hour. A young origin counts as a day old, so that an attack
    /// does not become usual at once.
    func usualStrangers(_ pace: Pace, at time: Int64) -> Float {
        max(pace.strangersOfWeek - pace.strangers, 0) / min(max(hours(at: time), 24), 168)
    }

    var lastUseMicroseconds: Int64 { max(lastAt, lastFraudAt) }
    var declineShare: Float { payments == 0 ? 0 : min(Float(declines.count) / Float(payments), 1) }

    /// As it would be without the declined attempts that the event repeats.
    func withoutRetries(before event: borrowing PaymentEvent, by payer: Payer) -> OriginProfile {
        let retries = declines.retries(before: event)
        guard retries > 0 else { return self }
        guard retries < payments || frauds > 0 else { return OriginProfile() }
        // Each attempt of an unknown guest has counted as a stranger.
        let one = Pace.of(stranger: payer.isUnknownGuest).faded(by: (lastAt - declines.orderSince) / 2)
        var rest = self
        rest.payments -= min(retries, payments)
        rest.pace.all = max(pace.all - Float(retries) * one.all, 0)
        rest.pace.strangers = max(pace.strangers - Float(retries) * one.strangers, 0)
        rest.pace.strangersOfDay = max(pace.strangersOfDay - Float(retries) * one.strangersOfDay, 0)
        rest.declines.removeOrder()
        return rest
    }

    mutating func addAttempt(at time: Int64, isStranger: Bool, becomesUsual: Bool) {
        var own = Pace.of(stranger: isStranger)
        if !becomesUsual { own.strangersOfWeek = 0 }
        pace = time >= lastAt ? pace(at: time) + own : pace + own.faded(by: lastAt - time)
        (firstAt, lastAt) = (payments == 0 ? time : min(firstAt, time), max(lastAt, time))
        if payments < .max { payments += 1 }
    }

    /// Counts an attempt with its customer, who is a stranger unless they are among the last ones.
    mutating func addUse(by event: borrowing PaymentEvent) {
        let mark = Self.mark(ofUser: event.userKey)
        addAttempt(at: event.timeUpToArrival, isStranger: !has(mark), becomesUsual: true)
        add(user: mark)
    }

    /// Counts a new account's first attempt with a shared detail. Those of one day count as little more than one.
    mutating func addNewAccount(_ mark: UInt32, at time: Int64) {
        addAttempt(at: time, isStranger: true, becomesUsual: true)
        add(user: mark)
        burstArrivals += 1 - 1 / max(pace(at: time).strangersOfDay, 1)
    }

    /// Counts a verdict that clears the customer, or takes it back with a `change` of -1.
    mutating func tally(clearingOf mark: UInt32, in payment: PaymentEvent, by change: Int) {
        clearedOn = change > 0 ? max(clearedOn, Moment(payment.timeUpToArrival).day) : 0
        guard mark != Self.guest else { return }
        if change > 0, !has(mark) { add(user: mark) }
        if let index = position(of: mark) { clearings[index] = UInt8(clamping: Int(clearings[index]) + change) }
    }

    mutating func add(user mark: UInt32) {
        if !has(mark), arrivals < .max { arrivals += 1 }
        var moved = mark
        var movedClearings: UInt8 = 0
        for place in 0..<Self.maximumUsers {
            swap(&users[place], &moved)
            swap(&clearings[place], &movedClearings)
            if moved == mark { clearings[0] = movedClearings }
            if moved == mark || moved == 0 { return }
        }
    }

    /// Reverts `add(user:)`. The first customer stays counted.
    mutating func takeBack(user mark: UInt32) {
        guard arrivals > 1 else { return }
        arrivals -= 1
        _ = remove(users: [mark])
    }

    /// False if nobody is left.
    mutating func remove(users marks: Set<UInt32>) -> Bool {
        var (kept, count) = (InlineArray<12, UInt32>(repeating: 0), 0)
        var keptClearings = InlineArray<12, UInt8>(repeating: 0)
        for index in 0..<Self.maximumUsers where users[index] != 0 && !marks.contains(users[index]) {
            kept[count] = users[index]
            keptClearings[count] = clearings[index]
            count += 1
        }
        if marks.contains(where: has) { declines.forgetOrder() }
        users = kept
        clearings = keptClearings
        return count > 0
    }

    mutating func addFraud(at time: Int64) {
        (frauds, lastFraudAt) = (min(frauds(at: time), .max - 1) + 1, max(lastFraudAt, time))
    }

    mutating func removeFraud() {
        frauds -= min(frauds, 1)
        if frauds == 0 { lastFraudAt = 0 }
    }
}

extension OriginProfile: ByteCodable {
    package static let minimumByteCount = 52 + 4 * maximumUsers

    /// In the place of the first time, which is never negative. The declines follow.
    private static let hasDeclines: Int64 = -1
    /// Likewise, and before that. `burstArrivals`, `clearedOn` and `clearings` follow.
    private static let hasClearingsAndBursts: Int64 = -2
    /// Likewise, and first.
    private static let hasGuestCents: Int64 = -3
    private static let maximumByteCount = minimumByteCount + 8 + OriginDeclines.byteCount + 16 + maximumUsers + 16

    package func encode(into writer: inout ByteWriter) {
        ProfileWriter.append(to: &writer, atMost: Self.maximumByteCount) {
            encode(into: &$0)
        }
    }

    func encode(into writer: inout ProfileWriter) {
        if let guestCents {
            writer.write(Self.hasGuestCents)
            writer.write(guestCents)
        }
        if burstArrivals > 0 || clearedOn > 0 || hasClearings {
            writer.write(Self.hasClearingsAndBursts)
            writer.write(burstArrivals)
            writer.write(clearedOn)
            withUnsafeBytes(of: clearings) { writer.append($0) }
        }
        if declines != OriginDeclines() {
            writer.write(Self.hasDeclines)
            declines.encode(into: &writer)
        }
        writer.write(firstAt)
        writer.write(lastAt)
        writer.write(lastFraudAt)
        writer.write(payments)
        writer.write(arrivals)
        writer.write(frauds)
        writer.write(pace.all)
        writer.write(pace.strangers)
        writer.write(pace.strangersOfDay)
        writer.write(pace.strangersOfWeek)
        for place in 0..<Self.maximumUsers { writer.write(users[place]) }
    }

    package init(from reader: inout ByteReader) throws(MalformedBytes) {
        if try reader.skip(marker: Self.hasGuestCents) {
            guestCents = min(max(try reader.read(), -Limits.count.upperBound), Limits.count.upperBound)
        }
        if try reader.skip(marker: Self.hasClearingsAndBursts) {
            burstArrivals = try reader.readAmount()
            clearedOn = try reader.readDay()
            for index in 0..<Self.maximumUsers { clearings[index] = try reader.read() }
        }
        if try reader.skip(marker: Self.hasDeclines) { declines = try OriginDeclines(from: &reader) }
        (firstAt, lastAt, lastFraudAt) = try (reader.readTime(), reader.readTime(), reader.readTime())
        (payments, arrivals, frauds) = try (reader.read(), reader.read(), reader.read())
        pace = try Pace(
            all: reader.readAmount(), strangers: reader.readAmount(), strangersOfDay: reader.readAmount(),
            strangersOfWeek: reader.readAmount())
        for place in 0..<Self.maximumUsers { users[place] = try reader.read() }
    }
}

extension ByteReader {
    /// Reads the next number only if it is the marker of an optional part.
    @inline(__always)
    mutating func skip(marker: Int64) throws(MalformedBytes) -> Bool {
        var ahead = self
        guard try ahead.read(Int64.self) == marker else { return false }
        self = ahead
        return true
    }
}
