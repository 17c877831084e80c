import Basics

extension ByteReader {
    static var empty: ByteReader { ByteReader(UnsafeRawBufferPointer(start: nil, count: 0)) }
}

/// Numbers of 0 to 64 bits each, the lowest bit first.
struct ParquetBits {
    var bytes = UnsafeRawBufferPointer(start: nil, count: 0)
    var width = 0
    var position = 0

    mutating func next() throws(MalformedBytes) -> Int {
        let (first, shift) = (position >> 3, position & 7)
        position += width
        guard position <= bytes.count * 8 else { throw MalformedBytes(offset: first, reason: "too few values") }
        if width <= 56, first + 8 <= bytes.count {
            return (bytes.loadUnaligned(fromByteOffset: first, as: Int.self) &>> shift) & (1 &<< width - 1)
        }
        var number = 0
        for place in first..<(position + 7) >> 3 { number |= Int(bytes[place]) << ((place - first) * 8 - shift) }
        return number & (1 << width &- 1)
    }
}

/// The encoding RLE: runs of one number, and runs of packed numbers.
struct ParquetRuns {
    private var reader: ByteReader
    private let width: Int
    private var left = 0
    private var repeated: Int?
    private var packed = ParquetBits()

    init(_ reader: ByteReader = .empty, width: Int = 0) { (self.reader, self.width) = (reader, width) }

    mutating func next() throws(MalformedBytes) -> Int {
        while left == 0 {
            guard width <= 32 else { throw reader.fault("numbers of \(width) bits") }
            let head = try reader.readSize()
            let isPacked = head & 1 == 1
            // Some writers don't pad the last packed run.
            let size = isPacked ? min(head / 2 * width, reader.remaining) : (width + 7) / 8
            packed = ParquetBits(bytes: try reader.take(size), width: isPacked ? width : size * 8)
            repeated = isPacked ? nil : try packed.next()
            left = isPacked ? head / 2 * 8 : head / 2
        }
        left -= 1
        if let repeated { return repeated }
        return try packed.next()
    }
}

/// The encoding DELTA_BINARY_PACKED. Sums wrap around, so only the low half counts for a type of 32 bits.
struct ParquetDeltas {
    private var reader = ByteReader.empty
    private var widths = ByteReader.empty
    private var packed = ParquetBits()
    private var (miniblocks, miniblockSize) = (0, 0)
    /// Values that are left in this miniblock, and after it.
    private var (left, later) = (0, 0)
    private var (last, minimum) = (0, 0)

    init() {}

    /// Moves `page` to the end of the numbers.
    init(_ page: inout ByteReader) throws(MalformedBytes) {
        let blockSize = try page.readSize()
        miniblocks = try page.readSize()
        guard miniblocks > 0, blockSize > 0, blockSize % (miniblocks * 8) == 0 else {
            throw page.fault("an invalid block of deltas")
        }
        miniblockSize = blockSize / miniblocks
        let count = try page.readSize()
        // The first value acts as a miniblock with one delta of zero.
        (left, later) = (min(count, 1), max(count - 1, 0))
        last = try page.readZigzag()
        reader = page
        var ahead = self
        while ahead.later > 0 { try ahead.openMiniblock() }
        page = ahead.reader
    }

    mutating func next() throws(MalformedBytes) -> Int {
        if left == 0 { try openMiniblock() }
        left -= 1
        last &+= try packed.next() &+ minimum
        return last
    }

    private mutating func openMiniblock() throws(MalformedBytes) {
        guard later > 0 else { throw reader.fault("too few values") }
        if widths.isAtEnd {
            minimum = try reader.readZigzag()
            widths = ByteReader(try reader.take(miniblocks))
        }
        let width = Int(try widths.read(UInt8.self))
        guard width <= 64 else { throw reader.fault("numbers of \(width) bits") }
        packed = ParquetBits(bytes: try reader.take(min(miniblockSize / 8 * width, reader.remaining)), width: width)
        left = min(miniblockSize, later)
        later -= left
    }
}
