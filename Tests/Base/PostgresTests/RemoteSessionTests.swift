import Basics
import Postgres
import PostgresFixture
import Testing

@Suite struct `A remote session` {
    private struct Loopback: RemotePostgresSession {
        let serverName = "loopback"
        let server: PostgresConnection

        func run(_ statement: RemoteStatement) throws(PostgresError) -> PostgresResult {
            let received = try! RemoteStatement(decoding: statement.encoded)
            return try PostgresResult.decode(server.runReadOnly(received).encoded(limit: .max)!)
        }
    }

    private let server: PostgresConnection
    private let remote: PostgresConnection

    init() throws {
        let database = try SharedPostgres.get().makeDatabase()
        server = try PostgresConnection(PostgresConfiguration(connectionString: database, applicationName: "tests"))
        try server.execute("CREATE TABLE numbers AS SELECT generate_series(1, 3) AS n")
        remote = PostgresConnection(remote: Loopback(server: server))
    }

    @Test func `keeps types, nulls and empty values`() throws {
        let rows = try remote.query(
            "SELECT n, NULL::text, $2 FROM numbers WHERE n = ANY($1) ORDER BY n", [.int4Array([1, 3]), .bytea([])])
        #expect(rows.rowCount == 2)
        #expect(try rows.int4(1, 0) == 3)
        #expect(rows.isNull(1, 1))
        #expect(try remote.query("SELECT FROM numbers").rowCount == 3)
        #expect(try rows.bytea(1, 2) == [])
        #expect(throws: PostgresError.self) { try rows.int8(0, 0) }
    }

    @Test func `has snapshots and cursors`() throws {
        try remote.begin(.readOnlySnapshot)
        try remote.execute("LOCK TABLE numbers IN ACCESS SHARE MODE")
        try remote.execute("SET LOCAL enable_sort = off")
        try remote.query("DECLARE c CURSOR FOR SELECT n FROM numbers")
        #expect(try remote.query("FETCH 2 FROM c").rowCount == 2)
        #expect(try remote.query("FETCH 2 FROM c").rowCount == 1)
        try remote.rollBack()
        #expect(!server.isInTransaction)
    }

    @Test func `changes nothing`() throws {
        for sql in [
            "DELETE FROM numbers", "BEGIN", "COMMIT", "SELECT 1; COMMIT; DELETE FROM numbers",
            "WITH d AS (DELETE FROM numbers RETURNING n) SELECT * FROM d",
            "SET LOCAL enable_sort = off; DELETE FROM numbers; SET LOCAL enable_sort = off",
        ] {
            #expect(throws: PostgresError.self, "\(sql)") { try remote.execute(sql) }
        }
        try remote.query("SELECT set_config('search_path', 'other', false)")
        #expect(try remote.query("SELECT n FROM numbers").rowCount == 3)
    }

    @Test func `refuses a result that is too large or cut short`() throws {
        let rows = try server.query("SELECT n FROM numbers")
        let bytes = try #require(rows.encoded(limit: .max))
        #expect(rows.encoded(limit: bytes.count) == bytes)
        #expect(rows.encoded(limit: bytes.count - 1) == nil)
        for count in bytes.indices {
            #expect(throws: PostgresError.self) { _ = try PostgresResult.decode(Array(bytes.prefix(count))) }
        }
    }
}
