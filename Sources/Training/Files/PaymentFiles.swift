import Basics
public import Detection
import Foundation
public import Tables

/// Reads labelled payments from tables (`PaymentTable`).
///
/// A column `labelled_at` says when the label arrives; empty: never.
public struct PaymentFiles {
    private let labelDelayDays: Int
    private let options: PaymentTable.Options
    private let exponent: (CurrencyTag) -> UInt8?

    /// - Parameter labelDelayDays: when labels arrive after their payments, for files without `labelled_at`.
    /// - Parameter exponent: decimals of a currency's minor unit, 0...4; nil for a currency that does not exist.
    public init(
        labelDelayDays: Int, options: PaymentTable.Options = PaymentTable.Options(),
        exponent: @escaping (CurrencyTag) -> UInt8?
    ) {
        self.labelDelayDays = labelDelayDays
        self.options = options.forPaymentsOnly
        self.exponent = exponent
    }

    /// Reads a file, or every CSV and TSV file of a folder, packed or not, and sorts the payments by time. Payments with
    /// equal times keep the order of file names and lines.
    public func read(
        _ path: String, progress: (Double, String) -> Void = { _, _ in }
    ) throws(TableError) -> [LabelledPayment] {
        let files = try Self.files(path)
        var payments: [LabelledPayment] = []
        for (position, file) in files.enumerated() {
            progress(Double(position) / Double(files.count), URL(fileURLWithPath: file).lastPathComponent)
            payments += try read(file: file)
        }
        let times = payments.map(\.event.occurredAtMicroseconds)
        if zip(times, times.dropFirst()).allSatisfy({ $0 <= $1 }) { return payments }
        // Swift does not guarantee a stable sort.
        return payments.indices.sorted { (times[$0], $0) < (times[$1], $1) }.map { payments[$0] }
    }

    private static func files(_ path: String) throws(TableError) -> [String] {
        var isFolder: ObjCBool = false
        guard FileManager.default.fileExists(atPath: path, isDirectory: &isFolder) else {
            throw TableError("there is no such file or folder", in: path)
        }
        guard isFolder.boolValue else { return [path] }
        guard let names = try? FileManager.default.contentsOfDirectory(atPath: path) else {
            throw TableError("the folder cannot be read", in: path)
        }
        // An archive beside its content would repeat it.
        for endings in [[".csv", ".csv.gz", ".tsv", ".tsv.gz"], [".zip"]] {
            let files = names.filter { name in
                !name.hasPrefix(".") && endings.contains { name.lowercased().hasSuffix($0) }
            }
            if !files.isEmpty { return files.sorted().map { path + "/" + $0 } }
        }
        throw TableError("no .csv, .tsv, .csv.gz, .tsv.gz or .zip in it", in: path)
    }

    private func read(file path: String) throws(TableError) -> [LabelledPayment] {
        let table = try PaymentTable(path: path, options: options, isLabelled: true) { code in
            CurrencyTag(code.uppercased()).flatMap(exponent)
        }
        var payments: [LabelledPayment] = []
        while try table.next({ row throws(TableError) -> Void in
            var payment = try payment(row)
            if !table.hasLabelTimes {
                payment.labelledAtMicroseconds = row.microseconds + Int64(labelDelayDays) * CalendarDay.microseconds
            }
            payments.append(payment)
        }) != nil {}
        return payments
    }

    private func payment(_ row: PaymentRow) throws(TableError) -> LabelledPayment {
        func text(_ cell: UnsafeRawBufferPointer) -> String { String(decoding: cell, as: UTF8.self) }
        guard let currency = CurrencyTag(row.currency.uppercased()), let exponent = exponent(currency) else {
            throw TableError("there is no currency '\(row.currency)'; codes are like EUR")
        }
        guard let amount = row.amount.units(decimals: Int(exponent)) else {
            throw TableError("amount '\(row.amount.text)' is no amount of \(currency)")
        }
        guard let channel = row.channel.isEmpty ? 0 : PaymentChannel(name: text(row.channel).lowercased())?.rawValue
        else {
            throw TableError("channel '\(text(row.channel))' is not known")
        }
        let country = row.country.isEmpty ? .unknown : try CountryTag(cell: text(row.country))
        let event = PaymentEvent(
            userKey: row.customer.isEmpty ? 0 : Self.key(row.customer), merchantKey: Self.key(row.merchant),
            deviceKey: row.device.isEmpty ? 0 : Self.key(row.device),
            amountMinor: amount, currency: currency, minorUnitExponent: exponent, country: country, channel: channel,
            occurredAtMicroseconds: row.microseconds)
        return LabelledPayment(
            event: event, isFraud: row.isFraud, labelledAtMicroseconds: row.labelledAtMicroseconds)
    }

    /// A hash of the text, in its normal form: FNV-1a, mixed once more. Never zero, which means unknown.
    private static func key(_ text: UnsafeRawBufferPointer) -> UInt64 {
        guard NormalForm.holds(for: text.assumingMemoryBound(to: UInt8.self)) else {
            return Array(String(decoding: text, as: UTF8.self).inNormalForm.utf8).withUnsafeBytes(hash)
        }
        return hash(text)
    }

    private static func hash(_ text: UnsafeRawBufferPointer) -> UInt64 {
        var hash: UInt64 = 0xCBF2_9CE4_8422_2325
        for byte in text { hash = (hash ^ UInt64(byte)) &* 0x100_0000_01B3 }
        hash = (hash ^ (hash >> 32)) &* 0xD6E8_FEB8_6659_FD93
        return max(hash ^ (hash >> 32), 1)
    }
}
