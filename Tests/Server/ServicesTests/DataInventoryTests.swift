import Coordinator
import Detection
import Ledger
import LedgerStore
import NodeFixture
import Postgres
import Raft
import Testing

/// A new table, part of the state or kind of record must say how it is exported, erased and retained, or that it has
/// nothing personal.
@Suite(.timeLimit(.minutes(5))) struct `The inventory of personal data` {
    private let declared = Set(
        (DataInventory.places.flatMap(\.stores) + DataInventory.impersonal).map { store in
            if case .tableOfPayments(let name, _) = store { DataInventory.Store.table(name) } else { store }
        })

    @Test func `names every table, every part of the state and every kind of record`() async throws {
        let shop = try await ImportingShop()
        try await shop.node.settle()
        let tables: [String] = try await shop.node.store.read { connection in
            let rows = try connection.query(
                """
                SELECT relname::text FROM pg_class
                WHERE relkind IN ('r', 'p') AND NOT relispartition AND relnamespace = current_schema()::regnamespace
                """)
            return (try (0..<rows.rowCount).map { try rows.text($0, 0) }, .zero)
        }
        let parts = Mirror(reflecting: try await shop.coordinator.control()).children.compactMap(\.label)
        let existing = Set(
            tables.map(DataInventory.Store.table) + parts.map(DataInventory.Store.state)
                + RecordKey.Kind.allCases.map { .records("\($0)") } + [.elsewhere])
        #expect(existing.subtracting(declared) == [], "add them to DataInventory")
        #expect(declared.subtracting(existing) == [])
    }
}
