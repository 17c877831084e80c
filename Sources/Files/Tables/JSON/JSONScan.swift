/// What a JSON value is. `nested` is an array or an object.
public enum JSONKind: Sendable {
    case string, number, boolean, null, nested
}

/// Reads and checks JSON (RFC 8259). `NaN`, which Python writes for a missing number, counts as null.
struct JSONScan {
    private static let maximumDepth = 64

    private let bytes: UnsafeRawBufferPointer
    private var position = 0
    private var depth = 0

    init(_ bytes: UnsafeRawBufferPointer) { self.bytes = bytes }

    private var current: UInt8 { position < bytes.count ? bytes[position] : 0 }

    /// Skips white space. Zero at the end.
    mutating func peek() -> Unicode.Scalar {
        while current == 0x20 || current == 0x0A || current == 0x0D || current == 0x09 { position += 1 }
        return Unicode.Scalar(current)
    }

    /// Enters an object or an array. False if it is empty, and left again.
    mutating func enter(_ opening: Unicode.Scalar = "{", _ closing: Unicode.Scalar = "}") throws(TableError) -> Bool {
        guard peek() == opening else { throw TableError("not a JSON object") }
        position += 1
        depth += 1
        guard depth <= Self.maximumDepth else { throw TableError("JSON nested more than \(Self.maximumDepth) deep") }
        return try peek() == closing ? goesOn(closing) : true
    }

    /// Reads the comma after a value, or leaves the object or array.
    mutating func goesOn(_ closing: Unicode.Scalar = "}") throws(TableError) -> Bool {
        if peek() == "," { return take(",") }
        guard take(closing) else { throw expected("a comma or \(closing)") }
        depth -= 1
        guard depth > 0 || (peek() == "\0" && position == bytes.count) else { throw expected("the end") }
        return false
    }

    /// Appends the name of a member.
    mutating func key(into text: inout [UInt8]) throws(TableError) {
        guard peek() == "\"" else { throw expected("a name in double quotes") }
        try string(into: &text)
        guard peek() == ":" else { throw expected("a colon") }
        position += 1
    }

    /// Appends the content of a string, nothing for null, and any other value as it is written.
    mutating func value(into text: inout [UInt8]) throws(TableError) -> JSONKind {
        let first = peek()
        let start = position
        let kind: JSONKind
        switch first {
        case "\"":
            try string(into: &text)
            return .string
        case "n", "N":
            try word(first == "n" ? "null" : "NaN")
            return .null
        case "t", "f":
            try word(first == "t" ? "true" : "false")
            kind = .boolean
        case "{", "[":
            let (closing, count): (Unicode.Scalar, Int) = (first == "{" ? "}" : "]", text.count)
            var hasMore = try enter(first, closing)
            while hasMore {
                if first == "{" { try key(into: &text) }
                _ = try value(into: &text)
                hasMore = try goesOn(closing)
            }
            text.removeSubrange(count...)
            kind = .nested
        default:
            try number()
            kind = .number
        }
        append(from: start, to: &text)
        return kind
    }

    private func append(from start: Int, to text: inout [UInt8]) {
        text.append(contentsOf: UnsafeRawBufferPointer(rebasing: bytes[start..<position]))
    }

    private mutating func take(_ character: Unicode.Scalar) -> Bool {
        guard Unicode.Scalar(current) == character else { return false }
        position += 1
        return true
    }

    private mutating func word(_ word: String) throws(TableError) {
        guard bytes[position...].starts(with: word.utf8) else { throw expected("a value") }
        position += word.utf8.count
    }

    private mutating func number() throws(TableError) {
        guard take("-") || 0x30...0x39 ~= current else { throw expected("a value") }
        if !take("0") { try digits() }
        if take(".") { try digits() }
        guard take("e") || take("E") else { return }
        _ = take("+") || take("-")
        try digits()
    }

    private mutating func digits() throws(TableError) {
        guard 0x30...0x39 ~= current else { throw expected("a digit") }
        while 0x30...0x39 ~= current { position += 1 }
    }

    private mutating func string(into text: inout [UInt8]) throws(TableError) {
        position += 1
        while true {
            let start = position
            while case let byte = current, byte >= 0x20, byte != 0x22, byte != 0x5C { position += 1 }
            append(from: start, to: &text)
            if take("\"") { return }
            guard take("\\") else { throw expected("a closing quote") }
            if take("u") {
                UTF8.encode(try scalar()) { text.append($0) }
                continue
            }
            switch Unicode.Scalar(current) {
            case "\"", "\\", "/": text.append(current)
            case "b": text.append(0x08)
            case "t": text.append(0x09)
            case "n": text.append(0x0A)
            case "f": text.append(0x0C)
            case "r": text.append(0x0D)
            default: throw expected("an escape such as \\n")
            }
            position += 1
        }
    }

    private mutating func scalar() throws(TableError) -> Unicode.Scalar {
        var code = try unit()
        if code & 0xFC00 == 0xD800, take("\\"), take("u"), case let low = try unit(), low & 0xFC00 == 0xDC00 {
            code = 0x10000 + ((code & 0x3FF) << 10 | low & 0x3FF)
        }
        guard let scalar = Unicode.Scalar(code) else { throw expected("a whole surrogate pair") }
        return scalar
    }

    private mutating func unit() throws(TableError) -> Int {
        var code = 0
        for _ in 0..<4 {
            guard let digit = Character(Unicode.Scalar(current)).hexDigitValue else { throw expected("a hex digit") }
            code = code << 4 | digit
            position += 1
        }
        return code
    }

    private func expected(_ what: String) -> TableError {
        TableError("not valid JSON: expected \(what) at byte \(position + 1)")
    }
}
