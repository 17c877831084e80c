import Kafka

/// Where a key of a mapping or a filter is in a record.
enum RecordPlace {
    /// `$key` and `$header.NAME`.
    case key
    case header(String)
    /// Slots of the two pickers of a `SourceReader`. `$.` makes a mapping's key count from the top.
    case top(Int)
    case root(Int)

    /// For a key that is not below a root.
    init(_ key: String, top: inout JSONPicker) {
        if key == "$key" {
            self = .key
        } else if key.hasPrefix("$header.") {
            self = .header(String(key.trimmingPrefix("$header.")))
        } else {
            self = .top(top.add(String(key.trimmingPrefix("$."))))
        }
    }

    static func isBelowRoot(_ key: String) -> Bool {
        key != "$key" && !key.hasPrefix("$header.") && !key.hasPrefix("$.")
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
        case .key: record.key
        case .header(let name): record.header(name)
        case .top, .root: nil
        }
    }
}
