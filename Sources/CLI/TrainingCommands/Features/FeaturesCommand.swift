import API
import ArgumentParser
import Basics
import ClientCommands
import DataCommands
import Foundation
import UnixSignals

struct FeaturesCommand: AsyncParsableCommand, Sendable {
    static let configuration = CommandConfiguration(
        commandName: "features",
        abstract: "Export each payment's features as they were at its decision, as Parquet.",
        discussion: """
            Replays the history in a node's PostgreSQL with the rules, lists and counters of each time, or replays \
            files of labelled payments as `train` does. A row has the payment's id, decision and label, the built-in \
            features, and the own fields and counters. `redoubt model push` takes a LightGBM model over these columns.

            Payments that retention or an erasure has deleted are missing from the replay, so the features of later \
            ones may differ from what the cluster saw.

              redoubt features --node node.yaml --output features.parquet
              redoubt features --data DIR --rules rules.yaml --output features.parquet
            """)

    @Option(
        name: .long,
        help: ArgumentHelp("A node's configuration: replay what its PostgreSQL holds.", valueName: "node.yaml"))
    var node: String?

    @Option(name: .long, help: ArgumentHelp("A file of labelled payments, or a folder of them.", valueName: "dir"))
    var data: String?

    @Option(name: .long, help: ArgumentHelp("Where the features go.", valueName: "file.parquet"))
    var output: String

    @Option(name: .long, help: ArgumentHelp("Write the payments from this day (UTC) or time on.", valueName: "time"))
    var from: String?

    @Option(name: .long, help: ArgumentHelp("Write the payments before this day or time.", valueName: "time"))
    var to: String?

    @Flag(
        name: .long, help: "With --node: compute counters for the time before they existed, and add some for own ids.")
    var backfill = false

    @Option(
        name: .long,
        help: ArgumentHelp("Days until a label arrives, in files without a column labelled_at.", valueName: "days"))
    var delay = 7

    @OptionGroup var rules: RulesOption
    @OptionGroup(title: "Files") var tables: TableOptions
    @OptionGroup var format: OutputFormat

    func validate() throws {
        guard (node == nil) != (data == nil) else { throw ValidationError("Give one of --node and --data.") }
        guard rules.rules == nil || data != nil else { throw ValidationError("--rules belongs to --data.") }
        guard !backfill || node != nil else { throw ValidationError("--backfill belongs to --node.") }
        guard output.lowercased().hasSuffix(".parquet") else {
            throw ValidationError("--output must end with .parquet.")
        }
        let files = [data, output].map { $0.map { URL(fileURLWithPath: $0).resolvingSymlinksInPath() } }
        guard files[0] != files[1] else { throw ValidationError("--output would replace the file of --data.") }
        try check("--delay", delay, in: 0...365)
        _ = try period()
    }

    private func period() throws -> Range<Int64> {
        func time(_ option: String, _ text: String) throws -> Int64 {
            guard let time = RFC3339.microseconds(from: text) ?? RFC3339.microseconds(from: text + "T00:00:00Z") else {
                throw ValidationError("\(option) must be a day like 2026-01-31, or a time like 2026-01-31T12:00:00Z.")
            }
            return time
        }
        let start = try from.map { try time("--from", $0) } ?? .min
        let end = try to.map { try time("--to", $0) } ?? .max
        guard start < end else { throw ValidationError("--from must be before --to.") }
        return start..<end
    }

    func run() async throws {
        // An unfinished file has personal data too.
        let signals = await UnixSignalsSequence(trapping: .sigterm, .sigint)
        let watch = Task { [output] in
            for await _ in signals {
                unlink(output + FileWriter.temporarySuffix)
                _exit(1)
            }
        }
        defer { watch.cancel() }
        try format.print(try await onOwnThread("features") { try export() })
    }

    private func export() throws -> FeatureReport {
        let file = try FileWriter(path: output, bytesPerFlush: 8 << 20)
        var progress = ProgressLine()
        defer { progress.finish() }
        if let node {
            let source = try StoredFeatures(source: StoredHistory(configurationPath: node), backfills: backfill)
            return try source.write(period(), to: file) { progress.show(fraction: $0, $1) }
        }
        let source = try RecordedFeatures(
            path: data ?? "", labelDelayDays: delay, options: tables.reading(), rules: rules.program())
        return try source.write(period(), to: file) { progress.show(fraction: $0, $1) }
    }
}

struct FeatureReport: CommandResult {
    let payments, frauds, features, bytes: Int
    let warnings: [String]

    var text: String {
        let summary = "\(payments) payments, \(frauds) known frauds, \(features) features, \(bytes) bytes"
        return ([summary] + warnings.map { "Warning: \($0)" }).joined(separator: "\n")
    }
}
