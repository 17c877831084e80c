import Basics
import CAvro
import Foundation

/// Writes a value of libavro as plain JSON: a union is its value, a decimal a number, and a time its text.
struct AvroJSON {
    /// The key with a record's name, which a filter may ask about.
    static let typeKey = "$type"
    /// The end of the text that replaces bytes whose meaning is not known.
    static let endOfUnread = ", which is not read)"
    /// Deeper parts are written as null.
    private static let maximumDepth = 32
    /// A byte of Avro may stand for a long name.
    private static let maximumBytes = 8 * AvroSchema.maximumBytes

    private let types: [AvroTypes.Kind]
    /// Empty unless records are to show their names.
    private let names: [Int: [UInt8]]
    private(set) var bytes: [UInt8] = []

    init(_ types: AvroTypes, showsTypes: Bool, capacity: Int) {
        self.types = types.all
        names = showsTypes ? types.names : [:]
        bytes.reserveCapacity(capacity)
    }

    /// - Parameter mayVary: it is the whole value or a branch of a union.
    mutating func write(_ value: avro_value_t, _ type: Int, depth: Int, mayVary: Bool = false) throws(RecordFault) {
        guard depth <= Self.maximumDepth else { return write("null") }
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
            try write(branch, branches[Int(index)], depth: depth, mayVary: true)
        case .decimal(let scale): write(decimal: Self.content(of: value), scale: scale)
        case .variableDecimal:
            let scale = redoubt_avro_integer(redoubt_avro_child(value, 0, nil))
            write(decimal: Self.content(of: redoubt_avro_child(value, 1, nil)), scale: Int(scale))
        case .uuid: write(uuid: Self.content(of: value))
        case .bigDecimal: write(bigDecimal: Self.content(of: value))
        case .unread(let reason): write(unread: reason)
        case .time(let time):
            let count = redoubt_avro_integer(value)
            if let text = time.text(count) { write(quoted: text) } else { write(String(count)) }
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

    private mutating func write(decimal content: UnsafeRawBufferPointer, scale: Int) {
        let sign: Int128 = content.first ?? 0 < 0x80 ? 0 : -1
        let unscaled = content.reduce(sign) { $0 << 8 | Int128($1) }
        guard content.count <= 16, let text = ConnectTypes.text(unscaled, scale: scale) else {
            return write(unread: "a long decimal")
        }
        write(text)
    }

    /// The bytes hold Avro's own encoding of the unscaled number's bytes, and then of the scale. Both are small.
    private mutating func write(bigDecimal content: UnsafeRawBufferPointer) {
        guard let length = content.first, let scale = content.last, length < 0x80, scale < 0x80,
            content.count == Int(length) / 2 + 2
        else { return write(unread: "a long decimal") }
        let digits = UnsafeRawBufferPointer(rebasing: content.dropFirst().dropLast())
        write(decimal: digits, scale: Int(scale >> 1) ^ -Int(scale & 1))
    }

    /// A fault only if a mapping needs its value. The brackets keep it from being a number, or base64.
    private mutating func write(unread reason: String) {
        var text = "(" + reason + Self.endOfUnread
        text.withUTF8 { write(string: UnsafeRawBufferPointer($0)) }
    }
}
