package import Basics

/// A session that another process holds with its server. See `PostgresConnection.init(remote:)`.
package protocol RemotePostgresSession {
    /// Distinguishes the server from others.
    var serverName: String { get }
    /// Blocks until the whole result has arrived.
    func run(_ statement: RemoteStatement) throws(PostgresError) -> PostgresResult
}

/// A statement that one process runs for another.
package struct RemoteStatement: Sendable, ByteCodable {
    let sql: String
    let parameters: [PostgresParameter]

    package init(_ sql: String, _ parameters: [PostgresParameter] = []) {
        self.sql = sql
        self.parameters = parameters
    }

    package func encode(into writer: inout ByteWriter) {
        writer.writeBlock(Array(sql.utf8))
        writer.write(UInt32(parameters.count))
        for parameter in parameters {
            var bytes: [UInt8] = []
            parameter.encode(into: &bytes)
            writer.write(parameter.typeOID)
            writer.writeBlock(bytes)
        }
    }

    package init(from reader: inout ByteReader) throws(MalformedBytes) {
        let sql = String(decoding: try reader.readBlock(), as: UTF8.self)
        var parameters: [PostgresParameter] = []
        for _ in 0..<(try reader.readCount(elementsOfAtLeast: 8)) {
            parameters.append(.binary(type: try reader.read(), bytes: Array(try reader.readBlock())))
        }
        self.init(sql, parameters)
    }

    fileprivate var isQuery: Bool {
        let keyword = sql.drop { $0.isWhitespace || $0 == "(" }.prefix { $0.isLetter }
        return ["SELECT", "WITH", "DECLARE", "FETCH", "CLOSE"].contains(keyword)
    }

    /// Whether it begins, prepares or ends a transaction that reads.
    fileprivate var controlsReading: Bool {
        if sql == PostgresConnection.TransactionMode.readOnlySnapshot.script || sql == "ROLLBACK" { return true }
        return hasNames(between: "LOCK TABLE ", and: " IN ACCESS SHARE MODE")
            || hasNames(between: "SET LOCAL enable_", and: " = off")
    }

    private func hasNames(between prefix: String, and suffix: String) -> Bool {
        guard sql.hasPrefix(prefix), sql.hasSuffix(suffix) else { return false }
        return sql.dropFirst(prefix.count).dropLast(suffix.count).allSatisfy { $0.isLowercase || "_, ".contains($0) }
    }
}

extension PostgresConnection {
    /// Runs another process's statement if it only reads.
    ///
    /// The first word of a query does not prove that. So the query goes through the extended protocol, which takes a single
    /// statement, and runs in a read-only transaction that is never committed. The rollback also undoes `set_config`.
    package func runReadOnly(_ statement: RemoteStatement) throws(PostgresError) -> PostgresResult {
        if statement.controlsReading {
            try execute(statement.sql)
            return PostgresResult()
        }
        guard statement.isQuery else {
            throw PostgresError(.server, "a remote session may only read", sqlState: .readOnlyTransaction)
        }
        if isInTransaction { return try query(statement.sql, statement.parameters) }
        // Not a snapshot: that would be taken before the statement has its locks.
        try execute("BEGIN READ ONLY")
        defer { try? rollBack() }
        return try query(statement.sql, statement.parameters)
    }
}
