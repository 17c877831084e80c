import ClientCommands
import Dispatch
import LedgerStore
import Postgres

/// The PostgreSQLs of all nodes, reached directly.
struct NodeDatabases {
    let uris: [String]

    private static let maxRows = 500_000
    private static let pieceBytes = 256 << 10
    private static let scratchTable = "redoubt_copy_reference"

    /// The number of transactions in each database.
    func transactions() async throws -> [Int] {
        try await onEach { Int(try $0.query("SELECT transactions FROM ledger").int8(0, 0)) }
    }

    /// Copies the rows of some log entries into a scratch table of every database at once, with raw binary COPY.
    ///
    /// - Returns: rows a second until the slowest database has committed them.
    func copyRate(after: UInt64, through: UInt64) async throws -> Double {
        let rows = try await NodeDatabases(uris: Array(uris.prefix(1))).onEach { database in
            var rows: [UInt8] = []
            // Else the query would read the whole table.
            try database.execute("\(LedgerHistory.summarize); SET enable_seqscan = off")
            let count = try database.copyOut(
                """
                COPY (SELECT * FROM transactions WHERE log_index > \(after) AND log_index <= \(through) \
                LIMIT \(Self.maxRows)) TO STDOUT (FORMAT binary)
                """
            ) { rows += $0 }
            guard count > 0 else { throw CommandFailure("the batches have no rows; is it this cluster's PostgreSQL?") }
            return rows
        }[0]
        try await onEach {
            try $0.execute("DROP TABLE IF EXISTS \(Self.scratchTable)")
            try $0.execute("CREATE TABLE \(Self.scratchTable) (LIKE transactions INCLUDING ALL)")
        }
        let began = ContinuousClock.now
        let counts = try await onEach { database in
            try database.execute("SET synchronous_commit = off")
            return try rows.withUnsafeBytes { bytes in
                var rest = bytes[...]
                return try database.copyIn(
                    "COPY \(Self.scratchTable) FROM STDIN (FORMAT binary)",
                    pieces: {
                        guard !rest.isEmpty else { return nil }
                        defer { rest = rest.dropFirst(Self.pieceBytes) }
                        return UnsafeRawBufferPointer(rebasing: rest.prefix(Self.pieceBytes))
                    })
            }
        }
        let seconds = (ContinuousClock.now - began).seconds
        try await onEach { try $0.execute("DROP TABLE \(Self.scratchTable)") }
        return Double(counts[0]) / max(seconds, 0.001)
    }

    /// Runs `work` on all databases at the same time. The results have the order of the databases.
    @discardableResult
    func onEach<Value: Sendable>(
        _ work: @escaping @Sendable (PostgresConnection) throws -> Value
    ) async throws -> [Value] {
        try await uris.indices.concurrentMap { [uris] position in
            // The calls block, and a few of them at once would hold up the Swift pool of a small machine.
            try await withCheckedThrowingContinuation { continuation in
                DispatchQueue.global().async {
                    let configuration = PostgresConfiguration(
                        connectionString: uris[position], applicationName: "redoubt bench")
                    let result = Result { try work(PostgresConnection(configuration)) }
                    continuation.resume(
                        with: result.mapError { CommandFailure("PostgreSQL \(position + 1) of the list: \($0)") })
                }
            }
        }
    }
}
