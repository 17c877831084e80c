import Basics

/// What a JSON value is. `nested` is an array or an object.
public enum JSONKind: Sendable {
    case string, number, boolean, null, nested
}

/// Reads the members of a row that is a JSON object, and gives their values as the text of cells.
struct JSONObjectReader {
    private var cursor: JSONCursor
    /// The number of objects that are entered and not left.
    private var depth = 0

    init(_ bytes: UnsafeRawBufferPointer) {
        cursor = JSONCursor(bytes.assumingMemoryBound(to: UInt8.self), mode: .lenient)
        cursor.skipSpace()
    }

    var isAtObject: Bool { cursor.current == UInt8(ascii: "{") }

    /// Enters an object. False if it is empty, and left again.
    mutating func enter() throws(TableError) -> Bool {
        guard cursor.take(UInt8(ascii: "{")) else { throw TableError("not a JSON object") }
        depth += 1
        do { try cursor.checkDepth(depth) } catch { throw TableError(error) }
        cursor.skipSpace()
        return try cursor.current == UInt8(ascii: "}") ? goesOn() : true
    }

    /// Reads the comma after a value, or leaves the object.
    mutating func goesOn() throws(TableError) -> Bool {
        cursor.skipSpace()
        if cursor.take(UInt8(ascii: ",")) { return true }
        guard cursor.take(UInt8(ascii: "}")) else { throw TableError(cursor.failure("a comma or } is expected")) }
        depth -= 1
        cursor.skipSpace()
        guard depth > 0 || cursor.isAtEnd else { throw TableError(cursor.failure("the end is expected")) }
        return false
    }

    /// Appends the name of a member, and moves to its value.
    mutating func key(into text: inout [UInt8]) throws(TableError) {
        do throws(JSONSyntaxError) {
            cursor.skipSpace()
            guard cursor.current == UInt8(ascii: "\"") else {
                throw cursor.failure("a name in double quotes is expected")
            }
            let name = try cursor.string()
            append(name, to: &text)
            cursor.skipSpace()
            try cursor.expect(UInt8(ascii: ":"), "a colon is expected")
            cursor.skipSpace()
        } catch {
            throw TableError(error)
        }
    }

    /// Appends the content of a string, nothing for null, and any other value as it is written.
    mutating func value(into text: inout [UInt8]) throws(TableError) -> JSONKind {
        let start = cursor.position
        let value: JSONValue
        do { value = try cursor.value(depth: depth) } catch { throw TableError(error) }
        let kind: JSONKind
        switch value {
        case .string(let string):
            append(string, to: &text)
            return .string
        case .null: return .null
        case .number: kind = .number
        case .boolean: kind = .boolean
        case .array, .object: kind = .nested
        }
        text.append(contentsOf: bytes(start..<cursor.position))
        return kind
    }

    private func append(_ string: JSONText, to text: inout [UInt8]) {
        let written = bytes(string.start..<string.end)
        if string.hasEscapes { text += JSONUnescape.bytes(of: written) } else { text.append(contentsOf: written) }
    }

    private func bytes(_ range: Range<Int>) -> UnsafeBufferPointer<UInt8> {
        UnsafeBufferPointer(start: cursor.base + range.lowerBound, count: range.count)
    }
}

extension TableError {
    fileprivate init(_ error: JSONSyntaxError) {
        self.init("not valid JSON: \(error.reason) at byte \(error.offset + 1)")
    }
}
