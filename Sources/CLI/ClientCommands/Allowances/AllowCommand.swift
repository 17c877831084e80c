import API
import ArgumentParser
import HTTPSClient

struct AllowCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "allow",
        abstract: "Let the customer of a stopped payment through for some days.",
        discussion: """
            The reasons of that payment don't count for this customer any more, up to about twice its amount. A new \
            reason, such as another stolen card, still does. Without a transaction it lists the allowances.

              redoubt allow order-1001 --days 3 --reason "has called"
              redoubt allow order-1001 --end
            """)

    @OptionGroup var administration: AdministrationOptions

    @Argument(help: ArgumentHelp("The payment's id, or its reference.", valueName: "transaction"))
    var transaction: String?

    @Option(name: .long, help: ArgumentHelp("1 to 90. Default: 7.", valueName: "days"))
    var days: Int?

    @Option(name: .long, help: ArgumentHelp("Why, for your colleagues.", valueName: "text"))
    var reason: String?

    @Flag(name: .long, help: "End the customer's allowance.")
    var end = false

    private struct Body: Encodable {
        let days: Int?
        let reason: String?
    }

    func validate() throws {
        let hasDetails = days != nil || reason != nil
        let lacksTransaction: Bool = transaction?.isEmpty ?? (hasDetails || end)
        if lacksTransaction { throw ValidationError("Name a transaction of the customer.") }
        if end, hasDetails { throw ValidationError("--end takes neither --days nor --reason.") }
    }

    func run() async throws {
        guard let transaction else { return try await administration.run(allAllowances) }
        let path = "/transactions/\(HTTPSRequest.escaped(transaction))/allowance"
        if end {
            try await administration.run { cluster -> ChangeResult in
                let receipt: ChangeReceipt = try await cluster.send(AdministrationRequest(method: "DELETE", path: path))
                return ChangeResult(receipt, "The allowance has ended.", unchanged: "This customer has no allowance.")
            }
        } else {
            let body = try AdministrationRequest.json(Body(days: days, reason: reason))
            try await administration.run { cluster -> AllowanceReceipt in
                try await cluster.send(AdministrationRequest(method: "POST", path: path, body: body))
            }
        }
    }

    private func allAllowances(in cluster: ClusterClient) async throws -> AllowancePage {
        var all = AllowancePage(allowances: [], total: 0, nextOffset: 0)
        while let offset = all.nextOffset {
            let page: AllowancePage = try await cluster.send(.get("/allowances?limit=1000&offset=\(offset)"))
            all = AllowancePage(
                allowances: all.allowances + page.allowances, total: page.total, nextOffset: page.nextOffset)
        }
        return all
    }
}

extension AllowanceReceipt: CommandResult {
    package var text: String {
        var lines = ["The customer is allowed until \(until ?? "")."]
        lines.append(
            lifted.isEmpty ? "The payment has no reason to lift." : "Lifted: \(lifted.joined(separator: ", ")).")
        if !kept.isEmpty {
            lines.append("Still in force, because no allowance lifts them: \(kept.joined(separator: ", ")).")
        }
        return lines.joined(separator: "\n")
    }
}

extension AllowancePage: CommandResult {
    package var text: String {
        guard !allowances.isEmpty else { return "No customer has an allowance." }
        return TextTable.text(
            ["Transaction", "Until", "By", "Reason"],
            allowances.map { [$0.transactionID, $0.until, $0.allowedBy, $0.reason] })
    }
}
