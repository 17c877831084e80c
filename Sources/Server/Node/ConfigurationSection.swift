import Detection
import Foundation
import Yams

/// An error in a configuration file, with the key that it concerns. It never quotes a value, which may be a password.
public struct ConfigurationError: Error, Equatable, CustomStringConvertible {
    public let file: String
    /// Counted from 1; nil if it concerns no particular line.
    public var line: Int?
    /// Dotted path, such as `gateway.listen`; empty for the whole file.
    public let key: String
    public let reason: String

    public var description: String {
        let place = line.map { "\(file), line \($0)" } ?? file
        return key.isEmpty ? "\(place): \(reason)" : "\(place): \(key): \(reason)"
    }
}

/// One mapping of a YAML file. `finish` refuses keys that were never read, so that a misspelt setting does not silently
/// fall back to the default.
struct ConfigurationSection {
    private let file: String
    private let path: String
    private let line: Int?
    /// Several mappings for a key are one section: later ones add to it.
    private var entries: [String: [Yams.Node]] = [:]
    private var unread: Set<String>

    /// Reads a file with one or more documents. What a later one says of a key replaces what an earlier one says.
    init(file: String, yaml: String) throws {
        var documents: [Yams.Node] = []
        do {
            let parser = try Parser(yaml: yaml, encoding: .utf8)
            while let document = try parser.nextRoot() { documents.append(document) }
        } catch {
            let fault = YAMLFault(error, in: yaml)
            throw ConfigurationError(file: file, line: fault.line, key: "", reason: fault.reason)
        }
        guard !documents.isEmpty else { throw ConfigurationError(file: file, key: "", reason: "is empty") }
        try self.init(file: file, path: "", line: nil, documents.filter { $0.null == nil })
    }

    private init(file: String, path: String, line: Int?, _ layers: [Yams.Node]) throws {
        self.file = file
        self.path = path
        self.line = line
        for layer in layers {
            guard let mapping = layer.mapping else {
                throw ConfigurationError(
                    file: file, line: layer.mark?.line, key: path, reason: "must be a mapping of keys to values")
            }
            for (name, value) in Self.pairs(mapping) {
                if value.mapping != nil, entries[name]?.last?.mapping != nil {
                    entries[name]?.append(value)
                } else {
                    entries[name] = [value]
                }
            }
        }
        unread = Set(entries.keys)
    }

    /// Includes what the mapping takes over from others by `<<`, which its own pairs replace.
    private static func pairs(_ mapping: Yams.Node.Mapping) -> [String: Yams.Node] {
        var pairs: [String: Yams.Node] = [:]
        func takesOver(_ key: Yams.Node) -> Bool { key.scalar?.string == "<<" && key.scalar?.style == .plain }
        for (key, value) in mapping where takesOver(key) {
            for other in value.sequence.map(Array.init) ?? [value] {
                if let other = other.mapping { pairs.merge(Self.pairs(other)) { first, _ in first } }
            }
        }
        for (key, value) in mapping where !takesOver(key) { pairs[key.string ?? ""] = value }
        return pairs
    }

    var keys: [String] { entries.keys.sorted() }

    /// Every value as it is written, by its dotted key. A section without keys has an empty value.
    func flattened() throws -> [String: String] {
        var values: [String: String] = entries.isEmpty ? [path: ""] : [:]
        for (key, layers) in entries {
            guard let value = layers.last else { continue }
            if value.mapping != nil {
                let section = try ConfigurationSection(file: file, path: full(key), line: nil, layers)
                values.merge(try section.flattened()) { $1 }
            } else {
                let items: [Yams.Node] = value.sequence.map { Array($0) } ?? [value]
                values[full(key)] = try items.map {
                    $0.mapping == nil ? try text(key, $0) ?? "" : try serialize(node: $0)
                }.joined(separator: ",")
            }
        }
        return values
    }

    mutating func ignoreOtherKeys() { unread = [] }

    mutating func string(_ key: String) throws -> String {
        guard let value = try optionalString(key) else { throw error(key, "is missing") }
        return value
    }

    mutating func optionalString(_ key: String, mayBeEmpty: Bool = false) throws -> String? {
        guard let value = take(key) else { return nil }
        guard let text = try text(key, value), mayBeEmpty || !text.isEmpty else {
            throw error(key, "must be a text that is not empty")
        }
        return text
    }

    /// A list of strings, or one string with commas between them; at least one.
    mutating func strings(_ key: String) throws -> [String] {
        guard let value = take(key) else { throw error(key, "is missing") }
        let found =
            try value.sequence?.map { try text(key, $0) ?? "" }
            ?? text(key, value)?.split(separator: ",", omittingEmptySubsequences: false).map {
                $0.trimmingCharacters(in: .whitespaces)
            }
        guard let found, !found.isEmpty, !found.contains("") else {
            throw error(key, "must be a list of texts that are not empty")
        }
        return found
    }

    /// A string, number or boolean.
    mutating func scalar(_ key: String) throws -> String {
        guard let value = take(key), let text = try text(key, value) else {
            throw error(key, "must be a text, a number, true or false")
        }
        if let flag = value.bool { return flag ? "true" : "false" }
        return value.int.map { "\($0)" } ?? text
    }

    mutating func integer(_ key: String, in range: ClosedRange<Int>) throws -> Int {
        guard let value = try optionalInteger(key, in: range) else { throw error(key, "is missing") }
        return value
    }

    mutating func optionalInteger(_ key: String, in range: ClosedRange<Int>) throws -> Int? {
        guard let value = take(key) else { return nil }
        guard let text = try text(key, value), let number = Self.integer(text, value), range.contains(number) else {
            throw error(key, "must be a whole number from \(range.lowerBound) to \(range.upperBound)")
        }
        return number
    }

    /// YAML also has numbers like 0x1F and 0o17. There 010 is 8, which nobody expects, so it is refused.
    private static func integer(_ text: String, _ value: Yams.Node) -> Int? {
        guard let number = Int(text.replacing("_", with: "")) else { return value.int }
        return text.hasPrefix("0") && number > 7 ? nil : number
    }

    /// Keeps the default if the key is missing.
    mutating func read(_ key: String, into target: inout Int, in range: ClosedRange<Int>) throws {
        target = try optionalInteger(key, in: range) ?? target
    }

    /// One of a few fixed words, in small or capital letters.
    mutating func choice<Choice: RawRepresentable<String> & CaseIterable>(_ key: String) throws -> Choice? {
        guard let text = try optionalString(key)?.lowercased() else { return nil }
        guard let choice = Choice.allCases.first(where: { $0.rawValue.lowercased() == text }) else {
            throw error(key, "must be one of \(Choice.allCases.map(\.rawValue).joined(separator: ", "))")
        }
        return choice
    }

    mutating func optionalBoolean(_ key: String) throws -> Bool? {
        guard let value = take(key) else { return nil }
        switch try text(key, value)?.lowercased() {
        case "true", "yes", "on": return true
        case "false", "no", "off": return false
        default: throw error(key, "must be true or false")
        }
    }

    /// Reads the mapping at the key with `read`. Keys that `read` does not use are refused.
    mutating func section<Value>(
        _ key: String, _ read: (inout ConfigurationSection) throws -> Value
    ) throws -> Value {
        guard let value = try optionalSection(key, read) else { throw error(key, "is missing") }
        return value
    }

    mutating func optionalSection<Value>(
        _ key: String, _ read: (inout ConfigurationSection) throws -> Value?
    ) throws -> Value? {
        guard take(key) != nil, let layers = entries[key] else { return nil }
        var section = try ConfigurationSection(file: file, path: full(key), line: line(of: key), layers)
        let result = try read(&section)
        try section.finish()
        return result
    }

    /// Reads each mapping of a list like a section. Empty if the key is missing.
    mutating func sections<Value>(
        _ key: String, _ read: (inout ConfigurationSection) throws -> Value
    ) throws -> [Value] {
        guard let value = take(key) else { return [] }
        guard let items = value.sequence else { throw error(key, "must be a list") }
        return try items.enumerated().map { index, item in
            var section = try ConfigurationSection(
                file: file, path: "\(full(key)).\(index + 1)", line: item.mark?.line, [item])
            let result = try read(&section)
            try section.finish()
            return result
        }
    }

    /// The mapping at the key as text, for another parser. Nil if there is none, or something else.
    mutating func optionalYAML(_ key: String) throws -> String? {
        guard entries[key]?.last?.mapping != nil, let value = take(key) else { return nil }
        return try serialize(node: value)
    }

    /// Refuses unknown keys.
    func finish() throws {
        guard let stranger = unread.sorted().first else { return }
        throw error(stranger, "is not a setting that this version knows")
    }

    func error(_ key: String, _ reason: String) -> ConfigurationError {
        ConfigurationError(file: file, line: line(of: key) ?? line, key: full(key), reason: reason)
    }

    private func full(_ key: String) -> String { path.isEmpty ? key : "\(path).\(key)" }

    private func line(of key: String) -> Int? { entries[key]?.last?.mark?.line }

    private mutating func take(_ key: String) -> Yams.Node? {
        unread.remove(key)
        return entries[key]?.last
    }

    /// A scalar as it was written, without quotes; nil for null, a list or a mapping.
    private func text(_ key: String, _ value: Yams.Node) throws -> String? {
        guard let scalar = value.scalar, value.null == nil else { return nil }
        // To YAML the quotes that word processors make are letters.
        let quotes = "“”„‟‘’‚«»"
        let marks = [scalar.string.first, scalar.string.last].count { $0.map(quotes.contains) == true }
        guard scalar.style == .plain, marks > 0 else { return scalar.string }
        guard marks == 2, scalar.string.count > 1 else {
            throw error(key, "has a typographic quote on one side; write \"")
        }
        return String(scalar.string.dropFirst().dropLast())
    }
}
