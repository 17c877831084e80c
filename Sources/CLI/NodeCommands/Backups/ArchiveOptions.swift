import ArgumentParser
import Backup
import ClientCommands
import Ledger
import Node
import Raft
import Tables

/// Where backups are, and what opens them. Options win over a node's configuration.
struct ArchiveOptions: ParsableArguments {
    @Option(
        name: .long,
        help: ArgumentHelp("A node's configuration, a YAML file. Default: $REDOUBT_CONFIG.", valueName: "file"))
    var config: String?

    @Option(
        name: .long, help: ArgumentHelp("A folder or s3://BUCKET/FOLDER. Default: backup.target.", valueName: "target"))
    var from: String?

    @Option(name: .long, help: ArgumentHelp("The backup key. Default: backup.key.", valueName: "file"))
    var key: String?

    @Option(name: .long, help: ArgumentHelp("Whose backups, if the target has several clusters.", valueName: "id"))
    var cluster: String?

    @OptionGroup var s3: S3ReadOptions

    func node() throws -> NodeConfiguration? {
        try (config ?? ClusterOptions.environment("REDOUBT_CONFIG")).map(NodeConfiguration.load)
    }

    /// Without `--cluster`: the node's own backups, or for a new node or with `--from` the only ones there. Blocks.
    func archive(_ node: NodeConfiguration?, isNew: Bool = false, timeline: TimelineID? = nil) throws -> Archive {
        var archive = try find(node, isNew: isNew)
        archive.chosenTimeline = timeline
        return archive
    }

    private func find(_ node: NodeConfiguration?, isNew: Bool) throws -> Archive {
        guard let target = from ?? node?.backup?.target, let keyPath = key ?? node?.backup?.keyPath else {
            throw ValidationError("Pass --config with a section backup, or --from TARGET and --key FILE.")
        }
        var settings = BackupSettings(target: target, keyPath: keyPath)
        settings.s3 = node?.backup?.s3 ?? settings.s3
        try s3.apply(to: &settings.s3, target: target)
        if let known = cluster ?? (isNew || from != nil ? nil : node?.clusterID) {
            return try settings.archive(of: known)
        }
        let opened = try settings.openTarget()
        let found = try Archive.clusters(in: opened)
        guard !found.isEmpty else {
            let hint = target.hasPrefix("s3://") ? " In a bucket with versions, try --deleted-since." : ""
            throw CommandFailure("\(target) has no full backup. A target has a folder for each cluster.\(hint)")
        }
        guard found.count == 1 else {
            throw CommandFailure("\(target) has backups of \(found.joined(separator: ", ")): choose with --cluster.")
        }
        return try settings.archive(of: found[0], in: opened)
    }
}

struct GoalOption: ParsableArguments {
    @Option(
        name: .long,
        help: ArgumentHelp(
            "The last entry, or a time such as 2026-03-01T14:30:00+01:00; UTC without an offset. Default: everything.",
            valueName: "time|index"))
    var to: String?

    @Option(
        name: .long, help: ArgumentHelp("Which history, if `redoubt backup list` shows several.", valueName: "id"))
    var timeline: TimelineArgument?

    func validate() throws { _ = try goal() }

    func goal() throws -> RestoreGoal {
        guard let to else { return .latest }
        if let index = UInt64(to) { return .entry(LogIndex(index)) }
        guard let time = WrittenTime.read(to) else {
            throw ValidationError("--to must be the index of an entry, or a time such as 2026-03-01T14:30:00Z.")
        }
        return .time(microseconds: time)
    }
}

struct TimelineArgument: ExpressibleByArgument {
    let id: TimelineID

    init?(argument: String) {
        guard let id = TimelineID(argument) else { return nil }
        self.id = id
    }
}
