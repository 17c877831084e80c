import Coordinator
import Kafka

/// Where a key of a mapping or a filter is in a record.
enum RecordPlace {
    /// `$key` or `$key.PATH`, and `$header.NAME`.
    case key(path: [String])
    case header(String)
    /// Slots of the two pickers of a `SourceReader`. `$.` makes a mapping's key count from the top.
    case top(Int)
    case root(Int)

    /// For a key that is not below a root.
    init(_ key: String, top: inout JSONPicker) {
        if Self.isInKey(key) {
            self = .key(path: key.split(separator: ".").dropFirst().map(String.init))
        } else if key.hasPrefix("$header.") {
            self = .header(String(key.trimmingPrefix("$header.")))
        } else {
            self = .top(top.add(String(key.trimmingPrefix("$."))))
        }
    }

    static func isInKey(_ key: String) -> Bool { key == "$key" || key.hasPrefix("$key.") }

    static func isBelowRoot(_ key: String) -> Bool {
        !isInKey(key) && !key.hasPrefix("$header.") && !key.hasPrefix("$.")
    }

    var isInValue: Bool {
        switch self {
        case .key, .header: false
        case .top, .root: true
        }
    }

    /// Nil for a place in the value.
    func bytes(in record: KafkaReceivedRecord) -> [UInt8]? {
        switch self {
        case .key(let path): record.key.flatMap { Self.value(at: path, inKey: $0) }
        case .header(let name): record.header(name)
        case .top, .root: nil
        }
    }

    /// Debezium's keys are objects of the primary key's columns. An object of one member stands for its value.
    private static func value(at path: [String], inKey key: [UInt8]) -> [UInt8]? {
        RecordFraming.withJSON(in: key) { json in
            guard json.first == UInt8(ascii: "{"),
                let document = try? StrictDocument.read(UnsafeRawBufferPointer(json), maxBytes: .max)
            else { return path.isEmpty ? key : nil }
            let payload = document["schema"] == nil ? nil : document["payload"]
            var found: StrictDocument.Value? = payload ?? .object(document)
            for name in path {
                guard case .object(let object)? = found else { return nil }
                found = object[name]
            }
            if case .object(let object)? = found, object.members.count == 1 { found = object.members[0].value }
            switch found {
            case .string(let text)?, .number(let text)?: return Array(text.utf8)
            default: return path.isEmpty ? key : nil
            }
        }
    }
}

extension StrictDocument {
    fileprivate subscript(name: String) -> Value? { members.first { $0.name == name }?.value }
}
