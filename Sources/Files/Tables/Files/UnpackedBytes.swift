/// Gives bytes in order: those of a file, or what other bytes unpack to.
protocol ByteSupply: AnyObject {
    /// Returns how many bytes it wrote, zero at the end.
    func read(into buffer: UnsafeMutableBufferPointer<UInt8>) throws(TableError) -> Int
}

extension ByteSupply {
    /// Fills all of the array, unless the bytes end.
    func read(into piece: inout [UInt8]) throws(TableError) -> Int {
        try piece.withUnsafeMutableBufferPointer { piece throws(TableError) in
            var filled = 0
            while filled < piece.count {
                let count = try read(into: UnsafeMutableBufferPointer(rebasing: piece[filled...]))
                guard count > 0 else { break }
                filled += count
            }
            return filled
        }
    }
}

/// The bytes of a file after any number of steps of unpacking. The first ones can be seen before they are read.
final class UnpackedBytes: ByteSupply {
    /// What an archive may add to content that is just within the limit.
    private static let packagingBytes = 1 << 20

    let path: String
    let head: [UInt8]
    /// Bytes read so far.
    private(set) var count = 0
    private let supply: any ByteSupply
    private let options: FileOptions
    private var hasEnded: Bool

    init(_ supply: any ByteSupply, path: String, options: FileOptions) throws(TableError) {
        var first = [UInt8](repeating: 0, count: 512)
        let filled = try supply.read(into: &first)
        head = Array(first[..<filled])
        hasEnded = filled < first.count
        self.supply = supply
        self.path = path
        self.options = options
    }

    func read(into buffer: UnsafeMutableBufferPointer<UInt8>) throws(TableError) -> Int {
        var added = 0
        if count < head.count {
            added = buffer.update(fromContentsOf: head[count...].prefix(buffer.count))
        } else if !hasEnded {
            added = try supply.read(into: buffer)
            hasEnded = added == 0
        }
        count += added
        try options.check(bytes: count - Self.packagingBytes, of: path)
        return added
    }
}
