package import API
package import ArgumentParser
import Basics
import Detection
import Foundation
import Tables

private let kinds = ListKind.allCases.map(\.name).joined(separator: ", ")

struct ListsCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "lists",
        abstract: "Show and change the lists that rules look up.",
        subcommands: [
            ListsShowCommand.self, ListsGetCommand.self, ListsPutCommand.self, ListsAddCommand.self,
            ListsRemoveCommand.self, ListsDeleteCommand.self,
        ], defaultSubcommand: ListsShowCommand.self)
}

package struct ListsShowCommand: AdministrationCommand {
    package static let configuration = CommandConfiguration(
        commandName: "show", abstract: "Show all lists, or those that have a value.")

    @OptionGroup package var administration: AdministrationOptions

    @Option(name: .long, help: ArgumentHelp("Only lists that have it.", valueName: "value"))
    package var contains: String?

    @Option(name: .long, help: ArgumentHelp("Only lists of this kind: \(kinds)."))
    package var kind: String?

    package init() {}

    package func answer(from cluster: ClusterClient) async throws -> ListCollection {
        try await cluster.send(.lists(containing: contains, kind: kind))
    }
}

struct ListsGetCommand: AdministrationCommand {
    static let configuration = CommandConfiguration(commandName: "get", abstract: "Show a list's entries.")

    @OptionGroup var administration: AdministrationOptions

    @Argument(help: ArgumentHelp("The list.", valueName: "name"))
    var name: String

    @Option(name: .long, help: ArgumentHelp("Entries to skip.", valueName: "number"))
    var offset = 0

    @Option(name: .long, help: ArgumentHelp("How many entries, 1 to 1000.", valueName: "number"))
    var limit = 1000

    func validate() throws {
        guard offset >= 0 else { throw ValidationError("--offset must be 0 or more.") }
        try check("--limit", limit, in: 1...1000)
    }

    func answer(from cluster: ClusterClient) async throws -> ListPage {
        try await cluster.send(.list(name, offset: offset, limit: limit))
    }
}

/// A list, and values for it: on the command line, or one a line in a file.
package struct ListEntriesOptions: ParsableArguments {
    @Argument(help: ArgumentHelp("The list.", valueName: "name"))
    package var name: String

    @Argument(help: ArgumentHelp("The values.", valueName: "value"))
    package var values: [String] = []

    @Option(
        name: .long,
        help: ArgumentHelp(
            "More values, one a line, as a JSON array or in a table; - is standard input. Repeat it for each file.",
            valueName: "file"))
    package var file: [String] = []

    @Option(name: .long, help: ArgumentHelp("The column of the file that has the values.", valueName: "name"))
    package var column: String?

    @OptionGroup package var reading: FileArguments

    package init() {}

    func entries(kind: String?) throws -> [String] {
        // The shell turns `--file *.conf` into one file and values.
        if let name = values.first(where: Self.isFile) {
            let advice = "\(name.debugDescription) is the name of a file; to read it, write --file before it."
            guard file.isEmpty else { throw ValidationError(advice) }
            StandardError.line("Warning: " + advice)
        }
        return try values
            + file.flatMap { try ListFile.values($0, kind: kind, column: column, options: reading.options) }
    }

    private static func isFile(_ path: String) -> Bool {
        var status = stat()
        return stat(path, &status) == 0 && status.st_mode & S_IFMT == S_IFREG
    }

    /// At least one.
    func changedEntries(in cluster: ClusterClient) async throws -> [String] {
        var kind: String?
        if !file.isEmpty {
            let all: ListCollection = try await cluster.send(.lists(containing: nil, kind: nil))
            kind = all.lists.first { $0.name == name }?.kind
        }
        let entries = try entries(kind: kind)
        guard !entries.isEmpty else { throw ValidationError("Name at least one value, or give --file.") }
        return entries
    }
}

package struct EntryDetailsOptions: ParsableArguments {
    @Option(name: .long, help: ArgumentHelp("Why the values are in the list.", valueName: "text"))
    package var reason: String?

    @Option(
        name: .long,
        help: ArgumentHelp(
            "When they leave the list: after 12h, 7d or 2w, after a day such as 2027-01-31, at a time, or never.",
            valueName: "end"),
        transform: { try EntryEnd.text(of: $0, now: wallClockMicroseconds()) })
    package var until: String?

    package init() {}
}

package enum EntryEnd {
    private static let units: [(seconds: Int64, names: [String])] = [
        (60, ["m", "min", "minute", "minutes"]), (3_600, ["h", "hour", "hours"]), (86_400, ["d", "day", "days"]),
        (604_800, ["w", "week", "weeks"]),
    ]

    /// What the API takes for a duration, a day or a time as people write them. Without an offset, times are UTC.
    package static func text(of written: String, now: Int64) throws -> String {
        let written = written.trimmingCharacters(in: .whitespaces).lowercased()
        if written == "never" { return written }
        let digits = written.prefix { "0"..."9" ~= $0 }
        let unit = written.dropFirst(digits.count).trimmingCharacters(in: .whitespaces)
        if 1...5 ~= digits.count, let number = Int64(digits),
            let seconds = units.first(where: { $0.names.contains(unit) })?.seconds
        {
            return RFC3339.text((now / 1_000_000 + number * seconds) * 1_000_000)
        }
        guard Double(written) == nil, let time = WrittenTime.read(written) else {
            throw ValidationError("Write it like 7d, 2027-01-31, 2027-01-31T18:00Z or never.")
        }
        // The entry is in the list on all of the day.
        return RFC3339.text(written.contains(":") ? time : min(time + 86_400_000_000, RFC3339.maxMicroseconds))
    }
}

package struct ListsPutCommand: AdministrationCommand {
    package static let configuration = CommandConfiguration(
        commandName: "put",
        abstract: "Create a list, or replace all of it.",
        discussion: """
              redoubt lists put blocked_devices --kind device --description "stolen in May" d-17 d-18
              redoubt lists put proxies --kind ip 192.0.2.7 198.51.100.0/24

            Entries that are in the list already keep their reason and end unless new ones are given.

            Exit code: 0 when it is in effect, 1 when it was refused, 2 when the outcome is not known.
            """)

    @OptionGroup package var administration: AdministrationOptions
    @OptionGroup var trial: TrialOptions
    @OptionGroup package var list: ListEntriesOptions
    @OptionGroup package var details: EntryDetailsOptions

    @Option(
        name: .long, help: ArgumentHelp("What the values are: \(kinds)."))
    package var kind: String

    @Option(name: .long, help: "What the list is for.")
    package var description = ""

    package init() {}

    package func answer(from cluster: ClusterClient) async throws -> ChangeResult {
        let request = try AdministrationRequest.putList(
            list.name, kind: kind, description: description, entries: try list.entries(kind: kind),
            reason: details.reason,
            until: details.until)
        return ChangeResult(list: list.name, change: try await trial.send(request, to: cluster), until: details.until)
    }
}

package struct ListsAddCommand: AdministrationCommand {
    package static let configuration = CommandConfiguration(
        commandName: "add",
        abstract: "Add values to a list, or change their reason and end.",
        discussion: """
              redoubt lists add blocked_devices d-17 --reason "reported stolen" --until 30d

            Values that the list has already keep what is not given.
            """)

    @OptionGroup package var administration: AdministrationOptions
    @OptionGroup var trial: TrialOptions
    @OptionGroup package var list: ListEntriesOptions
    @OptionGroup package var details: EntryDetailsOptions

    package init() {}

    package func answer(from cluster: ClusterClient) async throws -> ChangeResult {
        let request = try AdministrationRequest.addToList(
            list.name, entries: try await list.changedEntries(in: cluster), reason: details.reason, until: details.until
        )
        return ChangeResult(list: list.name, change: try await trial.send(request, to: cluster), until: details.until)
    }
}

struct ListsRemoveCommand: AdministrationCommand {
    static let configuration = CommandConfiguration(
        commandName: "remove", abstract: "Remove values from a list; those that it does not have change nothing.")

    @OptionGroup var administration: AdministrationOptions
    @OptionGroup var trial: TrialOptions
    @OptionGroup var list: ListEntriesOptions

    func answer(from cluster: ClusterClient) async throws -> ChangeResult {
        let request = try AdministrationRequest.removeFromList(
            list.name, entries: try await list.changedEntries(in: cluster))
        return ChangeResult(list: list.name, change: try await trial.send(request, to: cluster))
    }
}

struct ListsDeleteCommand: AdministrationCommand {
    static let configuration = CommandConfiguration(
        commandName: "delete",
        abstract: "Delete a list with all its entries.",
        discussion: "Rules that look it up then find nothing in it.")

    @OptionGroup var administration: AdministrationOptions
    @OptionGroup var trial: TrialOptions

    @Argument(help: ArgumentHelp("The list.", valueName: "name"))
    var name: String

    func answer(from cluster: ClusterClient) async throws -> ChangeResult {
        ChangeResult(list: name, change: try await trial.send(.deleteList(name), to: cluster))
    }
}

// MARK: - Results

extension ChangeResult {
    /// - Parameter until: of the values that were added.
    fileprivate init(list name: String, change: ChangeReceipt, until: String? = nil) {
        let end = until.map { $0 == "never" ? " The values have no end." : " The values leave it at \($0)." }
        self.init(
            change, "\(name) is changed.\(end ?? "")" + change.warningLines,
            unchanged: "Nothing changed in \(name)." + change.warningLines)
    }
}

extension ListCollection: CommandResult {
    package var text: String {
        guard !lists.isEmpty else { return "No list found." }
        guard lists.allSatisfy({ $0.entry == nil }) else {
            return TextTable.text(
                ["NAME", "KIND"] + ListPage.Entry.header, lists.map { [$0.name, $0.kind] + ($0.entry?.cells ?? []) })
        }
        return TextTable.text(
            ["NAME", "KIND", "ENTRIES", "CHANGED", "BY", "DESCRIPTION"],
            lists.map { [$0.name, $0.kind, $0.entries, $0.changedAt, $0.changedBy, $0.description] })
    }
}

extension ListPage: CommandResult {
    package var text: String {
        guard !entries.isEmpty else { return "No entries." }
        return TextTable.text(ListPage.Entry.header, entries.map(\.cells))
            + (nextOffset.map { "\nMore follow: --offset \($0)" } ?? "")
    }
}

extension ListPage.Entry {
    fileprivate static let header = ["VALUE", "ADDED", "BY", "UNTIL", "REASON"]
    fileprivate var cells: [(any CustomStringConvertible)?] { [value, addedAt, addedBy, until, reason] }
}
