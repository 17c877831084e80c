import API
import ArgumentParser

struct AuditCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "audit",
        abstract: "Show who changed what, who logged in, and who looked at personal data.",
        discussion: "Takes the role supervisor.",
        subcommands: [AuditSearchCommand.self, AuditExportCommand.self], defaultSubcommand: AuditSearchCommand.self)
}

struct AuditSelection: ParsableArguments {
    @Option(name: .long, help: ArgumentHelp("From this time on, such as 2026-11-22T00:00:00Z.", valueName: "time"))
    var from: String?

    @Option(name: .long, help: ArgumentHelp("Before this time.", valueName: "time"))
    var to: String?

    @Option(name: .long, help: ArgumentHelp("What the holder of this token subject did.", valueName: "name"))
    var subject: String?

    @Option(name: .long, help: ArgumentHelp("change, read, login, refusal or gap.", valueName: "kind"))
    var kind: String?

    @Option(name: .long, help: ArgumentHelp("What concerns this customer.", valueName: "id"))
    var user: String?

    @Option(name: .long, help: ArgumentHelp("What concerns this device.", valueName: "id"))
    var device: String?

    @Option(name: .long, help: ArgumentHelp("What concerns this address of a customer.", valueName: "address"))
    var ip: String?

    func page(sort: String, limit: Int, cursor: String?, from cluster: ClusterClient) async throws -> AuditPage {
        let parameters: [(name: String, value: String?)] = [
            ("from", from), ("to", to), ("subject", subject), ("kind", kind), ("user_id", user), ("device_id", device),
            ("ip", ip), ("sort", sort), ("limit", "\(limit)"), ("cursor", cursor),
        ]
        return try await cluster.send(.get("/audit" + AdministrationRequest.query(parameters)))
    }
}

struct AuditSearchCommand: AdministrationCommand {
    static let configuration = CommandConfiguration(commandName: "search", abstract: "Show the newest records.")

    @OptionGroup var administration: AdministrationOptions
    @OptionGroup var selection: AuditSelection

    @Option(name: .long, help: ArgumentHelp("At most so many records, 1 to 1000.", valueName: "records"))
    var limit = 50

    func validate() throws { try check("--limit", limit, in: 1...1_000) }

    func answer(from cluster: ClusterClient) async throws -> AuditPage {
        var found = AuditPage(records: [], nextCursor: nil)
        repeat {
            let page = try await selection.page(
                sort: "newest", limit: limit - found.records.count, cursor: found.nextCursor, from: cluster)
            found = AuditPage(records: found.records + page.records, nextCursor: page.nextCursor)
        } while found.nextCursor != nil && found.records.count < limit
        return found
    }
}

struct AuditExportCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "export", abstract: "Print all selected records as NDJSON, the oldest first.")

    @OptionGroup var cluster: ClusterOptions
    @OptionGroup var selection: AuditSelection

    func run() async throws {
        let cluster = try cluster.client()
        var cursor: String?
        repeat {
            let page = try await selection.page(sort: "oldest", limit: 1_000, cursor: cursor, from: cluster)
            let lines: [UInt8] = try page.records.flatMap { try JSONDocument.encode($0) + [0x0A] }
            guard try StandardOutput.offer(lines) else { return }
            cursor = page.nextCursor
        } while cursor != nil
    }
}

extension AuditPage: CommandResult {
    package var text: String {
        guard !records.isEmpty else { return "No records." }
        let table = TextTable.text(
            ["NUMBER", "TIME", "NODE", "KIND", "SUBJECT", "CLIENT", "STATUS", "WHAT"], records.map(\.cells))
        return table + (nextCursor == nil ? "" : "\nThere may be older records: raise --limit, or set --to.")
    }
}

extension AuditEvent {
    fileprivate var cells: [(any CustomStringConvertible)?] {
        // Strangers choose parts of these texts, which must not control a terminal.
        func printable(_ text: String) -> String {
            String(text.unicodeScalars.map { $0.properties.generalCategory == .control ? "?" : Character($0) })
        }
        var words: [String] = [action, detail].compactMap { $0 }
        if customers.count > 1 { words.append("(\(customers.count) customers)") }
        if count > 1 { words.append("(\(count) times)") }
        return [
            number, time, node, kind, subject.map(printable), client, status, printable(words.joined(separator: " ")),
        ]
    }
}
