import Security

/// Cuts the rows of a table into pieces of about 2 MiB. Digests depend on the rule, so it is part of the schema's version.
///
/// Keys and sizes alone decide where a piece ends. So all nodes cut alike, whenever they do it, and a change moves only
/// the borders near it.
struct PieceCutter {
    private static let leastBytes = 1 << 20
    /// The rows of one key stay together, so a piece can exceed this by those of one entry.
    private static let mostBytes = 6 << 20
    private static let header: [UInt8] = [80, 71, 67, 79, 80, 89, 10, 255, 13, 10, 0, 0, 0, 0, 0, 0, 0, 0, 0]
    private static let trailer: [UInt8] = [255, 255]

    private let table: LedgerTable
    private var pieces: [PieceSummary] = []
    /// The first key of the open piece.
    private(set) var first: UInt128 = 0
    private var hash = SHA256Stream()
    private var rows = 0
    private var bytes = 0
    /// The key of the last row, and the size of its rows so far.
    private var key: UInt128 = 0
    private var keyBytes = 0

    init(_ table: LedgerTable) {
        self.table = table
        hash.update(Self.header)
    }

    /// Takes what `copyRows` gives, for one range of keys after the other.
    mutating func take(_ message: UnsafeRawBufferPointer) {
        // A row begins with the number of its columns, whose first byte is zero.
        let row = UnsafeRawBufferPointer(rebasing: message.dropFirst(message[0] == 80 ? Self.header.count : 0))
        guard row.count > Self.trailer.count else { return endKey() }
        let next = table.pieceKey(ofRow: row)
        if next != key { endKey() }
        hash.update(row)
        key = next
        keyBytes += row.count
        bytes += row.count
        rows += 1
    }

    /// Takes a piece that was cut earlier, instead of its rows.
    mutating func adopt(_ summary: PieceSummary) {
        precondition(summary.piece.keys.lowerBound == first && rows == 0, "a piece begins where the one before ends")
        pieces.append(summary)
        first = summary.piece.keys.upperBound + 1
    }

    /// The last piece has all remaining keys, and perhaps no row.
    mutating func finish() -> [PieceSummary] {
        endPiece(with: .max)
        return pieces
    }

    private mutating func endKey() {
        defer { keyBytes = 0 }
        guard keyBytes > 0, bytes >= Self.leastBytes, table != .streamOffsets, key >= first, key < .max else { return }
        var mixed = UInt64(truncatingIfNeeded: key) ^ UInt64(truncatingIfNeeded: key >> 64)
        for _ in 0..<2 { mixed = (mixed ^ (mixed >> 32)) &* 0x9E37_79B9_7F4A_7C15 }
        // The number is below 2²⁰, so one key in each MiB of rows ends a piece.
        if Int(mixed >> 44) < keyBytes || bytes >= Self.mostBytes { endPiece(with: key) }
    }

    private mutating func endPiece(with last: UInt128) {
        hash.update(Self.trailer)
        pieces.append(
            PieceSummary(
                piece: Piece(table: table, keys: first...last), digest: hash.finish().description, rows: rows,
                byteCount: Self.header.count + bytes + Self.trailer.count))
        (first, hash, rows, bytes) = (last &+ 1, SHA256Stream(), 0, 0)
        hash.update(Self.header)
    }
}
