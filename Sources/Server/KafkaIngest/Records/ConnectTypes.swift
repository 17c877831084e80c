import Basics
import Foundation

/// Reads the decimals and the times of Kafka Connect, and so of Debezium.
///
/// By default 12.50 is written as "BOI=": the integer 1250 in big-endian two's complement, in base64. The scale is in the
/// `schema` beside the `payload`. A column without a fixed scale is an object with `scale` and `value`. Times are counts,
/// and only the schema says whether they have a zone.
struct ConnectTypes {
    enum Meaning: Equatable {
        case decimal(scale: Int)
        case time(EpochTime)
    }

    static let decimalName = "org.apache.kafka.connect.data.Decimal"

    private var lastSchema: [UInt8] = []
    private var lastMeanings: [Meaning?] = []
    private var variable = JSONPicker()
    private let scaleSlot: Int
    private let valueSlot: Int

    init() {
        scaleSlot = variable.add("scale")
        valueSlot = variable.add("value")
    }

    /// The meaning of each path that has one. Most records have the schema of the one before.
    mutating func meanings(of paths: [String], in schema: UnsafeBufferPointer<UInt8>) -> [Meaning?] {
        if schema.count == lastSchema.count, memcmp(schema.baseAddress!, lastSchema, schema.count) == 0 {
            return lastMeanings
        }
        var found: [String: Meaning] = [:]
        // A key of this name may have anything else.
        (try? JSONDecoder().decode(Schema.self, from: Data(schema)))?.collect(at: "payload", into: &found)
        lastSchema = Array(schema)
        lastMeanings = paths.map { found[$0] }
        return lastMeanings
    }

    /// Nil if the object is no decimal.
    mutating func text(ofObject object: UnsafeBufferPointer<UInt8>) -> String? {
        guard (try? variable.read(object)) != nil, let scale = variable[scaleSlot].flatMap({ Int($0.text) }),
            // Other APIs have such objects with plain digits, which base64 has only for some negative numbers.
            let value = variable[valueSlot], value.isString, !value.bytes.allSatisfy({ $0 &- 0x30 < 10 })
        else { return nil }
        return value.withContent { Self.text(base64: $0, scale: scale) }
    }

    /// Without zeros at the end of its decimals. Nil if it is no base64, or has more than 16 bytes.
    static func text(base64: UnsafeBufferPointer<UInt8>, scale: Int) -> String? {
        integer(base64: base64).flatMap { text($0, scale: scale) }
    }

    static func text(_ unscaled: Int128, scale: Int) -> String? {
        guard -38...38 ~= scale else { return nil }
        var number = unscaled
        var scale = scale
        while scale > 0, number.isMultiple(of: 10) {
            number /= 10
            scale -= 1
        }
        let sign = number < 0 ? "-" : ""
        let digits = String(number.magnitude)
        guard scale > 0 else { return sign + digits + String(repeating: "0", count: number == 0 ? 0 : -scale) }
        let padded = String(repeating: "0", count: max(0, scale + 1 - digits.count)) + digits
        return "\(sign)\(padded.dropLast(scale)).\(padded.suffix(scale))"
    }

    private static func integer(base64: UnsafeBufferPointer<UInt8>) -> Int128? {
        let letters = base64.dropLast(base64.suffix(2).count { $0 == UInt8(ascii: "=") })
        guard base64.count.isMultiple(of: 4), letters.count <= 22 else { return nil }
        var number: Int128?
        var pending: UInt32 = 0
        var bits = 0
        for letter in letters {
            guard let value = sixBits(letter) else { return nil }
            pending = pending << 6 | UInt32(value)
            bits += 6
            guard bits >= 8 else { continue }
            bits -= 8
            let byte = UInt8(truncatingIfNeeded: pending >> bits)
            number = number.map { $0 << 8 | Int128(byte) } ?? Int128(Int8(bitPattern: byte))
        }
        return number
    }

    private static func sixBits(_ letter: UInt8) -> UInt8? {
        switch Unicode.Scalar(letter) {
        case "A"..."Z": letter - UInt8(ascii: "A")
        case "a"..."z": letter - UInt8(ascii: "a") + 26
        case "0"..."9": letter - UInt8(ascii: "0") + 52
        case "+": 62
        case "/": 63
        default: nil
        }
    }
}

extension ConnectTypes {
    private struct Schema: Decodable {
        let field: String?
        let name: String?
        let parameters: [String: Parameter]?
        let fields: [Schema]?

        func collect(at path: String, into meanings: inout [String: Meaning]) {
            if name == decimalName, let scale = parameters?["scale"]?.number { meanings[path] = .decimal(scale: scale) }
            if let time = name.flatMap(EpochTime.init) { meanings[path] = .time(time) }
            for part in fields ?? [] { part.collect(at: "\(path).\(part.field ?? "")", into: &meanings) }
        }
    }

    private struct Parameter: Decodable {
        let number: Int?

        init(from decoder: any Decoder) {
            number = (try? Int(from: decoder)) ?? (try? String(from: decoder)).flatMap { Int($0) }
        }
    }
}
