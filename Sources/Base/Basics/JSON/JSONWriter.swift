/// Writes JSON by hand. Faster than an encoder, for frequent documents with a fixed shape.
package struct JSONWriter {
    package private(set) var bytes: [UInt8] = []
    /// The next element or name needs a comma before it.
    private var needsComma = false

    package init(capacity: Int = 256) { bytes.reserveCapacity(capacity) }

    package mutating func object(_ fields: (inout JSONWriter) -> Void) {
        begin(UInt8(ascii: "{"))
        fields(&self)
        end(UInt8(ascii: "}"))
    }

    package mutating func array<Element>(
        _ elements: [Element], _ write: (inout JSONWriter, Element) -> Void
    ) {
        begin(UInt8(ascii: "["))
        for element in elements { write(&self, element) }
        end(UInt8(ascii: "]"))
    }

    /// Starts a field. Its value must follow.
    package mutating func name(_ name: StaticString) {
        separate()
        bytes.append(UInt8(ascii: "\""))
        append(name)
        append("\":")
        needsComma = false
    }

    /// As above, for a name that is known only when the program runs.
    package mutating func name(dynamic name: String) {
        string(name)
        bytes.append(UInt8(ascii: ":"))
        needsComma = false
    }

    package mutating func field(_ name: StaticString, _ value: String) {
        self.name(name)
        string(value)
    }

    /// Nil becomes null.
    package mutating func field(_ name: StaticString, nullable value: String?) {
        self.name(name)
        if let value { string(value) } else { plain("null") }
    }

    package mutating func field(_ name: StaticString, _ value: some BinaryInteger) {
        self.name(name)
        plain(String(value))
    }

    /// Infinity and NaN have no JSON form and become null.
    package mutating func field(_ name: StaticString, _ value: Float) {
        self.name(name)
        plain(value.isFinite ? value.description : "null")
    }

    package mutating func field(_ name: StaticString, _ value: Bool) {
        self.name(name)
        plain(value ? "true" : "false")
    }

    /// Escapes the string according to RFC 8259 §7.
    package mutating func string(_ value: String) {
        separate()
        bytes.append(UInt8(ascii: "\""))
        var value = value
        value.withUTF8 { text in
            var plainFrom = 0
            for position in text.indices where Self.needsEscape(text[position]) {
                bytes.append(contentsOf: UnsafeBufferPointer(rebasing: text[plainFrom..<position]))
                appendEscape(of: text[position])
                plainFrom = position + 1
            }
            bytes.append(contentsOf: UnsafeBufferPointer(rebasing: text[plainFrom...]))
        }
        bytes.append(UInt8(ascii: "\""))
        needsComma = true
    }

    private static func needsEscape(_ byte: UInt8) -> Bool {
        byte < 0x20 || byte == UInt8(ascii: "\"") || byte == UInt8(ascii: "\\")
    }

    private mutating func appendEscape(of byte: UInt8) {
        guard byte < 0x20 else { return bytes += [UInt8(ascii: "\\"), byte] }
        append("\\u00")
        bytes.append(Self.hexadecimalDigit(byte >> 4))
        bytes.append(Self.hexadecimalDigit(byte & 15))
    }

    /// Inserts existing JSON.
    package mutating func json(_ value: [UInt8]) {
        separate()
        bytes += value
        needsComma = true
    }

    private mutating func plain(_ value: String) {
        separate()
        bytes.append(contentsOf: value.utf8)
        needsComma = true
    }

    private mutating func begin(_ byte: UInt8) {
        separate()
        bytes.append(byte)
        needsComma = false
    }

    private mutating func end(_ byte: UInt8) {
        bytes.append(byte)
        needsComma = true
    }

    private mutating func separate() { if needsComma { bytes.append(UInt8(ascii: ",")) } }

    private mutating func append(_ text: StaticString) {
        bytes.append(contentsOf: UnsafeBufferPointer(start: text.utf8Start, count: text.utf8CodeUnitCount))
    }

    private static func hexadecimalDigit(_ value: UInt8) -> UInt8 { value < 10 ? 0x30 + value : 0x57 + value }
}
