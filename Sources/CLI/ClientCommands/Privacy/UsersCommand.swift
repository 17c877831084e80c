package import API
import ArgumentParser
import HTTPSClient
import NIOCore

struct UsersCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "users",
        abstract: "Export, erase or hold the data of one customer.",
        subcommands: [
            UserExportCommand.self, UserEraseCommand.self, ErasureReceiptCommand.self, UserHoldCommand.self,
            UserReleaseCommand.self, HoldsCommand.self,
        ])
}

/// Names a customer, or the guests who have used a value.
struct CustomerOptions: ParsableArguments {
    enum Kind: String, CaseIterable, ExpressibleByArgument { case email, card, address }

    @Argument(help: "The customer's user_id, or a guest's e-mail address.")
    var user: String

    @Option(name: .long, help: "What the argument is. It then names only guests.")
    var by: Kind?
}

struct UserExportCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "export",
        abstract: "Print all that the cluster has about a customer.",
        discussion: "Each line is a JSON object with up to 500 payments, their labels and their alerts.")

    @OptionGroup var customer: CustomerOptions

    @OptionGroup var cluster: ClusterOptions

    func run() async throws {
        struct Page: Decodable { let nextCursor: String? }
        let cluster = try cluster.client()
        var cursor: String?
        repeat {
            let response = try await cluster.response(
                to: .export(customer.user, by: customer.by?.rawValue, cursor: cursor))
            guard try StandardOutput.offer(Array(response.body.readableBytesView) + [0x0A]) else { return }
            cursor = try response.decoded(as: Page.self).nextCursor
        } while cursor != nil
    }
}

struct UserEraseCommand: AdministrationCommand {
    static let configuration = CommandConfiguration(
        commandName: "erase",
        abstract: "Erase a customer, and print the receipt. This can't be undone.",
        discussion: """
            The customer's data is gone from all answers at once. The receipt is complete when every node has purged \
            its files too.

            Exit code: 0 when the erasure is in effect, 1 when it was refused or has found nothing, 2 when the outcome is not known.
            """)

    @OptionGroup var customer: CustomerOptions

    @Option(name: .long, help: ArgumentHelp("How long to wait for a complete receipt.", valueName: "seconds"))
    var wait = 60

    @OptionGroup var administration: AdministrationOptions

    func validate() throws { try check("--wait", wait, in: 0...86_400) }

    func answer(from cluster: ClusterClient) async throws -> ErasureReceipt {
        var receipt: ErasureReceipt = try await cluster.send(.erase(customer.user, by: customer.by?.rawValue))
        let deadline = ContinuousClock.now + .seconds(wait)
        let first = receipt
        var progress = ProgressLine(isQuiet: administration.format.json)
        defer { progress.finish() }
        while !receipt.complete, !first.isFailure, .now < deadline {
            progress.show(fraction: nil, "erased; receipt \(receipt.number) waits for \(receipt.awaited)")
            try await Task.sleep(for: .milliseconds(500))
            receipt = (try? await cluster.send(.erasure(receipt.number))) ?? receipt
        }
        receipt.customerKnown = first.customerKnown
        receipt.found = first.found
        return receipt
    }
}

struct ErasureReceiptCommand: AdministrationCommand {
    static let configuration = CommandConfiguration(commandName: "receipt", abstract: "Show the receipt of an erasure.")

    @Argument(help: "The erasure's number.")
    var number: UInt64

    @OptionGroup var administration: AdministrationOptions

    func answer(from cluster: ClusterClient) async throws -> ErasureReceipt { try await cluster.send(.erasure(number)) }
}

struct UserHoldCommand: AdministrationCommand {
    static let configuration = CommandConfiguration(
        commandName: "hold", abstract: "Keep a customer's payments from retention and erasure.")

    @Argument(help: "The customer's user_id.")
    var user: String

    @Option(
        name: .long, help: ArgumentHelp("The case. It is not encrypted, so do not name the person.", valueName: "text"))
    var reason: String

    @OptionGroup var administration: AdministrationOptions

    func answer(from cluster: ClusterClient) async throws -> SettingReceipt {
        try await cluster.send(try .hold(user, reason: reason))
    }
}

struct UserReleaseCommand: AdministrationCommand {
    static let configuration = CommandConfiguration(commandName: "release", abstract: "End a customer's legal hold.")

    @Argument(help: "The customer's user_id.")
    var user: String

    @OptionGroup var administration: AdministrationOptions

    func answer(from cluster: ClusterClient) async throws -> SettingReceipt { try await cluster.send(.release(user)) }
}

struct HoldsCommand: AdministrationCommand {
    static let configuration = CommandConfiguration(commandName: "holds", abstract: "List the legal holds.")

    @OptionGroup var administration: AdministrationOptions

    func answer(from cluster: ClusterClient) async throws -> HoldCollection { try await cluster.send(.holds) }
}

extension ErasureReceipt: CommandResult {
    fileprivate var awaited: String {
        (waitingForNodes.map { "node \($0)" } + (waitingForBackup ? ["the backup"] : [])).joined(separator: ", ")
    }

    package var isFailure: Bool { customerKnown == false }

    package var text: String {
        let heading = "Erasure \(number), requested by \(requestedBy) at \(requestedAt)."
        guard !isFailure else { return ([heading, Self.nothingFound] + others).joined(separator: "\n") }
        let state =
            complete
            ? "Complete: it has reached the tables, log, checkpoints and snapshots of every node."
            : "It waits for \(awaited). Look again with: redoubt users receipt \(number)\n"
                + "While a member is away, the others keep their log for it. `redoubt cluster status` shows that."
        let counts = found.map { " Entries of lists and blocks: \($0.listEntries). Dead letters: \($0.deadLetters)." }
        let left = remains.map { ["What stays:"] + $0.map { "  " + $0 } } ?? []
        return (["\(heading) Payments: \(payments).\(counts ?? "")", state] + others + left).joined(separator: "\n")
    }

    private static let nothingFound =
        "Nothing was found: the cluster knew no such customer. Ids count in upper and lower case as they were sent. "
        + "For a guest, give the e-mail address, a payment's transaction_id, or a value with --by."

    private var others: [String] {
        guard let count = found?.paymentsOfOthers, count > 0 else { return [] }
        return [
            "Not erased: \(count) payments of other accounts or guests with the same e-mail address or value. Find them under "
                + "Payments in the console, and erase them too if they are this person's."
        ]
    }
}

extension HoldCollection: CommandResult {
    package var text: String {
        holds.isEmpty
            ? "There are no legal holds."
            : TextTable.text(
                ["USER", "SINCE", "BY", "REASON"], holds.map { [$0.userID, $0.placedAt, $0.placedBy, $0.reason] })
    }
}
