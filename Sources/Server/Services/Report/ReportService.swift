public import API
import Basics
public import Coordinator
public import Detection
public import Ledger
import LedgerStore

/// Which payments a monthly report covers, and in which currency it gives their money.
public struct ReportQuery: Sendable, Equatable {
    public var kind = EventKind.payment
    /// The payments' own times, from the start of a month to the start of a later one.
    public var times = 0..<PaymentEvent.occurredAtRange.upperBound
    /// Nil: that of most payments.
    public var currency: Currency?

    public init() {}
}

/// Adds up the `DailyFigures` to the monthly report.
public struct ReportService: LedgerService {
    let coordinator: Coordinator

    /// Card networks take disputes for 120 days.
    private static let chargebackMicroseconds: Int64 = 120 * 86_400_000_000

    /// It has all that was acknowledged before. Throws `unavailable` while this node is still counting.
    public func report(_ query: ReportQuery) async throws(BackendError) -> MonthlyReport {
        let deadline = coordinator.requestDeadline
        let floor = try await coordinator.freshness(.linearizable, deadline: deadline)
        // Only the own node can be asked to count at once, so this read is never relayed.
        let found = try await coordinator.reading { () -> Result<[MonthlySum], FiguresNotReady> in
            do {
                return .success(
                    try await store.monthlySums(of: query.kind, in: query.times, atLeast: floor, deadline: deadline))
            } catch let error as FiguresNotReady {
                return .failure(error)
            }
        }
        switch found {
        case .success(let sums):
            return report(of: sums, query, rates: try await coordinator.control(.local).registry.rates)
        case .failure(let wait):
            let rest = wait.staleDays > 0 ? "; \(wait.staleDays) days are left" : ""
            throw .unavailable(reason: "this node is still counting the payments\(rest)", retryAfterSeconds: 2)
        }
    }

    private func report(of sums: [MonthlySum], _ query: ReportQuery, rates: ExchangeRates) -> MonthlyReport {
        var payments: [String: Int] = [:]
        for sum in sums where sum.cause == FigureCause.any { payments[sum.currency, default: 0] += sum.payments }
        let commonest = payments.max { ($0.value, $1.key) < ($1.value, $0.key) }?.key
        let money = ReportMoney(
            currency: query.currency ?? Currency(commonest ?? "EUR") ?? Currency.all[0], rates: rates)
        let now = coordinator.clock.now
        let months = Dictionary(grouping: sums, by: \.month).sorted { $0.key < $1.key }.map { start, sums in
            MonthlyReport.Period(
                month: String(RFC3339.text(start).prefix(7)),
                provisional: now < Self.end(ofMonth: start) + Self.chargebackMicroseconds, sums, money)
        }
        return MonthlyReport(
            kind: query.kind.name, currency: money.currency.code,
            converted: payments.keys.filter { $0 != money.currency.code }.sorted(), months: months,
            total: MonthlyReport.Period(month: nil, provisional: months.contains(where: \.provisional), sums, money))
    }

    /// The start of the month after the one that starts at this time.
    public static func end(ofMonth start: Int64) -> Int64 {
        let day: Int64 = 86_400_000_000
        let later = Int(start / day) + 31
        return Int64(later - CivilDate(daysSince1970: later).day + 1) * day
    }
}
