import ArgumentParser

/// The options of a command that stores made-up payments. Those would count in profiles, figures and training for ever, so
/// the command refuses a cluster that may have real ones.
package struct MadeUpPayments: ParsableArguments {
    @Flag(name: .long, help: "Add the made-up payments although the cluster has payments. They can't be taken out.")
    package var yes = false

    package init() {}

    private struct FirstPage: Decodable {
        struct Payment: Decodable {}
        let transactions: [Payment]
    }

    package func refuseUsedCluster(_ options: ClusterOptions) async throws {
        guard !yes else { return }
        let advice =
            "Made-up payments can't be taken out again. If it is only for tests, repeat the command with --yes."
        let page: FirstPage
        do {
            page = try await options.client().send(.get("/transactions?limit=1"))
        } catch {
            throw CommandFailure("It is not known whether the cluster has real payments: \(error)\n\(advice)")
        }
        guard page.transactions.isEmpty else { throw CommandFailure("The cluster has payments. \(advice)") }
    }
}
