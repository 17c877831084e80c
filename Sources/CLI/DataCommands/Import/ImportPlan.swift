import API
import Basics
import ClientCommands
import Ledger
import PaymentTables
import Tables

/// The second step of an import: finds the rows that repeat others or that the cluster has, and puts the rest and all labels
/// into one order of time.
final class ImportPlan {
    private static let bytesPerBatch = 4 << 20

    let sources: [ImportRows.Source]
    private(set) var warnings = RowRemarks()
    /// Rows that are new, that repeat another row, and that the cluster has.
    private(set) var (payments, repeated, known) = (0, 0, 0)
    /// The labels that say fraud; those that are left out for their time; those whose names no payment can have.
    private(set) var (frauds, labelsNotKnown, unknownLabels) = (0, 0, 0)
    private let sorted = DiskSort()
    private let target: ImportTarget
    private let now = wallClockMicroseconds()
    /// The rows with the name that was read last: the first, and the last that was taken.
    private var group: (first: StagedPayment, last: StagedPayment)?
    /// Equal rows without a name: their id, the file of the last, how many that has had, and the most of any file.
    private var twins: (id: TransactionID, source: Int, count: UInt128, most: UInt128)?

    /// Rows that are newer than all that the cluster has can only find their references taken. They come in random order,
    /// so only so many are asked about, unless one is.
    private var spotChecks = 1_000
    private var areScoutedFree = false

    var lines: Int { sorted.count }

    /// - Parameter ask: posts to `/import/matches`.
    init(_ rows: ImportRows, for target: ImportTarget, ask: ([UInt8]) async throws -> ImportMatches) async throws {
        (sources, self.target, labelsNotKnown) = (rows.sources, target, rows.labelsNotKnown)
        areScoutedFree = try await rows.scout.areAllFree()
        var progress = ProgressLine()
        defer { progress.finish() }
        var (done, part) = (0, [(payment: StagedPayment, isNew: Bool)]())
        while done < rows.sorted.count {
            part.removeAll(keepingCapacity: true)
            let end = done + 100_000
            while part.count < 1_000, done < end,
                try rows.sorted.next({ key, bytes in
                    var reader = ByteReader(bytes)
                    var payment = try StagedPayment(from: &reader)
                    done += 1
                    guard let isNew = key.first & 1 == 1 ? count(twin: &payment) : try compare(&payment) else { return }
                    if !isNew { repeated += 1 }
                    guard isNew || !payment.labels.isEmpty else { return }
                    if isInDoubt(payment) { part.append((payment, isNew)) } else { try add(payment, isNew: isNew) }
                })
            {}
            let wereNew = part.map(\.isNew)
            try await match(&part, ask)
            for ((payment, isNew), wasNew) in zip(part, wereNew) {
                try add(payment, isNew: isNew, isStored: wasNew && !isNew)
            }
            progress.show(fraction: Double(done) / Double(rows.sorted.count), "sorting: \(done) rows")
        }
        for (name, labels) in rows.unusedLabels { try add(labels, ofEarlier: name) }
    }

    /// Equal rows without a name are different payments within a file, and the same ones in another.
    private func count(twin payment: inout StagedPayment) -> Bool {
        var seen = twins?.id == payment.id ? twins! : (id: payment.id, source: payment.source, count: 0, most: 0)
        if seen.source != payment.source { (seen.source, seen.count) = (payment.source, 0) }
        payment.id = TransactionID(rawValue: payment.id.rawValue ^ seen.count)
        twins = (seen.id, seen.source, seen.count + 1, max(seen.most, seen.count + 1))
        guard seen.count < seen.most else { return true }
        warnings.add(
            "another file has this time, customer, merchant and amount, so without an id column the row counts once",
            at: place(payment))
        return false
    }

    /// Whether a row with a name is a new payment; nil if it is invalid.
    private func compare(_ payment: inout StagedPayment) throws(TableError) -> Bool? {
        guard let (first, last) = group, first.name == payment.name else {
            group = (payment, payment)
            return true
        }
        let name = payment.name.shown
        let isSameFile = payment.source == first.source || payment.isIDGiven
        let original = [last, first].first { $0.id == payment.id && $0.essentials == payment.essentials }
        if let original = original ?? (!isSameFile && (payment.resembles(first) || payment.isRefundTotal) ? first : nil)
        {
            if payment.details != original.details || payment.id != original.id {
                warnings.add("another row has '\(name)' with other details, and counts instead", at: place(payment))
            } else if isSameFile, !payment.mustBeUnique {
                warnings.add("another row with '\(name)' is the same, so they count once", at: place(payment))
            }
            payment.id = original.id
            payment.labels.removeAll(where: original.labels.contains)
            return false
        }
        guard !(payment.mustBeUnique && isSameFile), !(payment.isPaid && payment.isNamedByLabel && first.isNamedByLabel)
        else {
            let reason =
                payment.isNamedByLabel && !payment.mustBeUnique
                ? "a label names the reference '\(name)', which an earlier payment has too"
                : "an earlier row has the id '\(name)' too, and is another payment; a number that payments share belongs "
                    + "in --column fields.order=NAME"
            try sources[payment.source].invalid.add(
                reason, line: payment.line, cells: String(decoding: payment.cells, as: UTF8.self))
            return nil
        }
        warnings.add("another row has the reference '\(name)', so this one is imported without it", at: place(payment))
        (group, payment.reference) = ((first, payment), "")
        return true
    }

    private func isInDoubt(_ payment: StagedPayment) -> Bool {
        // The cluster compares the whole content of a row that has its own id.
        guard let newest = target.newest, !payment.isIDGiven else { return false }
        if payment.microseconds <= newest || !payment.earlierIDs.isEmpty || payment.isRefundTotal { return true }
        guard !payment.reference.isEmpty else { return false }
        if target.isJustAfterNewest(payment.microseconds) { return !(payment.isScouted && areScoutedFree) }
        spotChecks -= 1
        return spotChecks >= 0
    }

    private func match(
        _ part: inout [(payment: StagedPayment, isNew: Bool)], _ ask: ([UInt8]) async throws -> ImportMatches
    ) async throws {
        guard !part.isEmpty else { return }
        let answer = try await ask(part.flatMap { $0.payment.question + [UInt8(ascii: "\n")] })
        if !answer.takenReferences.isEmpty { spotChecks = .max }
        for found in answer.known {
            guard part.indices.contains(found.line - 1), let id = TransactionID(found.transactionID) else {
                throw CommandFailure("the cluster names a payment that was not asked for")
            }
            let place = found.line - 1
            if part[place].isNew { known += 1 }
            (part[place].payment.id, part[place].isNew) = (id, false)
        }
        for line in answer.takenReferences where part.indices.contains(line - 1) {
            let payment = part[line - 1].payment
            if payment.isRefundTotal {
                warnings.add(
                    "the cluster has '\(payment.reference.shown)' with another amount or time, and keeps that",
                    at: place(payment))
                (part[line - 1].isNew, known) = (false, known + 1)
                continue
            }
            warnings.add(ImportBatch.warning(taken: payment.reference), at: place(payment))
            part[line - 1].payment.reference = ""
        }
    }

    private func place(_ payment: StagedPayment) -> String { sources[payment.source].invalid.place(payment.line) }

    // MARK: The order of time

    /// Payments with equal times keep the order of their files. A label comes after its payment, and before all others that
    /// are not earlier. Labels of stored payments keep their places, so an interrupted import ends like a whole one.
    private func add(_ payment: StagedPayment, isNew: Bool, isStored: Bool = false) throws(TableError) {
        var payment = payment
        if !target.takesEvents { payment.reference = "" }
        let number = UInt64(payment.number) ^ (sources[payment.source].isNewestFirst ? 1 << 40 - 2 : 0)
        let (time, order) = (UInt64(payment.microseconds) << 1 | 1, UInt64(payment.source) << 40 | number)
        if isNew {
            payments += 1
            try sorted.add(
                payment.json, key: DiskSort.Key(time, order, 0, UInt64(payment.line) << 1 | (payment.isIDGiven ? 1 : 0))
            )
        }
        // The cluster may have an exported payment under another id.
        let reference = payment.isIDGiven && !payment.reference.isEmpty ? payment.reference : nil
        // A repeated row may come before the row that counts.
        let place = isNew || isStored ? order : .max
        for label in payment.labels {
            try add(label, label.json(id: payment.id, reference: reference), from: time, order: place)
        }
    }

    private func add(_ labels: [StagedLabel], ofEarlier name: String) throws(TableError) {
        let id = TransactionID(name)
        guard id != nil || target.takesEvents && ImportRows.fault(ofReference: name) == nil else {
            return unknownLabels += labels.count
        }
        for label in labels { try add(label, label.json(id: id, reference: id == nil ? name : nil), from: 0, order: 0) }
    }

    private func add(_ label: StagedLabel, _ json: [UInt8], from time: UInt64, order: UInt64) throws(TableError) {
        guard label.microseconds <= now else { return labelsNotKnown += 1 }
        if label.isFraud { frauds += 1 }
        let own = UInt64(label.microseconds)
        try sorted.add(json, key: DiskSort.Key(max(own << 1, time), order, own + 1, UInt64(sorted.count)))
    }

    /// Nil at the end.
    func next(lines limit: Int) throws -> ImportBatch? {
        var batch = ImportBatch()
        while batch.lines < limit, batch.body.count < Self.bytesPerBatch,
            try sorted.next({ key, json in
                batch.body += json
                batch.body.append(UInt8(ascii: "\n"))
                if key.third == 0, key.fourth & 1 == 0 { batch.derived.append(batch.lines) }
                batch.lines += 1
                if key.third == 0, batch.place == nil {
                    batch.place = sources[Int(key.second >> 40)].invalid.place(Int(key.fourth >> 1))
                }
            })
        {}
        return batch.lines > 0 ? batch : nil
    }
}
