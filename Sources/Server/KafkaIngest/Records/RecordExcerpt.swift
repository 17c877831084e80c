import Basics
import Kafka

/// A record that is cut down to some of its values. The settings that named them read it as they read the whole.
struct RecordExcerpt {
    private let whole: KafkaReceivedRecord
    private let root: String?
    private var key: [UInt8]?
    private var headers: Set<String> = [RecordConverter.header]
    /// JSON by its path from the top.
    private var values: [String: [UInt8]] = [:]

    init(of whole: KafkaReceivedRecord, root: String?) {
        self.whole = whole
        self.root = root
    }

    mutating func keep(_ value: JSONPicker.Value, at place: RecordPlace, path: String) {
        let quote: [UInt8] = value.isString ? [UInt8(ascii: "\"")] : []
        switch place {
        case .key: key = whole.key
        case .header(let name): headers.insert(name)
        case .top, .root:
            // That would be the whole event.
            guard root.map({ ($0 + ".").hasPrefix(path + ".") }) != true else { return }
            values[path] = quote + value.bytes + quote
        }
    }

    var record: KafkaReceivedRecord {
        // A kept object has its members already.
        let kept = values.filter { path, _ in !values.keys.contains { path.hasPrefix($0 + ".") } }.sorted {
            $0.key < $1.key
        }
        let prefix = root.map { $0 + "." }
        var json = JSONWriter()
        json.object { json in
            for (path, value) in kept where prefix.map(path.hasPrefix) != true {
                json.name(dynamic: path)
                json.json(value)
            }
            guard let root, let prefix else { return }
            json.name(dynamic: root)
            json.object { json in
                for (path, value) in kept where path.hasPrefix(prefix) {
                    json.name(dynamic: String(path.trimmingPrefix(prefix)))
                    json.json(value)
                }
            }
        }
        return KafkaReceivedRecord(
            offset: whole.offset, timestampMilliseconds: whole.timestampMilliseconds, key: key, value: json.bytes,
            headers: whole.headers.filter { headers.contains($0.name) })
    }
}
