import API
import Basics
import Detection
import Generator
import HTTPSClient
import NIOCore
import Training

/// Generated payments, and their labels that arrive by the end of the last day.
final class SimulatedPayments: ReplayRows {
    private var generator: PaymentGenerator
    private let days: Int
    private var day = 0
    private var payments: ArraySlice<GeneratedPayment> = []
    private(set) var rows = 0
    private(set) var labels: [(microseconds: Int64, line: String)] = []

    init(options: GeneratorOptions, days: Int) {
        self.days = days
        generator = PaymentGenerator(options: options)
    }

    var fraction: Double { Double(day) / Double(days) }

    func next(_ count: Int, into body: inout ByteBuffer) -> ReplayBatch {
        var taken = 0
        while taken < count, let payment = nextPayment() {
            write(payment, into: &body)
            taken += 1
        }
        return ReplayBatch(rows: taken)
    }

    func nextPayment() -> GeneratedPayment? {
        while payments.isEmpty, day < days {
            payments = generator.nextDay()[...]
            day += 1
        }
        return payments.popFirst()
    }

    /// Removes the labels that have arrived by this time, and returns their lines in the order of arrival.
    func takeLabels(until time: Int64) -> [String] {
        let due = labels.filter { $0.microseconds <= time }
        labels.removeAll { $0.microseconds <= time }
        return due.sorted { $0.microseconds < $1.microseconds }.map(\.line)
    }

    func write(_ payment: GeneratedPayment, into body: inout ByteBuffer) {
        rows += 1
        let attacks = generator.options.attacks.map { ",\($0.rawValue)" }.joined()
        // The same payment has the same id in every simulation with these options.
        let id = ClientTransactionID.text(
            milliseconds: payment.occurredAtMicroseconds / 1_000,
            content: Array("simulate,\(generator.options.seed),\(payment.number)\(attacks)".utf8))
        let cents = String(payment.amountMinor % 100)
        let device = payment.deviceID.map { #""device_id":"\#($0)","# } ?? ""
        let ip = payment.ip.map { #""ip":"\#($0)","# } ?? ""
        body.writeString(
            #"{"transaction_id":"\#(id)","user_id":"\#(payment.userID)","#
                + #""amount":\#(payment.amountMinor / 100).\#(cents.utf8.count == 1 ? "0" : "")\#(cents),"#
                + #""currency":"\#(payment.currency)","merchant":"shop \#(payment.merchant)","#
                + #""merchant_id":"\#(payment.merchantID)","location":"\#(payment.location)","#
                + #""channel":"\#(payment.channel.name)",\#(device)\#(ip)"#
                + #""occurred_at":"\#(RFC3339.text(payment.occurredAtMicroseconds))"}"# + "\n")
        let end = generator.options.startMicroseconds + Int64(days) * CalendarDay.microseconds
        guard let time = payment.labelledAtMicroseconds, time <= end else { return }
        let label = payment.isFraud ? "fraud" : "legitimate"
        labels.append(
            (
                time,
                #"{"transaction_id":"\#(id)","label":"\#(label)","source":"simulate","#
                    + #""labelled_at":"\#(RFC3339.text(time))"}"# + "\n"
            ))
    }
}

/// The labels of generated payments in the order of their arrival.
final class SimulatedLabels: ReplayRows {
    private let lines: [String]
    private(set) var rows = 0

    /// - Parameter payments: must all be posted.
    init(of payments: SimulatedPayments) {
        lines = payments.takeLabels(until: .max)
    }

    var fraction: Double { Double(rows) / Double(max(1, lines.count)) }

    func next(_ count: Int, into body: inout ByteBuffer) -> ReplayBatch {
        let part = lines[rows...].prefix(count)
        for line in part { body.writeString(line) }
        rows += part.count
        return ReplayBatch(rows: part.count)
    }
}
