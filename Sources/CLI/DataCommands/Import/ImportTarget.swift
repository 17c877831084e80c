import API
import Basics
import ClientCommands
import Detection
import Ledger

/// What an import must know of its cluster before it reads.
struct ImportTarget {
    private(set) var placeholders = Placeholders.standard
    private(set) var declared: [DeclaredField] = []
    /// The time of its newest payment; nil if it has none.
    private(set) var newest: Int64?
    /// False during an upgrade, when a node of the last release may get the import. That knows no claims and no dry run.
    private(set) var isUpgraded = true

    /// An empty cluster, for a dry run.
    init() {}

    init(_ client: ClusterClient) async throws {
        struct Page: Decodable {
            struct Payment: Decodable { let occurredAt: String }

            let transactions: [Payment]
        }
        do {
            let policy: RetentionAnswer = try await client.send(.retention)
            guard policy.days == nil else {
                throw CommandFailure(
                    """
                    retention is on, and would delete old payments before their labels are imported. Note the policy of \
                    `redoubt retention show`, run `redoubt retention off`, and set it again after the import
                    """)
            }
            let status: ClusterStatus = try await client.send(.get("/cluster"))
            isUpgraded = status.clusterVersion == ClusterVersion.latest.description
            let list: PlaceholderList = try await client.send(.get("/placeholders"))
            placeholders = Placeholders(list.valuesByField)
            let rules: RuleVersion = try await client.send(.get("/rules"))
            declared = try RuleDocument(yaml: rules.rules ?? "", source: .stored(in: .latest)).fields
            let page: Page = try await client.send(.get("/transactions?limit=1"), patienceSeconds: 120)
            newest = page.transactions.first.flatMap { RFC3339.microseconds(from: $0.occurredAt) }
        } catch AdministrationFailure.refused(_, 403, _, _) {
            // Such a token can't import either, and that refusal names the right role.
        }
    }
}
