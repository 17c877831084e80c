import Basics
import CAvro
import Foundation

/// Writes a value of libavro as plain JSON: a union is its value, a decimal a number, and a time its text.
struct AvroJSON {
    /// The key with a record's name, which a filter may ask about.
    static let typeKey = "$type"
    static let tooDeep = RecordFault(.tooLarge, "an Avro value may be nested \(maximumDepth) levels deep")
    private static let maximumDepth = 32
    /// A byte of Avro may stand for a long name.
    private static let maximumBytes = 8 * AvroSchema.maximumBytes
    /// The years 1 to 9999. Other times stay numbers, such as the infinity of PostgreSQL.
    private static let writableSeconds: Range<Int64> = -62_135_596_800..<253_402_300_800
    private static let secondsInDay: Int64 = 86_400

    private let types: [AvroTypes.Kind]
    /// Empty unless records are to show their names.
    private let names: [Int: [UInt8]]
    private(set) var bytes: [UInt8] = []

    init(_ types: AvroTypes, showsTypes: Bool, capacity: Int) {
        self.types = types.all
        names = showsTypes ? types.names : [:]
        bytes.reserveCapacity(capacity)
    }

    /// - Parameter mayVary: a record of another type could stand here.
    mutating func write(_ value: avro_value_t, _ type: Int, depth: Int, mayVary: Bool = false) throws(RecordFault) {
        guard depth <= Self.maximumDepth else { throw Self.tooDeep }
        guard bytes.count <= Self.maximumBytes else {
            throw RecordFault(.tooLarge, "an Avro value may have \(Self.maximumBytes) bytes as JSON")
        }
        switch types[type] {
        case .null: write("null")
        case .boolean: write(redoubt_avro_boolean(value) ? "true" : "false")
        case .integer: write(String(redoubt_avro_integer(value)))
        case .float: write(real: redoubt_avro_float(value))
        case .double: write(real: redoubt_avro_double(value))
        case .string: write(string: Self.content(of: value))
        case .bytes: write(base64: Self.content(of: value))
        case .symbols(let symbols):
            let index = Int(redoubt_avro_integer(value))
            guard symbols.indices.contains(index) else { throw AvroSchema.misfit("an enum has no such symbol") }
            bytes += symbols[index]
        case .record(let fields):
            let name = mayVary ? names[type] : nil
            try writeList(count: fields.count + (name == nil ? 0 : 1), in: "{}") { json, index throws(RecordFault) in
                if index == fields.count, let name { return json.bytes += "\"\(Self.typeKey)\":".utf8 + name }
                json.bytes += fields[index].name
                json.bytes.append(UInt8(ascii: ":"))
                try json.write(redoubt_avro_child(value, index, nil), fields[index].type, depth: depth + 1)
            }
        case .array(let element):
            try writeList(count: redoubt_avro_count(value), in: "[]") { json, index throws(RecordFault) in
                try json.write(redoubt_avro_child(value, index, nil), element, depth: depth + 1)
            }
        case .map(let element):
            try writeList(count: redoubt_avro_count(value), in: "{}") { json, index throws(RecordFault) in
                var name: UnsafePointer<CChar>?
                let child = redoubt_avro_child(value, index, &name)
                json.write(string: UnsafeRawBufferPointer(start: name, count: name.map { strlen($0) } ?? 0))
                json.bytes.append(UInt8(ascii: ":"))
                try json.write(child, element, depth: depth + 1)
            }
        case .union(let branches):
            var index: Int32 = 0
            let branch = redoubt_avro_branch(value, &index)
            let hasChoice = !names.isEmpty && branches.count { names[$0] != nil } > 1
            try write(branch, branches[Int(index)], depth: depth, mayVary: mayVary || hasChoice)
        case .decimal(let scale): write(decimal: Self.content(of: value), scale: scale)
        case .variableDecimal:
            let scale = redoubt_avro_integer(redoubt_avro_child(value, 0, nil))
            write(decimal: Self.content(of: redoubt_avro_child(value, 1, nil)), scale: Int(scale))
        case .uuid: write(uuid: Self.content(of: value))
        case .date: write(date: redoubt_avro_integer(value))
        case .time(let units): write(timeOfDay: redoubt_avro_integer(value), unitsInSecond: units)
        case .timestamp(let units, let hasZone):
            write(timestamp: redoubt_avro_integer(value), unitsInSecond: units, hasZone: hasZone)
        }
    }

    private static func content(of value: avro_value_t) -> UnsafeRawBufferPointer {
        var count = 0
        let start = redoubt_avro_bytes(value, &count)
        return UnsafeRawBufferPointer(start: start, count: count)
    }

    private mutating func writeList(
        count: Int, in brackets: StaticString, _ element: (inout AvroJSON, Int) throws(RecordFault) -> Void
    ) throws(RecordFault) {
        bytes.append(brackets.utf8Start[0])
        for index in 0..<count {
            if index > 0 { bytes.append(UInt8(ascii: ",")) }
            try element(&self, index)
        }
        bytes.append(brackets.utf8Start[1])
    }

    // MARK: Texts and numbers

    private mutating func write(_ text: String) { bytes.append(contentsOf: text.utf8) }

    private mutating func write(quoted text: some StringProtocol) { write("\"\(text)\"") }

    private mutating func write(real number: some FloatingPoint & CustomStringConvertible) {
        write(number.isFinite ? number.description : "null")
    }

    /// Bytes that are not UTF-8 stay as they are, and count as in any JSON.
    private mutating func write(string: UnsafeRawBufferPointer) {
        func needsEscape(_ byte: UInt8) -> Bool {
            byte < 0x20 || byte == UInt8(ascii: "\"") || byte == UInt8(ascii: "\\")
        }
        bytes.append(UInt8(ascii: "\""))
        var rest = string[...]
        while let special = rest.firstIndex(where: needsEscape) {
            bytes += rest[..<special]
            write(
                rest[special] < 0x20 ? String(format: "\\u%04x", rest[special]) : "\\\(Unicode.Scalar(rest[special]))")
            rest = rest[(special + 1)...]
        }
        bytes.append(contentsOf: UnsafeRawBufferPointer(rebasing: rest))
        bytes.append(UInt8(ascii: "\""))
    }

    private mutating func write(base64 content: UnsafeRawBufferPointer) {
        write(quoted: Data(content).base64EncodedString())
    }

    private mutating func write(uuid content: UnsafeRawBufferPointer) {
        guard content.count == MemoryLayout<uuid_t>.size else { return write(base64: content) }
        write(quoted: UUID(uuid: content.loadUnaligned(as: uuid_t.self)).uuidString.lowercased())
    }

    /// One that is too long is a fault only if a mapping reads it.
    private mutating func write(decimal content: UnsafeRawBufferPointer, scale: Int) {
        let sign: Int128 = content.first ?? 0 < 0x80 ? 0 : -1
        let unscaled = content.reduce(sign) { $0 << 8 | Int128($1) }
        guard content.count <= 16, let text = ConnectDecimals.text(unscaled, scale: scale) else {
            return write(base64: content)
        }
        write(text)
    }

    // MARK: Times

    /// Nil outside `writableSeconds`.
    private static func text(_ count: Int64, unitsInSecond units: Int64) -> String? {
        guard writableSeconds.contains(count / units) else { return nil }
        let microseconds = units > 1_000_000 ? count / (units / 1_000_000) : count * (1_000_000 / units)
        guard microseconds < 0 else { return RFC3339.text(microseconds) }
        // That begins at 1970, but a date of birth may be earlier. The calendar repeats after 400 years of 146,097 days.
        let later = RFC3339.text(microseconds + 5 * 146_097 * secondsInDay * 1_000_000)
        return String(format: "%04ld", Int(later.prefix(4))! - 5 * 400) + later.dropFirst(4)
    }

    private mutating func write(timestamp count: Int64, unitsInSecond units: Int64, hasZone: Bool) {
        guard let text = Self.text(count, unitsInSecond: units) else { return write(String(count)) }
        write(quoted: text.dropLast(hasZone ? 0 : 1))
    }

    private mutating func write(date days: Int64) {
        guard let text = Self.text(Int64(Int32(clamping: days)) * Self.secondsInDay, unitsInSecond: 1) else {
            return write(String(days))
        }
        write(quoted: text.prefix { $0 != "T" })
    }

    private mutating func write(timeOfDay count: Int64, unitsInSecond units: Int64) {
        guard 0..<Self.secondsInDay * units ~= count, let text = Self.text(count, unitsInSecond: units) else {
            return write(String(count))
        }
        write(quoted: text.trimmingPrefix("1970-01-01T").dropLast())
    }
}
