import Basics
import Events

/// Why a model of LightGBM can't be run, for the user.
package struct LightGBMRefusal: Error, Equatable, CustomStringConvertible {
    package let description: String

    init(_ description: String) { self.description = description }

    static func damage(_ what: String) -> Self { Self("the model is damaged: \(what)") }
}

/// The parts of the text that LightGBM's `save_model` writes. Accepts any bytes.
///
/// The text has lines of `key=value`: first the header, then a section for each tree, up to `end of trees`. The training's
/// parameters follow as `[key: value]`. The Python package adds a last line with the categories of the data frame.
struct LightGBMText {
    struct Section {
        let title: String
        fileprivate var values: [String: ArraySlice<UInt8>] = [:]

        subscript(key: String) -> String? { values[key].map { String(decoding: $0, as: UTF8.self) } }

        func words(_ key: String) -> [String] {
            (values[key] ?? []).split(separator: UInt8(ascii: " ")).map { String(decoding: $0, as: UTF8.self) }
        }

        func numbers<Number: LosslessStringConvertible>(_ key: String, count: Int) throws(LightGBMRefusal) -> [Number] {
            let words = words(key)
            let numbers = words.compactMap(Number.init)
            guard words.count == count, numbers.count == count else {
                throw .damage("\(key) of \(title) must have \(Words.plural(Int64(count), "number"))")
            }
            return numbers
        }

        func size(_ key: String) throws(LightGBMRefusal) -> Int { Int(try numbers(key, count: 1)[0] as UInt32) }

        fileprivate mutating func add(_ line: ArraySlice<UInt8>, separator: Unicode.Scalar) {
            let key = line.prefix { $0 != UInt8(ascii: separator) }
            values[String(decoding: key, as: UTF8.self)] = line.dropFirst(key.count + 1).drop { $0 == 0x20 }
        }
    }

    enum Category {
        case text(String)
        case number(Double)
    }

    private(set) var header = Section(title: "the header")
    private(set) var trees: [Section] = []
    private(set) var parameters = Section(title: "the parameters")
    /// The values of each column that was a category in pandas, in the order of their codes. The columns are not named.
    private(set) var categories: [[Category]] = []

    init(_ bytes: [UInt8]) throws(LightGBMRefusal) {
        let lines = bytes.split { $0 == 0x0A || $0 == 0x0D }
        guard let end = lines.firstIndex(where: { $0.elementsEqual("end of trees".utf8) }) else {
            throw .damage("it is cut off before the line 'end of trees'")
        }
        for line in lines[..<end] {
            if line.starts(with: "Tree=".utf8) {
                trees.append(Section(title: "tree \(trees.count)"))
            } else if trees.isEmpty {
                header.add(line, separator: "=")
            } else {
                trees[trees.count - 1].add(line, separator: "=")
            }
        }
        let pandas = "pandas_categorical:".utf8
        for line in lines[end...] {
            if line.first == UInt8(ascii: "[") { parameters.add(line.dropFirst().dropLast(), separator: ":") }
            guard line.starts(with: pandas) else { continue }
            guard let lists = try? line.dropFirst(pandas.count).withUnsafeBufferPointer(Self.categories(in:)) else {
                throw .damage("pandas_categorical must have lists of texts or numbers")
            }
            categories = lists
        }
    }

    private static func categories(in json: UnsafeBufferPointer<UInt8>) throws -> [[Category]] {
        guard !json.elementsEqual("null".utf8) else { return [] }
        guard !json.isEmpty else { throw LightGBMRefusal.damage("no categories") }
        var cursor = JSONCursor(json)
        return try list(&cursor) { try list(&$0, of: category) }
    }

    private static func category(_ cursor: inout JSONCursor) throws -> Category {
        let first = cursor.current
        switch try cursor.value() {
        case .string(let text): return .text(cursor.content(of: text))
        case .number(let digits): return .number(Double(cursor.content(of: digits)) ?? .nan)
        case .boolean: return .number(first == UInt8(ascii: "t") ? 1 : 0)
        case .null, .array, .object: throw cursor.failure("expected a category")
        }
    }

    private static func list<Element>(_ cursor: inout JSONCursor, of element: (inout JSONCursor) throws -> Element)
        throws -> [Element]
    {
        var elements: [Element] = []
        try cursor.expect(UInt8(ascii: "["), "expected a list")
        while !cursor.take(UInt8(ascii: "]")) {
            if !elements.isEmpty { try cursor.expect(UInt8(ascii: ","), "expected a comma") }
            cursor.skipSpace()
            elements.append(try element(&cursor))
        }
        return elements
    }
}
