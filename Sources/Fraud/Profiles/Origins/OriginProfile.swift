package import Basics
import Events
import RecordStore

/// The attempts of one device, IP address or network. It has a fixed size.
///
/// `Payer` says who is a stranger. A mobile carrier's address has many customers and few strangers.
package struct OriginProfile: BitwiseCopyable, Sendable {
    static let maximumUsers = Limits.usersOfOrigin
    /// This long after the latest fraud, no fraud counts any more, because addresses and devices change hands.
    private static let fraudMemory = 90 * Limits.dayMicroseconds
    /// A crowd counts as cleared for this many days. By then it has become usual.
    private static let clearedCrowdDays: Int32 = 7
    private static let microsecondsPerHour: Float = 3.6e9
    private static let hoursPerDay: Float = 24
    private static let hoursPerWeek: Float = 168

    /// Attempts with weights that fade to 1/e in an hour, a day or a week.
    struct Pace: BitwiseCopyable, Sendable {
        /// A weight that fades to 1/e has been halved this many times.
        private static let log2OfE: Float = 1.442_695
        /// Smaller numbers become zero, because arithmetic with tiny numbers is slow.
        private static let negligible: Float = 1e-9

        var all: Float = 0
        var strangers: Float = 0
        var strangersOfDay: Float = 0
        var strangersOfWeek: Float = 0

        func faded(by microseconds: Int64) -> Pace {
            let halvings = Float(microseconds.magnitude) * (-Self.log2OfE / microsecondsPerHour)
            func fade(_ value: Float, _ weight: Float) -> Float {
                weight < Self.negligible || value < Self.negligible ? 0 : value * weight
            }
            let hour = Mathematics.exp2(halvings)
            return Pace(
                all: fade(all, hour), strangers: fade(strangers, hour),
                strangersOfDay: fade(strangersOfDay, Mathematics.exp2(halvings / hoursPerDay)),
                strangersOfWeek: fade(strangersOfWeek, Mathematics.exp2(halvings / hoursPerWeek)))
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
    /// The attempts of customers who were not among `users`.
    private(set) var arrivals: UInt32 = 0
    private var frauds: UInt32 = 0
    /// The pace as it was at `lastAt`.
    private var pace = Pace()
    /// The marks of the last customers, the latest first. Unused elements are zero, and come last.
    private var users = InlineArray<12, UInt32>(repeating: 0)
    /// For each element of `users`, the number of verdicts that have cleared that customer here.
    private var clearings = InlineArray<12, UInt8>(repeating: 0)
    /// The day of the latest payment with such a verdict, or zero if there is none.
    private var clearedOn: Int32 = 0
    /// For a shared detail, the part of `arrivals` that came in bursts of new accounts.
    private(set) var burstArrivals: Float = 0

    var declines = OriginDeclines()
    /// The balance of the guests who use a card or an e-mail address: see `Profiles+Refunds`. It is nil once an account
    /// has used the value, and in stored profiles that began without a balance.
    var guestCents: Int64?

    /// The mark of all guests who can't be recognised.
    static let guest: UInt32 = 1
    /// Shortens a customer's key to its mark. No customer gets zero or the mark `guest`.
    static func mark(ofUser key: UInt64) -> UInt32 {
        key == 0 ? guest : max(UInt32(truncatingIfNeeded: key), guest + 1)
    }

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

    /// Whether an analyst has lately found that the origin's crowd is honest, such as an office, a family or a box
    /// office.
    func hasClearedCrowd(at time: Int64) -> Bool {
        clearedOn > 0 && Moment(time).day - clearedOn <= Self.clearedCrowdDays && frauds(at: time) == 0
    }

    private var hasClearings: Bool { withUnsafeBytes(of: clearings) { $0.contains { $0 > 0 } } }

    private func position(of mark: UInt32) -> Int? {
        withUnsafeBytes(of: users) { $0.assumingMemoryBound(to: UInt32.self).firstIndex(of: mark) }
    }

    /// Whether both the profile's first attempt and `time` are at least `microseconds` before its latest fraud.
    func precedesFraud(by microseconds: Int64, with time: Int64) -> Bool {
        max(firstAt, time) <= lastFraudAt - microseconds
    }

    /// For a payment that arrives late, the pace fades backwards in the same way.
    func pace(at time: Int64) -> Pace { payments == 0 ? pace : pace.faded(by: time - lastAt) }
    func hours(at time: Int64) -> Float { payments == 0 ? 0 : Float(max(time - firstAt, 0)) / Self.microsecondsPerHour }
    func frauds(at time: Int64) -> UInt32 { time - lastFraudAt > Self.fraudMemory ? 0 : frauds }

    /// Strangers in an hour, on average before the last hour. A young origin counts as a day old, so that an attack
    /// does not become usual at once.
    func usualStrangers(_ pace: Pace, at time: Int64) -> Float {
        max(pace.strangersOfWeek - pace.strangers, 0) / min(max(hours(at: time), Self.hoursPerDay), Self.hoursPerWeek)
    }

    var lastUseMicroseconds: Int64 { max(lastAt, lastFraudAt) }
    var declineShare: Float { payments == 0 ? 0 : min(Float(declines.count) / Float(payments), 1) }

    /// The profile as it would be without the declined attempts that the event repeats.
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
        firstAt = payments == 0 ? time : min(firstAt, time)
        lastAt = max(lastAt, time)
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

    /// Moves the customer to the front of `users`. A new one pushes the oldest out of a full list.
    mutating func add(user mark: UInt32) {
        if !has(mark), arrivals < .max { arrivals += 1 }
        var moved = mark
        var movedClearings: UInt8 = 0
        for index in 0..<Self.maximumUsers {
            swap(&users[index], &moved)
            swap(&clearings[index], &movedClearings)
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

    /// Removes these customers. Returns false if no customer is left.
    mutating func remove(users marks: Set<UInt32>) -> Bool {
        var count = 0
        var kept = InlineArray<12, UInt32>(repeating: 0)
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
        // This reads the previous `lastFraudAt`, so frauds that no longer count are dropped.
        frauds = min(frauds(at: time), .max - 1) + 1
        lastFraudAt = max(lastFraudAt, time)
    }

    mutating func removeFraud() {
        frauds -= min(frauds, 1)
        if frauds == 0 { lastFraudAt = 0 }
    }
}

/// Optional parts come before the profile's first time, which is never negative. Each begins with a negative marker.
extension OriginProfile: ByteCodable {
    /// The three times, the three counts and the pace.
    private static let fixedByteCount = 52
    package static let minimumByteCount = fixedByteCount + MemoryLayout<UInt32>.size * maximumUsers

    /// The first optional part holds `guestCents`.
    private static let hasGuestCents: Int64 = -3
    /// The second holds `burstArrivals`, `clearedOn` and `clearings`.
    private static let hasClearingsAndBursts: Int64 = -2
    /// The third holds the declines.
    private static let hasDeclines: Int64 = -1

    private static let markerBytes = 8
    private static let guestCentsBytes = markerBytes + 8
    private static let clearingsAndBurstsBytes = markerBytes + 8 + maximumUsers
    private static let declinesBytes = markerBytes + OriginDeclines.byteCount
    private static let maximumByteCount = minimumByteCount + guestCentsBytes + clearingsAndBurstsBytes + declinesBytes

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
        for index in 0..<Self.maximumUsers { writer.write(users[index]) }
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
        firstAt = try reader.readTime()
        lastAt = try reader.readTime()
        lastFraudAt = try reader.readTime()
        payments = try reader.read()
        arrivals = try reader.read()
        frauds = try reader.read()
        pace = try Pace(
            all: reader.readAmount(), strangers: reader.readAmount(), strangersOfDay: reader.readAmount(),
            strangersOfWeek: reader.readAmount())
        for index in 0..<Self.maximumUsers { users[index] = try reader.read() }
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
