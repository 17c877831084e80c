import CLibpq

extension PostgresConnection {
    /// Sends rows with `COPY … FROM STDIN (FORMAT binary)`. `script` may contain other statements before it.
    ///
    /// Calls `writeRow` until it returns false. Each call may append a few rows.
    /// - Returns: the number of rows that the server took.
    @discardableResult
    public func copyIn(
        _ script: String, _ writeRow: (inout BinaryCopyEncoder) -> Bool
    ) throws(PostgresError) -> Int {
        let sendThreshold = 256 << 10
        guard PQsendQuery(handle, script) == 1 else { throw currentError() }
        try awaitCopy(PGRES_COPY_IN)
        var encoder = copyEncoder ?? BinaryCopyEncoder(reservingCapacity: sendThreshold + (64 << 10))
        copyEncoder = nil
        defer { copyEncoder = encoder }
        encoder.begin()
        while writeRow(&encoder) {
            if encoder.buffer.count >= sendThreshold {
                try put(encoder.buffer)
                encoder.discardEncoded()
            }
        }
        encoder.end()
        try put(encoder.buffer)
        guard PQputCopyEnd(handle, nil) == 1 else { throw currentError() }
        return PostgresResult(try lastResult()).affectedRows
    }

    /// Sends existing COPY data with `COPY … FROM STDIN`, in pieces of any length.
    ///
    /// Calls `nextPiece` until it returns nil. A piece must remain valid only until the next call. If `nextPiece`
    /// throws, the COPY is cancelled, the transaction can only be rolled back, and the error is passed on.
    /// - Returns: the number of rows that the server took.
    @discardableResult
    public func copyIn(_ sql: String, pieces nextPiece: () throws -> UnsafeRawBufferPointer?) throws -> Int {
        guard PQsendQuery(handle, sql) == 1 else { throw currentError() }
        try awaitCopy(PGRES_COPY_IN)
        do {
            while let piece = try nextPiece() { try put(piece) }
        } catch let error as PostgresError {
            throw error
        } catch {
            guard PQputCopyEnd(handle, "broken off by the sender") == 1 else { throw currentError() }
            try flush()
            try drain()
            throw error
        }
        guard PQputCopyEnd(handle, nil) == 1 else { throw currentError() }
        return PostgresResult(try lastResult()).affectedRows
    }

    /// Runs `COPY … TO STDOUT` and calls `body` with each chunk, which is valid only during the call.
    /// - Returns: the number of rows.
    @discardableResult
    public func copyOut(_ sql: String, _ chunk: (UnsafeRawBufferPointer) -> Void) throws(PostgresError) -> Int {
        guard PQsendQuery(handle, sql) == 1 else { throw currentError() }
        try awaitCopy(PGRES_COPY_OUT)
        while true {
            var bytes: UnsafeMutablePointer<CChar>?
            let count = PQgetCopyData(handle, &bytes, 1)
            if count > 0 {
                chunk(UnsafeRawBufferPointer(start: bytes, count: Int(count)))
                PQfreemem(bytes)
            } else if count == 0 {
                try waitForInput()
            } else if count == -1 {
                return PostgresResult(try lastResult()).affectedRows
            } else {
                throw currentError()
            }
        }
    }

    private func awaitCopy(_ expected: ExecStatusType) throws(PostgresError) {
        while let result = try nextResult() {
            defer { PQclear(result) }
            let status = PQresultStatus(result)
            if status == expected { return }
            // Results of statements before the COPY in the same script.
            if status == PGRES_COMMAND_OK || status == PGRES_TUPLES_OK { continue }
            let error = serverError(result)
            try drain()
            throw error
        }
        throw PostgresError(.unexpectedResult, "the script did not start a COPY")
    }

    private func put(_ buffer: CopyBuffer) throws(PostgresError) {
        try buffer.room.withUnsafeBufferPointer { room throws(PostgresError) in
            try put(UnsafeRawBufferPointer(start: room.baseAddress, count: buffer.count))
        }
    }

    private func put(_ bytes: UnsafeRawBufferPointer) throws(PostgresError) {
        let status = PQputCopyData(handle, bytes.assumingMemoryBound(to: CChar.self).baseAddress, Int32(bytes.count))
        // libpq enlarges its buffer instead of returning zero (would block).
        guard status == 1 else { throw currentError() }
        try flush()
    }
}

/// Writes rows in the binary format of COPY (PostgreSQL manual, COPY, "Binary Format") into one reused buffer.
///
/// `beginRow` announces the number of fields. Exactly that many must follow.
public struct BinaryCopyEncoder {
    fileprivate var buffer: CopyBuffer
    private var fieldsLeft = 0

    init(reservingCapacity capacity: Int) { buffer = CopyBuffer(capacity: capacity) }

    private static let signature: [UInt8] = [0x50, 0x47, 0x43, 0x4F, 0x50, 0x59, 0x0A, 0xFF, 0x0D, 0x0A, 0x00]

    mutating func begin() {
        buffer.count = 0
        buffer.append(contentsOf: Self.signature)
        buffer.appendBigEndian(Int32(0))
        buffer.appendBigEndian(Int32(0))
        fieldsLeft = 0
    }

    mutating func end() {
        precondition(fieldsLeft == 0, "\(fieldsLeft) fields are missing from the last row")
        buffer.appendBigEndian(Int16(-1))
    }

    mutating func discardEncoded() { buffer.count = 0 }

    public mutating func beginRow(fields: Int16) {
        precondition(fieldsLeft == 0, "\(fieldsLeft) fields are missing from the row before")
        fieldsLeft = Int(fields)
        buffer.appendBigEndian(fields)
    }

    public mutating func appendNull() {
        countField()
        buffer.appendBigEndian(Int32(-1))
    }

    public mutating func append(_ value: Int16) { appendNumber(value) }
    public mutating func append(_ value: Int32) { appendNumber(value) }
    public mutating func append(_ value: Int64) { appendNumber(value) }
    public mutating func append(_ value: Float) { appendNumber(value.bitPattern) }
    public mutating func append(_ value: Double) { appendNumber(value.bitPattern) }

    public mutating func appendUUID(_ value: UInt128?) {
        guard let value else { return appendNull() }
        appendNumber(value)
    }

    /// Microseconds since 1970 UTC.
    public mutating func appendTimestamp(_ microseconds: Int64) { appendNumber(PostgresEpoch.encode(microseconds)) }

    /// A bytea, or the binary form of any other type.
    public mutating func append(_ bytes: [UInt8]?) {
        guard let bytes else { return appendNull() }
        countField()
        buffer.appendBigEndian(Int32(bytes.count))
        buffer.append(contentsOf: bytes)
    }

    /// Text or the label of an enumeration.
    public mutating func append(_ text: StaticString) {
        countField()
        buffer.appendBigEndian(Int32(text.utf8CodeUnitCount))
        text.withUTF8Buffer { buffer.append(contentsOf: $0) }
    }

    public mutating func append(_ text: String?) {
        guard var text else { return appendNull() }
        countField()
        text.withUTF8 { utf8 in
            buffer.appendBigEndian(Int32(utf8.count))
            buffer.append(contentsOf: utf8)
        }
    }

    /// An array of text.
    public mutating func append(_ texts: [String]) {
        var bytes: [UInt8] = []
        PostgresParameter.textArray(texts).encode(into: &bytes)
        append(bytes)
    }

    /// JSON text for a jsonb column.
    public mutating func appendJSON(_ text: [UInt8]) {
        countField()
        buffer.appendBigEndian(Int32(text.count + 1))
        buffer.appendBigEndian(UInt8(1))
        buffer.append(contentsOf: text)
    }

    private mutating func appendNumber<Number: FixedWidthInteger>(_ number: Number) {
        countField()
        buffer.appendBigEndian(Int32(MemoryLayout<Number>.size))
        buffer.appendBigEndian(number)
    }

    private mutating func countField() {
        precondition(fieldsLeft > 0, "a row has more fields than it announced")
        fieldsLeft -= 1
    }
}

/// A row has some forty numbers, and `Array.append(contentsOf:)` takes several calls for each.
private struct CopyBuffer {
    private(set) var room: [UInt8]
    var count = 0

    init(capacity: Int) { room = [UInt8](repeating: 0, count: capacity) }

    @inline(__always)
    mutating func appendBigEndian(_ number: some FixedWidthInteger) {
        withUnsafeBytes(of: number.bigEndian) { append($0) }
    }

    mutating func append(contentsOf bytes: [UInt8]) { bytes.withUnsafeBytes { append($0) } }
    mutating func append(contentsOf bytes: UnsafeBufferPointer<UInt8>) { append(UnsafeRawBufferPointer(bytes)) }

    @inline(__always)
    private mutating func append(_ bytes: UnsafeRawBufferPointer) {
        guard let source = bytes.baseAddress else { return }
        if count + bytes.count > room.count { room += repeatElement(0, count: room.count + bytes.count) }
        room.withUnsafeMutableBytes { [count] in
            ($0.baseAddress! + count).copyMemory(from: source, byteCount: bytes.count)
        }
        count += bytes.count
    }
}
