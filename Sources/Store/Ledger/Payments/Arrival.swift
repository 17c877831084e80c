import Basics
import Detection

/// What the receiving node does with a payment before it goes to the leader.
extension Transaction {
    /// Whether `inNormalForm` certainly changes nothing. Cheap, and true of most payments.
    public var isInNormalForm: Bool {
        func holds(_ text: String?) -> Bool {
            guard var text else { return true }
            return text.withUTF8 { NormalForm.holds(for: $0) }
        }
        let end = location.utf8.suffix(3)
        let mayBeCode = end.count < 3 || end.first == UInt8(ascii: " ") || end.first == UInt8(ascii: ",")
        return PaymentField.texts.allSatisfy { $0.limit == nil || holds(self[$0]) }
            && !(mayBeCode && end.suffix(2).contains { $0 & 0x20 != 0 })
    }

    /// With names and ids in their normal form, and a country code at the end of the location in capital letters.
    public var inNormalForm: Transaction {
        var normal = self
        for field in PaymentField.texts where field.limit != nil { normal[field] = self[field]?.inNormalForm }
        normal.location = Country.withCapitalCode(normal.location)
        return normal
    }

    /// What can't be right in a payment that arrives now. Stored ones are not held to it: version 0.1 took them.
    public func faults(arrivingAt now: Int64) -> [InvalidField] {
        var found: [InvalidField] = []
        if let reason = Self.fault(ofTime: occurredAtMicroseconds, of: "payment", arrivingAt: now) {
            found.append(InvalidField(field: "occurred_at", reason: reason))
        }
        let currency = amount.currency
        // Late records may still come in the year after.
        if currency.tag.hasEnded, let year = currency.tag.lastYear,
            occurredAtMicroseconds >= Int64(year + 2 - 1970) * 31_556_952_000_000
        {
            found.append(
                InvalidField(
                    field: "currency", reason: "must be one of the payment's time; \(currency) ended in \(year)"))
        }
        return found
    }

    /// Why a time that a client gives to a payment or a label can't be right; nil if it can.
    public static func fault(ofTime time: Int64, of subject: String, arrivingAt now: Int64) -> String? {
        if time > now + PaymentEvent.maximumLeadMicroseconds {
            return "must not be more than a day after the \(subject)'s arrival"
        }
        return recentTimes(at: now).contains(time &* 1_000)
            ? "is in January 1970: were seconds taken for milliseconds?" : nil
    }

    /// From 2000 to the latest time that a payment may have: where a time belongs that was read in a wrong unit.
    public static func recentTimes(at now: Int64) -> ClosedRange<Int64> {
        let first: Int64 = 946_684_800_000_000
        return first...max(first, now + PaymentEvent.maximumLeadMicroseconds)
    }
}
