import API
import ArgumentParser
import Basics
import ClientCommands
import Foundation
import Ledger
import Tables

struct ImportCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "import",
        abstract: "Import historical payments and labels, with their own times.",
        discussion: """
            The payments must be sorted by their time. Each is judged by what was known before it, and none raises an \
            alert. The command first checks all rows and imports nothing if one is wrong; only a pipe is checked while \
            it is imported. After an interruption, run it again: nothing counts twice. It takes the role operator.

            Files are CSV as `replay` reads it, JSON lines as the API takes them, or what `export` writes. A row may \
            have its label, with labelled_at. It may also have reference, kind, outcome, outcome_code, and own fields: as \
            JSON in a column fields, or in columns named fields.NAME.

              redoubt import 2024.csv.gz 2025.csv.gz --labels chargebacks.csv
              redoubt import --database postgresql://host/shop --query 'SELECT … ORDER BY occurred_at, id'

            Exit code: 0 when everything is imported, 1 otherwise.
            """)

    @Argument(help: ArgumentHelp("Files of payments, oldest first; - is standard input.", valueName: "file"))
    var files: [String] = []

    @Option(
        name: .long,
        help: ArgumentHelp("csv, ndjson or parquet. Default: by the file's name, else csv.", valueName: "format"))
    var format: FileFormat?

    @Option(
        name: .long,
        help: ArgumentHelp(
            "A file with transaction_id or reference, label and labelled_at. Repeat it for more.", valueName: "file"))
    var labels: [String] = []

    @Option(name: .long, help: ArgumentHelp("The PostgreSQL that the queries ask.", valueName: "connection"))
    var database: String?

    @Option(name: .long, help: ArgumentHelp("Selects payments, with the API's names of fields.", valueName: "sql"))
    var query: String?

    @Option(
        name: .long, help: ArgumentHelp("Selects transaction_id or reference, label and labelled_at.", valueName: "sql")
    )
    var labelsQuery: String?

    @Option(
        name: .long,
        help: ArgumentHelp(
            "When the label of a row without labelled_at was known, after its payment.", valueName: "days")
    )
    var labelDelay: Double?

    @Flag(name: .long, help: "Leave out the labels in the rows of payments.")
    var noLabels = false

    @Option(name: .long, help: ArgumentHelp("Payments and labels in a request.", valueName: "rows"))
    var batch = 2_000

    @Option(name: .long, help: ArgumentHelp("How long to retry one request.", valueName: "seconds"))
    var deadline = 120

    @Flag(name: .long, help: "Check the rows, print them as JSON lines in their order, and import nothing.")
    var dryRun = false

    @OptionGroup var tables: TableOptions
    @OptionGroup var cluster: ClusterOptions
    @OptionGroup var output: OutputFormat

    func validate() throws {
        let hasQuery = query != nil || labelsQuery != nil
        guard hasQuery || !files.isEmpty || !labels.isEmpty else {
            throw ValidationError("Name at least one file, or give --database and --query.")
        }
        guard hasQuery == (database != nil) else {
            throw ValidationError("--database and a query (--query, --labels-query) need each other.")
        }
        guard query == nil || files.isEmpty else { throw ValidationError("Files and --query exclude each other.") }
        guard !noLabels || labelDelay == nil else {
            throw ValidationError("--no-labels and --label-delay exclude each other.")
        }
        guard format != .parquet || !files.contains("-") else {
            throw ValidationError("Parquet can't be read from standard input.")
        }
        try check("--label-delay", labelDelay, in: 0...3_650)
        try check("--batch", batch, in: 1...ProposedImport.maximumRows)
        try check("--deadline", deadline, in: 1...86_400)
    }

    func run() async throws {
        let client = dryRun ? nil : try cluster.client()
        if let client { try await Self.checkRetention(client) }
        let options = ImportMerge.Options(
            currency: tables.currency, labelDelayMicroseconds: labelDelay.map { Int64($0 * 86_400_000_000) },
            takesLabelsOfRows: !noLabels, takesEvents: try await Self.takesEvents(client))
        let began = ContinuousClock.now
        var separate = try separateLabels()
        let sizes = try files.map(Self.size)
        var total: Int?
        let isRereadable = !sizes.contains(nil)
        if isRereadable { total = try checkRows(&separate, options, bytes: sizes.reduce(0) { $0 + ($1 ?? 0) }) }
        let merge = merge(separate, options, isRereadable ? .write : .checkAndWrite)
        defer { if !isRereadable { for warning in merge.screen.warnings { StandardError.line(warning) } } }
        guard let client else {
            while let next = try merge.next(lines: batch) {
                try FileHandle.standardOutput.write(contentsOf: Data(next.body))
            }
            return
        }
        var result = await send(merge, to: client, total: total)
        if result.failure == nil { result.unknownLabels += merge.separate.byName.values.reduce(0) { $0 + $1.count } }
        (result.labelsNotKnown, result.frauds) = (merge.labelsNotKnown, merge.frauds)
        result.seconds = (ContinuousClock.now - began).seconds.rounded(places: 3)
        try output.print(result)
    }

    private static func checkRetention(_ client: ClusterClient) async throws {
        do {
            let policy: RetentionAnswer = try await client.send(.retention)
            guard policy.days != nil else { return }
        } catch AdministrationFailure.refused(_, 403, _, _) {
            // Such a token can't import either, and that refusal names the right role.
            return
        }
        throw CommandFailure(
            """
            retention is on, and would delete old payments before their labels are imported. Note the policy of \
            `redoubt retention show`, run `redoubt retention off`, and set it again after the import
            """)
    }

    private static func takesEvents(_ client: ClusterClient?) async throws -> Bool {
        guard let client else { return true }
        do {
            let status: ClusterStatus = try await client.send(.get("/cluster"))
            return status.clusterVersion != ClusterVersion.v0_2.description
        } catch AdministrationFailure.refused(_, 403, _, _) {
            return true
        }
    }

    /// Nil for a pipe, which can be read only once.
    private static func size(of path: String) throws -> Int? {
        guard path != "-" else { return nil }
        var status = stat()
        guard stat(path, &status) == 0 else {
            throw TableError("there is no such file, or it cannot be read", in: path)
        }
        return status.st_mode & S_IFMT == S_IFREG ? Int(status.st_size) : nil
    }

    private func separateLabels() throws -> SeparateLabels {
        var separate = SeparateLabels()
        for path in labels { try separate.read(try LabelSource(path: path)) }
        if let labelsQuery, let database {
            try separate.read(try QuerySource(labelsQuery, isLabel: true, database: database))
        }
        return separate
    }

    private func merge(_ separate: SeparateLabels, _ options: ImportMerge.Options, _ work: ImportMerge.Work)
        -> ImportMerge
    {
        var table = tables.payments
        if work == .write { table.notice = { _ in } }
        var openers: [() throws -> any ImportSource] = []
        for path in files {
            switch format ?? FileFormat(of: path) {
            case .csv:
                openers.append { [table] in try TableSource(path: path, options: table, makesIDs: work != .check) }
            case .ndjson: openers.append { try LineSource(path: path) }
            case .parquet: openers.append { [table] in try ParquetSource(path: path, notice: table.notice) }
            }
        }
        if let query, let database { openers.append { try QuerySource(query, isLabel: false, database: database) } }
        return ImportMerge(openers, separate, options, work)
    }

    /// Reads everything once, and finds the labels that belong to none of these payments. Returns the number of lines.
    private func checkRows(_ separate: inout SeparateLabels, _ options: ImportMerge.Options, bytes: Int) throws -> Int {
        let merge = merge(separate, options, .check)
        do {
            var progress = ProgressLine()
            defer { progress.finish() }
            while try merge.next(lines: batch) != nil {
                let fraction = bytes > 0 ? Double(merge.consumedBytes) / Double(bytes) : nil
                progress.show(fraction: fraction, "checking: \(merge.lines) rows")
            }
        } catch {
            throw CommandFailure("\(error)\nNothing was imported.")
        }
        for warning in merge.screen.warnings { StandardError.line(warning) }
        separate.release(merge.separate.byName.keys)
        return merge.lines + separate.ofEarlierPayments.count
    }

    /// One request is under way at a time, so the log has the order of the input. The next is made meanwhile.
    private func send(_ merge: ImportMerge, to client: ClusterClient, total: Int?) async -> ImportResult {
        var result = ImportResult()
        var progress = ProgressLine()
        defer { progress.finish() }
        let began = ContinuousClock.now
        var sending: Task<ImportReceipt, any Error>?
        do {
            repeat {
                let done = merge.lines
                let next = Result { try merge.next(lines: batch) }
                if let sending { result.add(try await sending.value) }
                let rate = Int(Double(done) / max((ContinuousClock.now - began).seconds, 0.001))
                progress.show(fraction: total.map { Double(done) / Double(max($0, 1)) }, "\(done) rows, \(rate)/s")
                sending = try next.get().map { [deadline] batch in
                    Task { try await Self.deliver(batch, to: client, seconds: deadline) }
                }
            } while sending != nil
        } catch {
            result.failure = "\(error)"
        }
        return result
    }

    private static func deliver(_ batch: ImportBatch, to client: ClusterClient, seconds: Int) async throws
        -> ImportReceipt
    {
        let request = AdministrationRequest.importing(batch.body)
        let deadline = ContinuousClock.now + .seconds(seconds)
        while true {
            do {
                return try await client.send(request, patienceSeconds: Int((deadline - .now).components.seconds))
            } catch let failure as AdministrationFailure {
                let isUnknown = failure.exitStatus == 2
                if isUnknown, .now < deadline { continue }
                let place = batch.place.map { " from \($0) on" } ?? ""
                throw CommandFailure(
                    "the batch\(place): " + (isUnknown ? "no node answered it within \(seconds) s" : "\(failure)"))
            }
        }
    }
}

private struct ImportResult: CommandResult {
    var payments = 0
    var duplicates = 0
    var labels = 0
    var unchangedLabels = 0
    var unknownLabels = 0
    /// Left out: labels with a future time, and frauds without a time.
    var labelsNotKnown = 0
    /// The labels of the input that say fraud, imported before or not.
    var frauds = 0
    var seconds = 0.0
    /// The error that ended the import.
    var failure: String?

    mutating func add(_ receipt: ImportReceipt) {
        payments += receipt.payments
        duplicates += receipt.duplicates
        labels += receipt.labels
        unchangedLabels += receipt.unchangedLabels
        unknownLabels += receipt.unknownLabels
    }

    var isFailure: Bool { failure != nil }

    var text: String {
        var lines = ["\(payments) payments and \(labels) labels imported in \(seconds.rounded(places: 1)) s."]
        if labels + unchangedLabels > 0 { lines.append("Labels that say fraud: \(frauds).") }
        if frauds >= 10, payments + duplicates > 0, 4 * frauds > payments + duplicates {
            lines.append(
                "Warning: more than a quarter of the payments are labelled fraud. The label 1 means fraud here; if it "
                    + "means good in this file, give these payments the right labels with `redoubt label --file`.")
        }
        if duplicates + unchangedLabels > 0 {
            lines.append("The cluster had \(duplicates) payments and \(unchangedLabels) labels already.")
        }
        if unknownLabels > 0 { lines.append("Left out: \(unknownLabels) labels of unknown payments.") }
        if labelsNotKnown > 0 {
            lines.append("Left out: \(labelsNotKnown) labels that are not known yet: no time, or a future one.")
        }
        if let failure {
            lines += ["failed: \(failure)", "Remove the cause and run this again; nothing counts twice."]
        }
        return lines.joined(separator: "\n")
    }
}
