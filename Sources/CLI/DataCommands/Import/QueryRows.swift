import ClientCommands
import Postgres
import Tables

extension TableReader {
    /// The rows of a query, fetched through a cursor in a transaction that can only read.
    static func query(_ query: String, of option: String, database: String) throws -> TableReader {
        var text = query[...]
        while let last = text.last, last == ";" || last.isWhitespace { text.removeLast() }
        let connection: PostgresConnection
        do {
            connection = try PostgresConnection(
                PostgresConfiguration(connectionString: database, applicationName: "redoubt import"))
            try connection.execute("RESET search_path; SET TimeZone = 'UTC'; SET cursor_tuple_fraction = 1")
            try connection.begin(.readOnlySnapshot)
            try connection.query("DECLARE imported NO SCROLL CURSOR FOR SELECT row_to_json(q)::text FROM (\(text)\n) q")
        } catch {
            throw CommandFailure("\(option): \(error)")
        }
        var rows: PostgresResult?
        var (position, count) = (0, 0)
        let source = try JSONRows(name: option) { () throws(TableError) in
            do {
                if position == rows?.rowCount ?? 0 {
                    (rows, position) = (try connection.query("FETCH 2000 FROM imported"), 0)
                }
                guard let rows, position < rows.rowCount else { return nil }
                (position, count) = (position + 1, count + 1)
                return Array(try rows.text(position - 1, 0).utf8)
            } catch {
                throw TableError("after row \(count): \(error)", in: option)
            }
        }
        return try TableReader(source, name: option)
    }
}
