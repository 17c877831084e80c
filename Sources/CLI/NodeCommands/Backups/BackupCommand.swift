package import API
import ArgumentParser
package import Backup
import Basics
import ClientCommands
import Foundation
import Node
import Security

struct BackupCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "backup",
        abstract: "Make, list and check backups.",
        discussion: "Nodes back up by themselves once they have a target. `list` and `verify` need no running cluster.",
        subcommands: [
            BackupStatusCommand.self, BackupNowCommand.self, BackupListCommand.self, BackupVerifyCommand.self,
            BackupForgetCommand.self,
        ],
        defaultSubcommand: BackupStatusCommand.self)
}

struct BackupStatusCommand: AdministrationCommand {
    static let configuration = CommandConfiguration(
        commandName: "status", abstract: "Show how far the backups have come, and what fails.")

    @OptionGroup var administration: AdministrationOptions

    @Flag(name: .customLong("check"), help: "End with exit code 1 if it shows a failure.")
    var checks = false

    func answer(from cluster: ClusterClient) async throws -> CheckedBackupStatus {
        let status: BackupStatus = try await cluster.send(.backupStatus)
        let failures = [status.log.failure, status.full.failure, status.test.failure, status.pruneFailure]
        return CheckedBackupStatus(status: status, isFailure: checks && failures.contains { $0 != nil })
    }
}

struct CheckedBackupStatus: CommandResult {
    let status: BackupStatus
    let isFailure: Bool

    var text: String { status.text }

    func encode(to encoder: any Encoder) throws { try status.encode(to: encoder) }
}

struct BackupNowCommand: AdministrationCommand {
    static let configuration = CommandConfiguration(
        commandName: "now", abstract: "Make a full backup, and wait for it.",
        discussion: "Exit code: 0 when the target has it. After a failure the cluster keeps trying.")

    @OptionGroup var administration: AdministrationOptions

    @Option(name: .long, help: ArgumentHelp("How long to wait.", valueName: "seconds"))
    var timeout = 14_400

    func validate() throws { try check("--timeout", timeout, in: 1...86_400) }

    func answer(from cluster: ClusterClient) async throws -> BackupStatus {
        let deadline = ContinuousClock.now + .seconds(timeout)
        let wanted: BackupReceipt = try await cluster.send(.backUp)
        // A chain that can't go on fails a full backup, until the leader has begun the next one.
        var lastHope = ContinuousClock.now
        while .now < deadline {
            try await Task.sleep(for: .milliseconds(500))
            let status: BackupStatus = try await cluster.send(.backupStatus)
            if status.full.index ?? 0 >= wanted.index { return status }
            guard let failure = status.full.failure ?? status.log.failure else {
                lastHope = .now
                continue
            }
            if .now - lastHope > .seconds(8) { throw CommandFailure("The backup failed: \(failure)") }
        }
        throw CommandFailure("The backup is not done after \(timeout) s, and goes on: see redoubt backup status.")
    }
}

struct BackupListCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "list", abstract: "List the full backups, and the moments that can be restored.",
        discussion: "It reads few files. `redoubt backup verify` shows whether the others are there and whole.")

    @OptionGroup var source: ArchiveOptions
    @OptionGroup var format: OutputFormat

    func run() async throws {
        try format.print(try await onOwnThread("list") { try ArchiveListing(try source.archive(try source.node())) })
    }
}

struct BackupVerifyCommand: AsyncParsableCommand {
    enum Level: String, CaseIterable, ExpressibleByArgument {
        case files, blocks, restore
    }

    static let configuration = CommandConfiguration(
        commandName: "verify", abstract: "Check the backups.",
        discussion: """
            files: every file is there, fits its hash, opens with the key and follows the one before.
            blocks: also reads every block of every snapshot and every entry, and checks the sealing key.
            restore: restores into a scratch database, compares the digest, and empties the database again.

            Exit code: 0 when nothing is wrong, 1 otherwise.
            """)

    @OptionGroup var source: ArchiveOptions

    @Option(name: .long, help: "How thoroughly.")
    var level = Level.files

    @Option(name: .long, help: ArgumentHelp("For blocks and restore. Default: sealing_key.", valueName: "file"))
    var sealingKey: String?

    @Option(
        name: .long,
        help: ArgumentHelp("For restore: an empty database. Default: backup.scratch_postgres.", valueName: "uri"))
    var postgres: String?

    @Option(
        name: .long, help: ArgumentHelp("Where a snapshot may lie meanwhile. Default: in $TMPDIR.", valueName: "file"))
    var snapshot: String?

    @OptionGroup var goal: GoalOption
    @OptionGroup var format: OutputFormat

    func validate() throws {
        guard level == .restore || goal.to == nil && goal.timeline == nil && postgres == nil else {
            throw ValidationError("--timeline, --to and --postgres need --level restore.")
        }
    }

    func run() async throws { try await onOwnThread("verify") { try verify() } }

    private func verify() throws {
        let node = try source.node()
        let archive = try source.archive(node, timeline: goal.timeline?.id)
        guard level != .files else { return try format.print(try ArchiveCheck(archive, blocks: nil)) }
        guard let keyPath = sealingKey ?? node?.sealingKeyPath else {
            throw ValidationError("This level needs --sealing-key or --config.")
        }
        let keys = try KeyRing.load(path: keyPath)
        let path = snapshot ?? "\(NSTemporaryDirectory())/redoubt-\(UUID()).snapshot"
        guard !FileSystem.exists(path) else { throw CommandFailure("\(path) exists, and would be deleted.") }
        guard level == .restore else {
            return try format.print(try ArchiveCheck(archive, blocks: .init(keys: keys, snapshotPath: path)))
        }
        guard let scratch = postgres ?? node?.backup?.scratchPostgres else {
            throw ValidationError("This level needs an empty database: --postgres, or backup.scratch_postgres.")
        }
        let report = try Restore.test(
            archive, to: try goal.goal(), scratch: scratch, keys: keys, snapshotPath: path
        ) {
            if !format.json { StandardError.line($0) }
        }
        try format.print(report)
        if !report.warnings.isEmpty { throw ExitCode(1) }
    }
}

extension BackupStatus: CommandResult {
    package var text: String {
        let jobs = [("log", log), ("full backup", full), ("restore test", test)]
        let head = "Target: \(target)" + (node.map { "; node \($0) makes the full backups" } ?? "")
        let table = TextTable.text(["", "ENTRY", "TIME", "FAILURE"], jobs.map { [$0, $1.index, $1.time, $1.failure] })
        let lines = [
            head, timeline.map { "Timeline: \($0)" }, table,
            unconfirmedSince.map { "No second node has confirmed a full backup since \($0)." },
            pruneFailure.map { "Upkeep has failed: \($0)" },
        ]
        return lines.compactMap(\.self).joined(separator: "\n")
    }
}

extension ArchiveListing: CommandResult {
    package var text: String {
        let table = TextTable.text(
            ["ENTRY", "TIME", "PAYMENTS", "MB", "CONFIRMED", "TIMELINE"],
            fullBackups.map {
                [
                    $0.index, $0.time, $0.transactions, (Double($0.bytes) / 1e6).rounded(places: 1),
                    $0.confirmedBy.map { "by node \($0)" } ?? "no", $0.timeline,
                ]
            })
        let spans = restorable.map {
            "Restorable from \($0.from.time) (entry \($0.from.index)) to \($0.through.time) (entry \($0.through.index))"
                + " in timeline \($0.timeline)"
        }
        let limit = ["The files are not checked: `redoubt backup verify` does that."]
        return (["Full backups of cluster \(cluster):", table] + spans + limit + warnings.map { "Warning: \($0)" })
            .joined(separator: "\n")
    }
}

extension ArchiveCheck: CommandResult {
    package var isFailure: Bool { !faults.isEmpty }

    package var text: String {
        (faults + ["Cluster \(cluster). Full backups: \(fullBackups), log files: \(logFiles), faults: \(faults.count)"])
            .joined(separator: "\n")
    }
}
