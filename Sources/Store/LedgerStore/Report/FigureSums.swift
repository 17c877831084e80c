import Detection
import Glibc
import Ledger

/// What some payments add to the rows of `daily_figures`.
struct FigureSums: Sendable {
    struct Row: Hashable {
        let day: Int64
        let kind: EventKind
        let currency: CurrencyTag
        let cause: String
        let measures: Measures
    }

    typealias Sum = (payments: Int64, minorUnits: Int128)

    static let dayMicroseconds: Int64 = 86_400_000_000

    private(set) var rows: [Row: Sum] = [:]
    /// Most payments have the reasons of the one before.
    private var last: (reasons: [UInt8], causes: [String]) = ([], [FigureCause.any])

    /// - Parameter sign: -1 takes the payment out.
    mutating func add(_ event: PaymentEvent, at time: Int64, _ measures: Measures, causes: [String], sign: Int64 = 1) {
        guard event.kind.isScored else { return }
        let day = time - time % Self.dayMicroseconds
        for cause in causes {
            let row = Row(day: day, kind: event.kind, currency: event.currency, cause: cause, measures: measures)
            add((sign, Int128(sign * event.amountMinor)), to: row)
        }
    }

    /// Adds a payment as it is stored, before any report.
    mutating func add(new record: LedgerRecord, _ event: PaymentEvent) {
        if record.reasons != last.reasons {
            last = (record.reasons, FigureCause.all(among: Self.codes(in: record.reasons)))
        }
        let measures = Measures(record.ruling, event.outcome, nil, source: nil)
        add(event, at: record.occurredAtMicroseconds, measures, causes: last.causes)
    }

    mutating func add(_ other: FigureSums) {
        for (row, sum) in other.rows { add(sum, to: row) }
    }

    private mutating func add(_ sum: Sum, to row: Row) {
        func add(to total: inout Sum) { total = (total.payments + sum.payments, total.minorUnits + sum.minorUnits) }
        add(to: &rows[row, default: (0, 0)])
    }

    /// A reason's text can't imitate a code, because its quotes are escaped. No code has a character that JSON escapes.
    private static func codes(in reasons: [UInt8]) -> [String] {
        let name: StaticString = #""code":""#
        return reasons.withUnsafeBytes { json in
            var codes: [String] = []
            var next = 0
            while let start = json.baseAddress,
                let found = memchr(start + next, Int32(UInt8(ascii: "{")), json.count - next)
            {
                next = UnsafeRawPointer(found) - start + 1
                let length = name.utf8CodeUnitCount
                guard next + length <= json.count, memcmp(start + next, name.utf8Start, length) == 0 else { continue }
                codes.append(
                    String(decoding: json[(next + length)...].prefix { $0 != UInt8(ascii: "\"") }, as: UTF8.self))
            }
            return codes
        }
    }
}
