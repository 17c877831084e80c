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

    /// - Parameter sign: -1 takes the payment out.
    mutating func add(
        _ event: PaymentEvent, at time: Int64, _ measures: Measures, causes: some Sequence<String>, sign: Int64 = 1
    ) {
        guard event.kind.isScored else { return }
        let day = time - time % Self.dayMicroseconds
        for cause in causes {
            let row = Row(day: day, kind: event.kind, currency: event.currency, cause: cause, measures: measures)
            add((sign, Int128(sign * event.amountMinor)), to: row)
        }
    }

    mutating func add(_ new: NewPaymentSums) {
        for (row, sum) in new.byCodes.rows {
            for cause in FigureCause.all(among: row.cause.split(separator: " ").map(String.init)) {
                add(
                    sum,
                    to: Row(day: row.day, kind: row.kind, currency: row.currency, cause: cause, measures: row.measures))
            }
        }
    }

    mutating func add(_ other: FigureSums) {
        for (row, sum) in other.rows { add(sum, to: row) }
    }

    private mutating func add(_ sum: Sum, to row: Row) {
        func add(to total: inout Sum) { total = (total.payments + sum.payments, total.minorUnits + sum.minorUnits) }
        add(to: &rows[row, default: (0, 0)])
    }
}

/// The sums of payments as they are stored, before any report.
///
/// Many payments have the same codes in their reasons. So each adds to one sum, and `FigureSums` finds the causes among the
/// codes once for all of them.
struct NewPaymentSums {
    /// The cause of each row is all its codes, with a space after each.
    fileprivate var byCodes = FigureSums()
    private var codes: [UInt8] = []

    mutating func add(_ record: LedgerRecord, _ event: PaymentEvent) {
        findCodes(in: record.reasons)
        let measures = Measures(record.ruling, event.outcome, nil, source: nil)
        byCodes.add(
            event, at: record.occurredAtMicroseconds, measures,
            causes: CollectionOfOne(String(decoding: codes, as: UTF8.self)))
    }

    /// A reason's text can't imitate a code, because its quotes are escaped. No code has a space, or a character that JSON
    /// escapes.
    private mutating func findCodes(in reasons: [UInt8]) {
        let name: StaticString = #""code":""#
        codes.removeAll(keepingCapacity: true)
        reasons.withUnsafeBytes { json in
            var next = 0
            while let start = json.baseAddress,
                let found = memchr(start + next, Int32(UInt8(ascii: "{")), json.count - next)
            {
                next = UnsafeRawPointer(found) - start + 1
                let length = name.utf8CodeUnitCount
                guard next + length <= json.count, memcmp(start + next, name.utf8Start, length) == 0 else { continue }
                let code = json[(next + length)...].prefix { $0 != UInt8(ascii: "\"") }
                codes.append(contentsOf: UnsafeRawBufferPointer(rebasing: code))
                codes.append(UInt8(ascii: " "))
            }
        }
    }
}
