import Basics

/// The values of a dictionary page. It borrows its memory.
struct ParquetDictionary {
    private var bytes = UnsafeRawBufferPointer(start: nil, count: 0)
    private var (count, width) = (0, 0)
    private var ends: UnsafeMutablePointer<UInt32>?

    init() {}

    /// - Parameter index: four bytes for each value, if `width` is 0.
    init(_ bytes: UnsafeRawBufferPointer, count: Int, width: Int, index: UnsafeMutableRawPointer) throws(MalformedBytes)
    {
        (self.bytes, self.count, self.width) = (bytes, count, width)
        var reader = ByteReader(bytes)
        _ = try reader.take(count * width)
        guard width == 0 else { return }
        ends = index.bindMemory(to: UInt32.self, capacity: count)
        for place in 0..<count {
            _ = try reader.readBlock()
            ends?[place] = UInt32(reader.offset)
        }
    }

    func value(_ place: Int) throws(MalformedBytes) -> UnsafeRawBufferPointer {
        guard place < count else { throw MalformedBytes(offset: 0, reason: "a value that the dictionary lacks") }
        guard let ends else { return UnsafeRawBufferPointer(rebasing: bytes[place * width..<(place + 1) * width]) }
        let start = place == 0 ? 4 : Int(ends[place - 1]) + 4
        return UnsafeRawBufferPointer(rebasing: bytes[start..<Int(ends[place])])
    }
}

/// Decodes a data page one value at a time. It borrows its memory.
struct ParquetValues {
    enum Encoding {
        case plain, bits, dictionary, runs, deltas, deltaLengths, deltaPrefixes, split

        init?(_ number: Int, _ physical: ParquetType.Physical) {
            switch (number, physical) {
            case (0, .boolean): self = .bits
            case (3, .boolean): self = .runs
            case (_, .boolean): return nil
            case (0, _): self = .plain
            case (2, _), (8, _): self = .dictionary
            case (5, .int32), (5, .int64): self = .deltas
            case (6, .bytes): self = .deltaLengths
            case (7, .bytes), (7, .fixed): self = .deltaPrefixes
            case (9, _) where physical != .bytes: self = .split
            default: return nil
            }
        }

        /// Room to put one value together. No value is longer than its page.
        func scratchBytes(page: Int, width: Int) -> Int { self == .deltaPrefixes ? page : max(8, min(page, width)) }
    }

    private let encoding: Encoding
    private let level: Int
    private let width: Int
    private let dictionary: ParquetDictionary
    private let scratch: UnsafeMutableRawPointer
    private var reader: ByteReader
    private var levels: ParquetRuns
    private var runs = ParquetRuns()
    private var bits = ParquetBits(width: 1)
    private var deltas = ParquetDeltas()
    private var prefixes = ParquetDeltas()
    private var (position, lastLength) = (0, 0)

    /// - Parameter levels: nil if they are at the start of the page, as in version 1.
    init(
        _ page: UnsafeRawBufferPointer, levels: UnsafeRawBufferPointer?, of field: ParquetField, encoding: Encoding,
        dictionary: ParquetDictionary, scratch: UnsafeMutableRawPointer
    ) throws(MalformedBytes) {
        (self.encoding, self.dictionary, self.scratch) = (encoding, dictionary, scratch)
        (level, width) = (field.level, field.type.width)
        var (page, levels) = (ByteReader(page), levels)
        if levels == nil, field.level > 0 { levels = try page.readBlock() }
        self.levels = ParquetRuns(levels.map { ByteReader($0) } ?? .empty, width: 64 - field.level.leadingZeroBitCount)
        reader = ByteReader(try page.take(page.remaining))
        // A page of nulls may have nothing more.
        guard !reader.isAtEnd else { return }
        switch encoding {
        case .plain: break
        case .bits: bits.bytes = reader.bytes
        case .runs: runs = ParquetRuns(ByteReader(try reader.readBlock()), width: 1)
        case .dictionary:
            let width = Int(try reader.read(UInt8.self))
            runs = ParquetRuns(reader, width: width)
        case .deltas, .deltaLengths, .deltaPrefixes:
            if encoding == .deltaPrefixes { prefixes = try ParquetDeltas(&reader) }
            deltas = try ParquetDeltas(&reader)
        case .split: guard reader.remaining % width == 0 else { throw reader.fault("streams of unequal length") }
        }
    }

    /// The value as in the plain encoding, with a whole byte for a boolean; nil for null. Valid until the next call.
    mutating func next() throws(MalformedBytes) -> UnsafeRawBufferPointer? {
        if level > 0 {
            let found = try levels.next()
            guard found <= level else { throw reader.fault("an invalid definition level") }
            guard found == level else { return nil }
        }
        switch encoding {
        case .plain: return try reader.take(width > 0 ? width : Int(try reader.read(UInt32.self)))
        case .dictionary: return try dictionary.value(try runs.next())
        case .bits: scratch.storeBytes(of: try bits.next(), as: Int.self)
        case .runs: scratch.storeBytes(of: try runs.next(), as: Int.self)
        case .deltas: scratch.storeBytes(of: try deltas.next(), as: Int.self)
        case .deltaLengths: return try reader.take(try deltas.next() & 0xFFFF_FFFF)
        case .deltaPrefixes:
            let kept = try prefixes.next() & 0xFFFF_FFFF
            let suffix = try reader.take(try deltas.next() & 0xFFFF_FFFF)
            guard kept <= lastLength, width == 0 || kept + suffix.count == width else {
                throw reader.fault("a value of an invalid length")
            }
            UnsafeMutableRawBufferPointer(start: scratch + kept, count: suffix.count).copyMemory(from: suffix)
            lastLength = kept + suffix.count
            return UnsafeRawBufferPointer(start: scratch, count: lastLength)
        case .split:
            let count = reader.remaining / width
            guard position < count else { throw reader.fault("too few values") }
            for place in 0..<width {
                scratch.storeBytes(of: reader.bytes[place * count + position], toByteOffset: place, as: UInt8.self)
            }
            position += 1
        }
        return UnsafeRawBufferPointer(start: scratch, count: width)
    }
}
