package import API
import ArgumentParser
import Basics
import Foundation
import Security

struct KeysCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "keys",
        abstract: "Change the encryption key while the cluster runs.",
        discussion: """
            1. redoubt keys add FILE, and give every node that file
            2. redoubt keys activate NEW
            3. redoubt keys check OLD, until it succeeds
            4. redoubt keys remove OLD FILE, and give every node that file
            """,
        subcommands: [
            KeysStatusCommand.self, KeysAddCommand.self, KeysActivateCommand.self, KeysCheckCommand.self,
            KeysRemoveCommand.self,
        ], defaultSubcommand: KeysStatusCommand.self)
}

struct KeysStatusCommand: AdministrationCommand {
    static let configuration = CommandConfiguration(
        commandName: "status", abstract: "Show the active key, the nodes' keys, and how far the re-encryption is.")

    @OptionGroup var administration: AdministrationOptions

    func answer(from cluster: ClusterClient) async throws -> KeyStatus { try await cluster.send(.keys) }
}

struct KeysAddCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "add",
        abstract: "Add a random encryption key to a key file, and print its id.",
        discussion: """
            The first call gives the searchable hashes a key of their own in the file. Keep a copy of the new file \
            before you activate the key.
            """)

    @Argument(help: "The file that sealing_key names.")
    var file: String

    func run() throws {
        var ring = try KeyRing.load(path: file)
        guard let key = ring.addKey() else {
            throw CommandFailure("\(file) has \(KeyRing.maximumKeys) keys, which is the limit: remove one first.")
        }
        try ring.replace(file)
        print(key)
    }
}

struct KeysActivateCommand: AdministrationCommand {
    static let configuration = CommandConfiguration(
        commandName: "activate",
        abstract: "Encrypt with this key from now on, and re-encrypt what is stored.",
        discussion: """
            Every member must have the key in its file.

            Exit code: 0 when it is in effect, 1 when it was refused, 2 when the outcome is not known.
            """)

    @Argument(help: "The key's id.", transform: KeyID.parse)
    var key: KeyID

    @OptionGroup var administration: AdministrationOptions

    func answer(from cluster: ClusterClient) async throws -> SettingReceipt {
        // Nodes take a few seconds to notice their files.
        for _ in 0..<40 {
            let status: KeyStatus = try await cluster.send(.keys)
            if status.nodes.allSatisfy({ $0.keys.contains("\(key)") }) { break }
            try await Task.sleep(for: .milliseconds(250))
        }
        return try await cluster.send(.activateKey("\(key)"))
    }
}

struct KeysCheckCommand: AdministrationCommand {
    static let configuration = CommandConfiguration(
        commandName: "check",
        abstract: "Prove that a key is needed nowhere.",
        discussion: """
            Every member must have read all its tables without finding the key, and have purged its older log, \
            checkpoints and snapshots. The newest full backup must be from after the resealing, and Kafka must have \
            no unread record from before this command.

            Exit code: 0 when the key is not needed, 1 otherwise.
            """)

    @Argument(help: "The key's id.", transform: KeyID.parse)
    var key: KeyID

    @Option(name: .long, help: ArgumentHelp("How long to wait until it is not needed.", valueName: "seconds"))
    var wait = 0

    @OptionGroup var administration: AdministrationOptions

    func validate() throws { try check("--wait", wait, in: 0...604_800) }

    func answer(from cluster: ClusterClient) async throws -> KeyCheck {
        try await KeyCheck(key, in: cluster, waitSeconds: wait)
    }
}

struct KeysRemoveCommand: AdministrationCommand {
    static let configuration = CommandConfiguration(
        commandName: "remove",
        abstract: "Remove a key from a key file, if `redoubt keys check` succeeds for it.",
        discussion: """
            Backups from before the resealing can be restored only with a copy of the file as it is now.

            Exit code: 0 when the key is removed, 1 otherwise.
            """)

    @Argument(help: "The key's id.", transform: KeyID.parse)
    var key: KeyID

    @Argument(help: "The file that sealing_key names.")
    var file: String

    @OptionGroup var administration: AdministrationOptions

    func answer(from cluster: ClusterClient) async throws -> KeyCheck {
        var ring = try KeyRing.load(path: file)
        guard ring.keyIDs.contains(key) else { throw CommandFailure("\(file) has no key \(key), only \(ring).") }
        let status: KeyStatus = try await cluster.send(.keys)
        guard status.indexKey == "\(ring.indexKeyID)", ring.keyIDs.contains(where: { "\($0)" == status.activeKey })
        else {
            throw CommandFailure(
                "\(file) is not the key file of this cluster, whose active key is \(status.activeKey).")
        }
        var result = try await KeyCheck(key, in: cluster, waitSeconds: 0)
        guard !result.needed else { return result }
        ring.remove(key)
        try ring.replace(file)
        result.removedFrom = file
        return result
    }
}

struct KeyCheck: CommandResult {
    let key: String
    private(set) var needed = true
    private(set) var reasons: [String] = []
    var removedFrom: String?

    init(_ id: KeyID, in cluster: ClusterClient, waitSeconds: Int) async throws {
        key = "\(id)"
        let deadline = ContinuousClock.now + .seconds(waitSeconds)
        while true {
            reasons = Self.reasons(toKeep: key, try await cluster.send(.keys))
            if reasons.isEmpty || .now >= deadline { break }
            try await Task.sleep(for: .milliseconds(500))
        }
        if reasons.isEmpty {
            reasons = try await Self.unreadRecords(in: cluster, until: max(deadline, .now + .seconds(10)))
        }
        needed = !reasons.isEmpty
    }

    static func reasons(toKeep key: String, _ status: KeyStatus) -> [String] {
        guard key != status.activeKey else { return ["it is the active key"] }
        guard let resealing = status.resealing else { return [] }
        guard resealing.finishedAt != nil else { return ["resealing is under way: \(resealing.rows) rows are done"] }
        var reasons = status.nodes.filter { !$0.purged }.map { "node \($0.node) has yet to purge its old files" }
        if reasons.isEmpty, status.neededKeys.contains(key) {
            reasons.append("stored rows have it: `redoubt keys activate \(status.activeKey)` reseals them")
        }
        return reasons + (status.backupDue ? ["the newest full backup is from before the resealing"] : [])
    }

    /// Waits until the ledger has taken what the topic has now: envelopes keep the key that they were written with.
    private static func unreadRecords(
        in cluster: ClusterClient, until deadline: ContinuousClock.Instant
    ) async throws -> [String] {
        var ends: [Int32: Int64] = [:]
        while true {
            var (topic, offsets): (String?, [StreamOffset]) = (nil, [])
            for endpoint in cluster.endpoints {
                let status: PipelineStatus = try await cluster.send(.pipeline, to: endpoint)
                (topic, offsets) = (status.reader?.topic ?? topic, status.offsets)
                for partition in status.reader?.partitions ?? [] where ends[partition.partition] == nil {
                    if let offset = partition.committedOffset, let lag = partition.lag {
                        ends[partition.partition] = offset + lag
                    }
                }
            }
            guard let topic else { return [] }
            let next = Dictionary(offsets.filter { $0.topic == topic }.map { ($0.partition, $0.nextOffset) }) { $1 }
            let behind = Set(next.keys).union(ends.keys).filter { next[$0] ?? 0 < ends[$0] ?? .max }.sorted()
            if behind.isEmpty || .now >= deadline {
                return behind.map { "partition \($0) of \(topic) may have unread records with it" }
            }
            try await Task.sleep(for: .milliseconds(500))
        }
    }

    var isFailure: Bool { needed }

    var text: String {
        guard !needed else { return (["Key \(key) is needed:"] + reasons.map { "  \($0)" }).joined(separator: "\n") }
        return "Key \(key) is needed nowhere in the cluster, only for backups from before the resealing."
            + (removedFrom.map { "\nIt is removed from \($0)." } ?? "")
    }
}

extension KeyStatus: CommandResult {
    package var text: String {
        var lines = ["Key \(activeKey) seals. Stored data needs \(neededKeys.joined(separator: ", "))."]
        if let resealing {
            let end = resealing.finishedAt.map { "finished at \($0)" } ?? "under way since \(resealing.startedAt)"
            lines.append("Resealing is \(end): \(resealing.rows) rows.")
        }
        if backupDue { lines.append("The newest full backup needs an earlier key.") }
        lines.append(
            TextTable.text(
                ["NODE", "KEYS", "PURGED"],
                nodes.map { [$0.node, $0.keys.joined(separator: " "), $0.purged ? "yes" : "no"] }))
        return lines.joined(separator: "\n")
    }
}

extension SettingReceipt: CommandResult {
    package var text: String {
        let effect = changed ? "The change is in effect." : "Nothing changed: it was so already."
        let unknown =
            "The cluster has no payments of such a customer. Ids count in upper and lower case as they were sent."
        return [effect, retention?.text, customerKnown == false ? unknown : nil].compactMap(\.self).joined(
            separator: "\n")
    }
}

extension KeyID {
    fileprivate static func parse(_ text: String) throws -> KeyID {
        guard let key = KeyID(text) else { throw ValidationError("A key's id has 8 hexadecimal digits.") }
        return key
    }
}

extension KeyRing {
    /// The file keeps its owner, who may be the node's user, and a link stays a link.
    fileprivate func replace(_ file: String) throws {
        guard KeyCommand(file) == nil else {
            throw CommandFailure("A command can't be written to. Change a copy in a file, and store that.")
        }
        let path = URL(fileURLWithPath: file).resolvingSymlinksInPath().path
        var old = stat()
        guard stat(path, &old) == 0 else { throw FileError.lastSystemError(path, "look at it") }
        try FileSystem.replace(path, by: Array(fileText.utf8))
        guard old.st_uid == geteuid() || chown(path, old.st_uid, old.st_gid) == 0 else {
            throw FileError.lastSystemError(path, "give it back to its owner")
        }
    }
}
