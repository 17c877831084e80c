import Basics
import Events
import RecordStore

/// The declined attempts of a device, IP address or network.
///
/// A guest has no profile, so only the origin can show that an attempt is a retry. It remembers its latest order: the
/// attempts in a row with the same customer, merchant and amount.
struct OriginDeclines: BitwiseCopyable, Sendable, Equatable {
    static let byteCount = 18
    /// From this many attempts of one order on, they no longer count as honest retries.
    private static let maximumRetries: UInt8 = 8

    private(set) var orderSince: Int64 = 0
    private var order: UInt32 = 0
    /// All declines of the origin.
    private(set) var count: UInt32 = 0
    private var orderAttempts: UInt8 = 0
    private var orderDeclines: UInt8 = 0

    private static func order(of event: borrowing PaymentEvent) -> UInt32 {
        let parties = Mathematics.mixed(event.userKey &+ Mathematics.mixed(event.merchantKey))
        return UInt32(truncatingIfNeeded: Mathematics.mixed(parties &+ UInt64(event.amountMinor)))
    }

    /// Whether the event is another attempt of the latest order.
    func isOfOrder(_ event: borrowing PaymentEvent) -> Bool {
        0..<Limits.hourMicroseconds ~= event.occurredAtMicroseconds - orderSince && order == Self.order(of: event)
    }

    /// The declined attempts that the event repeats.
    func retries(before event: borrowing PaymentEvent) -> UInt32 {
        guard orderDeclines == orderAttempts, orderAttempts < Self.maximumRetries, isOfOrder(event) else { return 0 }
        return UInt32(orderDeclines)
    }

    mutating func addAttempt(_ event: borrowing PaymentEvent) {
        if !isOfOrder(event), event.occurredAtMicroseconds > orderSince {
            forgetOrder()
            order = Self.order(of: event)
            orderSince = event.occurredAtMicroseconds
        }
        if isOfOrder(event), orderAttempts < .max { orderAttempts += 1 }
        if event.outcome == .declined { addDecline(event) }
    }

    mutating func addDecline(_ event: borrowing PaymentEvent) {
        if count < .max { count += 1 }
        if isOfOrder(event), orderDeclines < orderAttempts { orderDeclines += 1 }
    }

    /// Forgets the latest order. Its declines stay in `count`.
    mutating func forgetOrder() { self = OriginDeclines(count: count) }

    /// Forgets the latest order, and takes its declines out of `count`.
    mutating func removeOrder() { self = OriginDeclines(count: count - min(count, UInt32(orderDeclines))) }

    init(count: UInt32 = 0) { self.count = count }

    func encode(into writer: inout ProfileWriter) {
        writer.write(orderSince)
        writer.write(order)
        writer.write(count)
        writer.write(orderAttempts)
        writer.write(orderDeclines)
    }

    init(from reader: inout ByteReader) throws(MalformedBytes) {
        orderSince = try reader.readTime()
        order = try reader.read()
        count = try reader.read()
        orderAttempts = try reader.read()
        orderDeclines = try reader.read()
    }
}
