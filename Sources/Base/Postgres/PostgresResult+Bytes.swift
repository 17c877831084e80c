import Basics
import CLibpq
import Glibc

/// A result on its way to another process: the columns' names and types, then each value behind its length.
extension PostgresResult {
    private static let nullLength: Int32 = -1

    /// A result without columns.
    convenience init() { self.init(PQmakeEmptyPGresult(nil, PGRES_TUPLES_OK)) }

    /// Nil if it takes more than `limit` bytes.
    package func encoded(limit: Int) -> [UInt8]? {
        // libpq can't build rows without columns. They get one, which libpq reads as null.
        let columns = 0..<Int32(rowCount > 0 ? max(1, columnCount) : columnCount)
        var writer = ByteWriter()
        writer.write(UInt32(columns.count))
        for column in columns {
            writer.writeString(PQfname(handle, column).map { String(cString: $0) } ?? "")
            writer.write(PQftype(handle, column))
        }
        writer.write(UInt32(rowCount))
        for row in 0..<Int32(rowCount) {
            for column in columns {
                let length = PQgetlength(handle, row, column)
                writer.write(PQgetisnull(handle, row, column) == 1 ? Self.nullLength : length)
                guard writer.count + Int(length) <= limit else { return nil }
                writer.append(UnsafeRawBufferPointer(start: PQgetvalue(handle, row, column), count: Int(length)))
            }
        }
        return writer.bytes
    }

    package static func decode(_ bytes: [UInt8]) throws(PostgresError) -> PostgresResult {
        let result = PostgresResult()
        do {
            try bytes.withUnsafeBytes { bytes in
                var reader = ByteReader(bytes)
                try result.readColumns(&reader)
                try result.readRows(&reader)
                try reader.expectEnd()
            }
        } catch {
            throw PostgresError(.unexpectedResult, "a remote session's result can't be read: \(error)")
        }
        return result
    }

    private func readColumns(_ reader: inout ByteReader) throws(MalformedBytes) {
        var columns: [PGresAttDesc] = []
        defer { for column in columns { free(column.name) } }
        for _ in 0..<(try reader.readCount(elementsOfAtLeast: 6)) {
            let name = try reader.readString()
            var column = PGresAttDesc()
            column.typid = try reader.read()
            column.format = 1
            column.name = strdup(name)
            columns.append(column)
        }
        guard PQsetResultAttrs(handle, Int32(columns.count), &columns) != 0 else {
            throw MalformedBytes(offset: reader.offset, reason: "libpq refuses the columns")
        }
    }

    private func readRows(_ reader: inout ByteReader) throws(MalformedBytes) {
        let columns = 0..<Int32(columnCount)
        for row in 0..<(try reader.readCount(elementsOfAtLeast: 4)) {
            for column in columns {
                let length = try reader.read(Int32.self)
                guard length >= Self.nullLength else {
                    throw MalformedBytes(offset: reader.offset, reason: "a length of \(length)")
                }
                let value = try reader.take(max(0, Int(length))).baseAddress?.assumingMemoryBound(to: CChar.self)
                guard PQsetvalue(handle, Int32(row), column, UnsafeMutablePointer(mutating: value), length) != 0 else {
                    throw MalformedBytes(offset: reader.offset, reason: "libpq refuses a value")
                }
            }
        }
    }
}
