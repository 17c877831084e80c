import ArgumentParser
import Basics
import ClientCommands
import Foundation
import Ledger

/// Checks the options. `cluster/host/setup` does the work, with the functions that make the keys of the local cluster.
struct SetupCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "setup",
        abstract: "Make this host a node: keys, configuration, PostgreSQL and the service.",
        discussion: """
            The first host founds a cluster of one node, and invites the others. Run these commands as root. They \
            write to /etc/redoubt, keep what is there, and go on where they were interrupted.

              redoubt setup --address 10.0.0.1 --backup /mnt/backups
              redoubt setup invite 2 --address 10.0.0.2 --output node-2.invitation
              redoubt setup join node-2.invitation      # on the second host
            """,
        subcommands: [SetupFoundCommand.self, SetupInviteCommand.self, SetupJoinCommand.self],
        defaultSubcommand: SetupFoundCommand.self)

    /// - Parameter settings: become variables of the script. None is a secret.
    fileprivate static func perform(_ action: String, _ settings: [String: String?]...) throws -> Never {
        guard geteuid() == 0 else {
            throw CommandFailure("Only root can set up this host. `redoubt demo` runs a cluster as any user.")
        }
        var template = Array("/tmp/redoubt-setup-XXXXXX".utf8CString)
        guard mkdtemp(&template) != nil else { throw FileError.lastSystemError("/tmp", "create a folder") }
        let folder = String(decoding: template.dropLast().map { UInt8(bitPattern: $0) }, as: UTF8.self)
        try ClusterScripts.unpack(into: folder)
        let script = #"trap 'rm -rf -- "$0"' EXIT; bash "$0/cluster/host/setup" "$1""#
        var environment: [String: String] = [:]
        for (name, value) in settings.joined() { environment[name] = value ?? "" }
        try ClusterScripts.becomeBash(["-c", script, folder, action], environment: environment)
    }
}

/// Where a node listens.
struct SetupPortOptions: ParsableArguments {
    @Option(name: .long, help: ArgumentHelp("The node's port for clients. Default: 8443.", valueName: "number"))
    var port: Int?

    @Option(name: .long, help: ArgumentHelp("The node's port for other nodes. Default: 7100.", valueName: "number"))
    var peerPort: Int?

    @Option(
        name: .long,
        help: ArgumentHelp(
            "A further name or address for the node's certificate, such as a load balancer's. May be repeated.",
            valueName: "host"))
    var name: [String] = []

    func validate() throws {
        // The service has no privileges.
        try check("--port", port, in: 1_024...65_535)
        try check("--peer-port", peerPort, in: 1_024...65_535)
        guard (port ?? 8_443) != (peerPort ?? 7_100) else { throw ValidationError("The two ports must differ.") }
        for name in name { try checkHost("--name", name) }
    }

    func settings(address: String?) -> [String: String?] {
        [
            "SETUP_ADDRESS": address, "SETUP_PORT": port.map { "\($0)" }, "SETUP_PEER_PORT": peerPort.map { "\($0)" },
            "SETUP_NAMES": name.joined(separator: " "),
        ]
    }
}

/// What founding and joining do on the host itself.
struct SetupHostOptions: ParsableArguments {
    @Option(
        name: .long,
        help: ArgumentHelp(
            "A file with the libpq URI of an empty database for this node. Default: a new PostgreSQL on this host.",
            valueName: "file"), completion: .file())
    var postgresFile: String?

    @Flag(
        name: .long,
        help: "Prepare everything, but do not start the node. The same command without this flag does the rest.")
    var noStart = false

    @Option(name: .long, help: ArgumentHelp("How long to wait until the node is ready.", valueName: "seconds"))
    var timeout = 600

    func validate() throws { try check("--timeout", timeout, in: 1...86_400) }

    var settings: [String: String?] {
        ["SETUP_POSTGRES_FILE": postgresFile, "SETUP_NO_START": noStart ? "1" : nil, "SETUP_TIMEOUT": "\(timeout)"]
    }
}

/// Refuses what is neither a host's name nor an IP address.
private func checkHost(_ option: String, _ host: String?) throws {
    guard let host else { return }
    let isName = host.wholeMatch(of: /([A-Za-z0-9][A-Za-z0-9-]{0,62}\.)*[A-Za-z][A-Za-z0-9-]{0,62}/) != nil
    guard Transaction.isAddress(host) || (isName && host.utf8.count <= 253) else {
        throw ValidationError("\(option) must be a host's name or an IP address, without a port.")
    }
    guard host != "0.0.0.0", host != "::" else { throw ValidationError("\(option) must be one that others can reach.") }
}

struct SetupFoundCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "found",
        abstract: "Found a cluster with this host as node 1.",
        discussion: """
            Makes the certificate authority, the keys and tokens, starts the service, and activates the model that \
            ships. Run it again to add a backup, or to renew a certificate that has less than 90 days left.
            """)

    @Option(
        name: .long,
        help: ArgumentHelp(
            "This host's name or address for clients and other nodes. Default: 127.0.0.1, which no other host can join.",
            valueName: "host"))
    var address: String?

    @Option(name: .long, help: ArgumentHelp("The cluster's name. Default: a random one.", valueName: "name"))
    var clusterId: String?

    @Option(
        name: .long,
        help: ArgumentHelp(
            "Back up to a folder, or to s3://BUCKET with the credentials and the region in the AWS_ variables.",
            valueName: "target"), completion: .directory)
    var backup: String?

    @OptionGroup var ports: SetupPortOptions
    @OptionGroup var host: SetupHostOptions

    func validate() throws {
        try checkHost("--address", address)
        if let clusterId, clusterId.wholeMatch(of: /[a-z0-9-]{1,64}/) == nil {
            throw ValidationError("--cluster-id must be 1 to 64 lower-case letters, digits and hyphens.")
        }
        if let backup, backup.wholeMatch(of: /(\/|s3:\/\/)[A-Za-z0-9 ._@+=\/-]+/) == nil {
            throw ValidationError(
                "--backup must be a folder's whole path or s3://BUCKET/FOLDER, of letters, digits, spaces and ._@+=/-")
        }
    }

    func run() throws {
        try SetupCommand.perform(
            "found", ports.settings(address: address), host.settings,
            ["SETUP_CLUSTER_ID": clusterId, "SETUP_BACKUP": backup])
    }
}

struct SetupInviteCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "invite",
        abstract: "Write the file that lets another host join.",
        discussion: """
            Run it on the host that founded the cluster. The file has the new node's certificate and the cluster's \
            keys: carry it over ssh, and delete it afterwards. An invitation for a member renews its certificate, or \
            brings it back after the loss of its disk.
            """)

    @Argument(help: ArgumentHelp("The node's number.", valueName: "number"))
    var number: UInt64

    @Option(
        name: .long, help: ArgumentHelp("That host's name or address for clients and other nodes.", valueName: "host"))
    var address: String

    @Option(name: .long, help: ArgumentHelp("The invitation, a new file.", valueName: "file"), completion: .file())
    var output: String

    @OptionGroup var ports: SetupPortOptions

    func validate() throws {
        try checkMember(number)
        try checkHost("--address", address)
    }

    func run() throws {
        let own: [String: String?] = ["SETUP_NODE": "\(number)", "SETUP_INVITATION": output]
        try SetupCommand.perform("invite", ports.settings(address: address), own)
    }
}

struct SetupJoinCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "join",
        abstract: "Join a cluster with an invitation.",
        discussion: "Starts the service, has the cluster admit the node, and returns when it has caught up and votes.")

    @Argument(help: ArgumentHelp("The file of `redoubt setup invite`.", valueName: "invitation"), completion: .file())
    var invitation: String

    @OptionGroup var host: SetupHostOptions

    func run() throws {
        try SetupCommand.perform("join", host.settings, ["SETUP_INVITATION": invitation])
    }
}
