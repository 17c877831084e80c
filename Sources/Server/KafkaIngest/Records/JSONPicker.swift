import Basics
import Glibc

/// Finds the values at some paths of a JSON object, in one pass and without allocating.
///
/// The paths form a tree, and the pass enters only objects that lead to one. As in files, `card.brand` is the key `brand` in
/// the object `card`, or a key that has the dot in its name.
struct JSONPicker {
    /// Valid as long as the document's bytes are.
    struct Value {
        enum Kind {
            case string, escapedString, number, boolean, null, array, object
        }

        let kind: Kind
        /// As written; a string without its quotes.
        let bytes: UnsafeBufferPointer<UInt8>

        var isString: Bool { kind == .string || kind == .escapedString }
        var text: String { withContent { String(decoding: $0, as: UTF8.self) } }

        func withContent<Result, Failure: Error>(
            _ body: (UnsafeBufferPointer<UInt8>) throws(Failure) -> Result
        ) throws(Failure) -> Result {
            guard kind == .escapedString else { return try body(bytes) }
            return try JSONUnescape.bytes(of: bytes).withUnsafeBufferPointer(body)
        }
    }

    private struct Edge {
        /// In `keyBytes`.
        let key: Range<Int>
        let slot: Int
    }

    /// Slot 0 is the document.
    private var slots: [String: Int] = [:]
    private var edges: [[Edge]] = [[]]
    private var keyBytes: [UInt8] = []
    private var values: [Value?] = [nil]

    /// Returns the slot that will have the path's value.
    mutating func add(_ path: String) -> Int {
        if let known = slots[path] { return known }
        let slot = values.count
        slots[path] = slot
        values.append(nil)
        edges.append([])
        link(0, to: slot, by: path[...])
        for dot in path.indices where path[dot] == "." {
            let parent = add(String(path[..<dot]))
            link(parent, to: slot, by: path[dot...].dropFirst())
        }
        return slot
    }

    private mutating func link(_ parent: Int, to slot: Int, by key: Substring) {
        edges[parent].append(Edge(key: keyBytes.count..<keyBytes.count + key.utf8.count, slot: slot))
        keyBytes += key.utf8
    }

    /// Nil if the last document lacks the path.
    subscript(slot: Int) -> Value? { values[slot] }

    mutating func read(_ document: UnsafeBufferPointer<UInt8>) throws(JSONSyntaxError) {
        for slot in values.indices { values[slot] = nil }
        var cursor = JSONCursor(document, mode: .typedText)
        cursor.skipSpace()
        try readObject(&cursor, slot: 0, depth: 1)
        cursor.skipSpace()
        guard cursor.isAtEnd else { throw cursor.failure("nothing may follow the object") }
    }

    private mutating func readObject(_ cursor: inout JSONCursor, slot: Int, depth: Int) throws(JSONSyntaxError) {
        try cursor.expect(UInt8(ascii: "{"), "a JSON object is expected")
        cursor.skipSpace()
        if cursor.take(UInt8(ascii: "}")) { return }
        repeat {
            cursor.skipSpace()
            let key = try cursor.string()
            cursor.skipSpace()
            try cursor.expect(UInt8(ascii: ":"), "a colon is expected")
            cursor.skipSpace()
            if let child = cursor.picked(key).withContent({ child(of: slot, named: $0) }) {
                guard values[child] == nil else { throw cursor.failure("a key appears twice") }
                let value = try readValue(&cursor, slot: child, depth: depth)
                values[child] = value
            } else {
                _ = try cursor.value(depth: depth)
            }
            cursor.skipSpace()
        } while cursor.take(UInt8(ascii: ","))
        try cursor.expect(UInt8(ascii: "}"), "a comma or the object's end is expected")
    }

    private mutating func readValue(_ cursor: inout JSONCursor, slot: Int, depth: Int) throws(JSONSyntaxError) -> Value
    {
        let start = cursor.position
        let kind: Value.Kind
        if cursor.current == UInt8(ascii: "{"), !edges[slot].isEmpty {
            try readObject(&cursor, slot: slot, depth: depth + 1)
            kind = .object
        } else {
            switch try cursor.value(depth: depth) {
            case .string(let text): return cursor.picked(text)
            case .number: kind = .number
            case .boolean: kind = .boolean
            case .null: kind = .null
            case .array: kind = .array
            case .object: kind = .object
            }
        }
        return Value(kind: kind, bytes: UnsafeBufferPointer(start: cursor.base + start, count: cursor.position - start))
    }

    private func child(of slot: Int, named name: UnsafeBufferPointer<UInt8>) -> Int? {
        keyBytes.withUnsafeBufferPointer { keys in
            guard let keys = keys.baseAddress, let start = name.baseAddress else { return nil }
            return edges[slot].first {
                $0.key.count == name.count && memcmp(keys + $0.key.lowerBound, start, name.count) == 0
            }?.slot
        }
    }
}

extension JSONCursor {
    fileprivate func picked(_ text: JSONText) -> JSONPicker.Value {
        JSONPicker.Value(
            kind: text.hasEscapes ? .escapedString : .string,
            bytes: UnsafeBufferPointer(start: base + text.start, count: text.end - text.start))
    }
}
