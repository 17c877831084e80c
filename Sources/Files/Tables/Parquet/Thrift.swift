import Basics

/// A value in Thrift's compact protocol, in which Parquet describes its files and pages.
enum Thrift {
    case flag(Bool)
    case int32(Int)
    case int64(Int)
    case text(String)
    case list([Thrift])
    /// Fields by their numbers.
    case record([Int: Thrift])

    private static let maximumDepth = 12
    private static let maximumValues = 1 << 20

    subscript(field: Int) -> Thrift? {
        if case .record(let fields) = self { fields[field] } else { nil }
    }

    var number: Int? {
        switch self {
        case .int32(let number), .int64(let number): number
        default: nil
        }
    }

    /// A number from 0 to 2^31 - 1, so that sums and products of two can't overflow.
    var size: Int? { number.flatMap { 0...Int(Int32.max) ~= $0 ? $0 : nil } }

    var isSet: Bool? {
        if case .flag(let isSet) = self { isSet } else { nil }
    }

    var string: String? {
        if case .text(let text) = self { text } else { nil }
    }

    /// The number of the field that a union has.
    var choice: Int? {
        if case .record(let fields) = self { fields.keys.min() } else { nil }
    }

    var elements: [Thrift] {
        if case .list(let elements) = self { elements } else { [] }
    }

    private var kind: UInt8 {
        switch self {
        case .flag(let isSet): isSet ? 1 : 2
        case .int32: 5
        case .int64: 6
        case .text: 8
        case .list: 9
        case .record: 12
        }
    }

    /// Lists must not hold flags, and the numbers of neighbouring fields must differ by at most 15.
    func encode(into bytes: inout [UInt8]) {
        switch self {
        case .flag: break
        case .int32(let number), .int64(let number): bytes.appendVarying(UInt(bitPattern: number << 1 ^ number >> 63))
        case .text(let text):
            bytes.appendVarying(UInt(text.utf8.count))
            bytes += text.utf8
        case .list(let elements):
            bytes.append(UInt8(min(elements.count, 15)) << 4 | (elements.first?.kind ?? 12))
            if elements.count >= 15 { bytes.appendVarying(UInt(elements.count)) }
            for element in elements { element.encode(into: &bytes) }
        case .record(let fields):
            var last = 0
            for (number, value) in fields.sorted(by: { $0.key < $1.key }) {
                bytes.append(UInt8(number - last) << 4 | value.kind)
                value.encode(into: &bytes)
                last = number
            }
            bytes.append(0)
        }
    }

    /// Reads a record, or a value of another kind. Survives any bytes.
    static func read(_ reader: inout ByteReader, kind: UInt8 = 12) throws(MalformedBytes) -> Thrift {
        var values = 0
        return try read(&reader, kind: kind, depth: 0, values: &values)
    }

    /// Reads the head of a record's next field and updates its number. Returns its kind, or nil at the record's end.
    static func readField(_ reader: inout ByteReader, number: inout Int) throws(MalformedBytes) -> UInt8? {
        let head = try reader.read(UInt8.self)
        guard head != 0 else { return nil }
        number = head >> 4 > 0 ? number &+ Int(head >> 4) : try reader.readZigzag()
        return head & 15
    }

    static func readListHead(_ reader: inout ByteReader) throws(MalformedBytes) -> (count: Int, kind: UInt8) {
        let head = try reader.read(UInt8.self)
        // In a list a flag takes a byte. So every element does, and the bytes bound the count.
        return (head >> 4 < 15 ? Int(head >> 4) : try reader.readSize(), max(head & 15, 3))
    }

    private static func read(
        _ reader: inout ByteReader, kind: UInt8, depth: Int, values: inout Int
    ) throws(MalformedBytes) -> Thrift {
        values += 1
        guard depth <= maximumDepth else { throw reader.fault("metadata that is nested too deeply") }
        guard values <= maximumValues else { throw reader.fault("metadata of more than \(maximumValues) values") }
        switch kind {
        case 1, 2: return .flag(kind == 1)
        case 3: return .int32(Int(try reader.read(Int8.self)))
        case 4, 5, 6: return .int64(try reader.readZigzag())
        case 7: return .int64(try reader.read(Int.self))
        case 8: return .text(String(decoding: try reader.take(try reader.readSize()), as: UTF8.self))
        case 9:
            let (count, kind) = try readListHead(&reader)
            var elements: [Thrift] = []
            for _ in 0..<count { elements.append(try read(&reader, kind: kind, depth: depth + 1, values: &values)) }
            return .list(elements)
        case 12:
            var (fields, number): ([Int: Thrift], Int) = ([:], 0)
            while let kind = try readField(&reader, number: &number) {
                fields[number] = try read(&reader, kind: kind, depth: depth + 1, values: &values)
            }
            return .record(fields)
        default: throw reader.fault("a value of the unknown kind \(kind)")
        }
    }
}

extension [UInt8] {
    /// Seven bits a byte, the lowest first.
    mutating func appendVarying(_ number: UInt) {
        var rest = number
        while rest >= 0x80 {
            append(UInt8(rest & 0x7F) | 0x80)
            rest >>= 7
        }
        append(UInt8(rest))
    }
}

extension ByteReader {
    mutating func readVarying() throws(MalformedBytes) -> UInt {
        var number: UInt = 0
        for shift in stride(from: 0, to: 64, by: 7) {
            let byte = try read(UInt8.self)
            number |= UInt(byte & 0x7F) << shift
            if byte < 0x80 { return number }
        }
        throw fault("a number of more than 64 bits")
    }

    mutating func readZigzag() throws(MalformedBytes) -> Int {
        let zigzag = try readVarying()
        return Int(zigzag >> 1) ^ -Int(zigzag & 1)
    }

    mutating func readSize() throws(MalformedBytes) -> Int {
        guard let size = UInt32(exactly: try readVarying()) else { throw fault("a size of more than 32 bits") }
        return Int(size)
    }

    func fault(_ reason: String) -> MalformedBytes { MalformedBytes(offset: offset, reason: reason) }
}
