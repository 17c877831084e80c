import Basics
import Detection

/// What the receiving node does with a payment before it goes to the leader.
extension Transaction {
    /// The number of letters in a country code.
    private static let countryCodeLength = 2
    /// The mean length of a Gregorian year, 365.2425 days.
    private static let yearMicroseconds: Int64 = 31_556_952_000_000
    private static let epochYear: Int64 = 1970
    /// A withdrawn currency is accepted until the end of the year after its last one, because records may come late.
    private static let graceYears: Int64 = 1
    /// The start of the year 2000.
    private static let firstRecentMicroseconds: Int64 = 946_684_800_000_000
    private static let millisecondsPerSecond: Int64 = 1_000

    /// Whether `inNormalForm` certainly changes nothing. The check is cheap, and true of most payments.
    public var isInNormalForm: Bool {
        func holds(_ text: String?) -> Bool {
            guard var text else { return true }
            return text.withUTF8 { NormalForm.holds(for: $0) }
        }
        // The location may end in a country code, which follows a space or a comma and must be in capital letters.
        let end = location.utf8.suffix(Self.countryCodeLength + 1)
        let mayBeCode =
            end.count <= Self.countryCodeLength || end.first == UInt8(ascii: " ") || end.first == UInt8(ascii: ",")
        return PaymentField.texts.allSatisfy { $0.limit == nil || holds(self[$0]) }
            && !(mayBeCode && end.suffix(Self.countryCodeLength).contains { $0 & ASCIIByte.lowercaseBit != 0 })
    }

    /// The payment with its names and ids in their normal form, and with capital letters in a country code at the end
    /// of its location.
    public var inNormalForm: Transaction {
        var normal = self
        for field in PaymentField.texts where field.limit != nil { normal[field] = self[field]?.inNormalForm }
        normal.location = Country.withCapitalCode(normal.location)
        return normal
    }

    /// Returns what can't be right in a payment that arrives now. These checks are not part of `validate()`, because
    /// stored payments may fail them.
    public func faults(arrivingAt now: Int64) -> [InvalidField] {
        var found: [InvalidField] = []
        if let reason = Self.fault(ofTime: occurredAtMicroseconds, of: "payment", arrivingAt: now) {
            found.append(InvalidField(field: "occurred_at", reason: reason))
        }
        let currency = amount.currency
        if currency.tag.hasEnded, let year = currency.tag.lastYear,
            occurredAtMicroseconds >= (Int64(year) + 1 + Self.graceYears - Self.epochYear) * Self.yearMicroseconds
        {
            found.append(
                InvalidField(
                    field: "currency", reason: "must be one of the payment's time; \(currency) ended in \(year)"))
        }
        return found
    }

    /// Returns why a time that a client gives to a payment or a label can't be right, or nil if it can.
    public static func fault(ofTime time: Int64, of subject: String, arrivingAt now: Int64) -> String? {
        if time > now + PaymentEvent.maximumLeadMicroseconds {
            return "must not be more than a day after the \(subject)'s arrival"
        }
        return recentTimes(at: now).contains(time &* millisecondsPerSecond)
            ? "is in January 1970: were seconds taken for milliseconds?" : nil
    }

    /// The times from the year 2000 to the latest that a payment may have. A time that falls into this range in another
    /// unit was probably sent in that unit.
    public static func recentTimes(at now: Int64) -> ClosedRange<Int64> {
        firstRecentMicroseconds...max(firstRecentMicroseconds, now + PaymentEvent.maximumLeadMicroseconds)
    }
}
