import Basics
import Kafka
import Ledger
import PaymentTables
import Tables

/// Applies one `TopicSource` to records: its filter, its root and its mapping. The interpreter's lock guards it.
///
/// A first pass over the value finds the root and the keys of the filter. A second one, over the root alone, finds the keys
/// of the mapping, whose values become the cells of a `MappedRecords`. Without a root the first pass finds them all.
final class SourceReader: @unchecked Sendable {
    let source: TopicSource
    private let table: MappedRecords?
    private let keys: [String]
    /// By column: the key counted from the top, and the meaning that the settings give it.
    private let fullKeys: [String]
    private let givenMeanings: [ConnectTypes.Meaning?]
    private var columns: [RecordPlace] = []
    private let filter: TopicFilter
    private var top: JSONPicker
    private var root = JSONPicker()
    private var connect = ConnectTypes()
    private var rootSlot: Int?
    private var schemaSlot = 0
    /// Debezium's flattened records mark a deleted row there.
    private var deleted = RecordPlace.key(path: [])
    /// Without a mapping a record has the form of the API, and its customer there.
    private var userID: RecordPlace?

    init(_ source: TopicSource) {
        self.source = source
        table = source.mapping.map { MappedRecords.of($0) { Currency(tag: $0)?.exponent } }
        keys = source.mapping?.keys ?? []
        let prefix = source.root.map { $0 + "." } ?? ""
        fullKeys = keys.map { $0.hasPrefix("$.") ? String($0.dropFirst(2)) : prefix + $0 }
        givenMeanings = keys.map { source.decimals[$0].map { .decimal(scale: $0) } }
        var picker = JSONPicker()
        filter = TopicFilter(source.filter, &picker)
        top = picker
        rootSlot = source.root.map { top.add($0) }
        schemaSlot = top.add("schema")
        deleted = place(of: "__deleted", inRoot: source.root != nil)
        if table == nil { userID = place(of: "user_id", inRoot: source.root != nil) }
        columns = keys.map { place(of: $0, inRoot: source.root != nil) }
    }

    var hasMapping: Bool { table != nil }

    private func place(of key: String, inRoot: Bool) -> RecordPlace {
        inRoot && RecordPlace.isBelowRoot(key) ? .root(root.add(key)) : RecordPlace(key, top: &top)
    }

    /// If the filter matches, `withRoot` may follow.
    func fit(_ record: KafkaReceivedRecord, _ json: UnsafeBufferPointer<UInt8>) throws(RecordFault) -> TopicFilter.Fit {
        guard !filter.rulesOutUnread(record) else { return .ruledOut }
        do {
            try top.read(json)
        } catch {
            throw RecordFault(.notJSON, "not JSON at byte \(error.offset): \(error.reason)")
        }
        return filter.fit(record, top)
    }

    /// Calls `body` with the event's object. Only there may the methods below be called. Nil for a deleted row.
    func withRoot<Result>(
        _ record: KafkaReceivedRecord, _ json: UnsafeBufferPointer<UInt8>,
        _ body: (UnsafeBufferPointer<UInt8>) throws(RecordFault) -> Result
    ) throws(RecordFault) -> Result? {
        var isDeleted: Bool { withValue(at: deleted, record) { $0.bytes.elementsEqual("true".utf8) } ?? false }
        guard let rootSlot, let name = source.root else { return isDeleted ? nil : try body(json) }
        guard let value = top[rootSlot] else { throw RecordFault(.invalidFields, "the record lacks the root \(name)") }
        guard value.kind != .null else { return nil }
        // An outbox has its JSON in a string.
        return try value.withContent { object throws(RecordFault) in
            do throws(JSONSyntaxError) {
                try root.read(object)
            } catch {
                throw RecordFault(.invalidFields, "at byte \(error.offset) of the root \(name): \(error.reason)")
            }
            return isDeleted ? nil : try body(object)
        }
    }

    /// What the mapping makes of the record; nil if one of its values means `skip`.
    func row(of record: KafkaReceivedRecord) throws(RecordFault) -> MappedRecords.Row? {
        guard let table else { preconditionFailure("a source without a mapping has no rows") }
        let meanings = meanings()
        let cells = table.cells
        cells.begin()
        for (column, place) in columns.enumerated() {
            try withValue(at: place, record) { value throws(RecordFault) in
                try set(column, of: cells, to: value, meaning: meanings[column])
            }
        }
        do {
            return try table.read()
        } catch {
            throw RecordFault(
                .invalidFields, error.reason + (error.reason.contains("is no number") ? amountHint(record) : ""))
        }
    }

    private func amountHint(_ record: KafkaReceivedRecord) -> String {
        let texts = (source.mapping?.amountKeys ?? []).compactMap(keys.firstIndex).compactMap { column in
            withValue(at: columns[column], record) { $0.text }
        }
        guard var text = texts.first else { return "" }
        if text.hasSuffix(AvroJSON.endOfUnread) {
            return "; its Avro schema gives bytes a meaning that is not read, or no valid scale"
        }
        let isBase64 = text.withUTF8 { ConnectTypes.text(base64: $0, scale: 0) != nil }
        return isBase64 ? "; a decimal in base64 needs the setting decimals" : ""
    }

    /// Also in a record with faults.
    func customer(of record: KafkaReceivedRecord) -> String? {
        guard let userID else { return ids(at: source.mapping?.customerKeys ?? [], of: record).first }
        let text = withValue(at: userID, record) { $0.isString || $0.kind == .number ? $0.text : "" }
        return text.flatMap { $0.isEmpty ? nil : $0 }
    }

    /// The id or the references of the record's payment, also in a record with faults.
    func paymentNames(of record: KafkaReceivedRecord) -> [String] {
        guard let mapping = source.mapping else { return [] }
        return mapping.paymentKeys.flatMap { key in
            ids(at: [key], of: record).map { mapping.providerKeys.contains(key) ? $0 : source.reference($0) }
        }
    }

    private func ids(at wanted: [String], of record: KafkaReceivedRecord) -> [String] {
        let meanings = meanings()
        return wanted.compactMap(keys.firstIndex).compactMap { column in
            let text = withValue(at: columns[column], record) { value in
                decimal(value, meanings[column])
                    ?? (value.isString || value.kind == .number ? value.text : "")
            }
            return try? WrittenID.read(text ?? "")
        }
    }

    func presentKeys(of record: KafkaReceivedRecord) -> [String] {
        zip(keys, columns).compactMap { key, place in withValue(at: place, record) { _ in key } }
    }

    /// The record with nothing but what the filter and the mapping read.
    func excerpt(of record: KafkaReceivedRecord) -> KafkaReceivedRecord {
        var excerpt = RecordExcerpt(of: record, root: source.root)
        let filtered = filter.places.map { (String($0.key.trimmingPrefix("$.")), $0.place) }
        for (path, place) in zip(fullKeys, columns) + filtered {
            withValue(at: place, record) { excerpt.keep($0, at: place, path: path) }
        }
        // An id may be a decimal.
        if meanings() != givenMeanings, let schema = top[schemaSlot] {
            excerpt.keep(schema, at: .top(schemaSlot), path: "schema")
        }
        return excerpt.record
    }

    // MARK: Cells

    /// By column. A record's schema goes before the settings.
    private func meanings() -> [ConnectTypes.Meaning?] {
        guard let schema = top[schemaSlot], schema.kind == .object else { return givenMeanings }
        return zip(connect.meanings(of: fullKeys, in: schema.bytes), givenMeanings).map { $0 ?? $1 }
    }

    private func set(
        _ column: Int, of cells: PushedRows, to value: JSONPicker.Value, meaning: ConnectTypes.Meaning?
    ) throws(RecordFault) {
        if let number = decimal(value, meaning) { return cells.set(column, text: number, as: .number) }
        if case .decimal? = meaning, value.isString {
            throw RecordFault(.invalidFields, "\(keys[column]) is no decimal of at most 16 bytes in base64")
        }
        if case .time(let time)? = meaning, value.kind == .number,
            source.mapping?.timeKeys.contains(keys[column]) == true,
            let text = Int64(value.text).flatMap(time.text)
        {
            return cells.set(column, text: String(text), as: .text)
        }
        if keys[column] == "$key", value.bytes.first == 0 {
            throw RecordFault(
                .invalidFields, "$key is binary, as a LongSerializer writes it; map a key of the value instead")
        }
        let type: CellType
        switch value.kind {
        case .null: return
        case .number: type = .number
        case .string, .escapedString, .boolean: type = .text
        case .array, .object:
            // As in the API, [] and {} are no value.
            guard value.bytes.count > 2 else { return }
            type = .json
        }
        value.withContent { bytes in
            guard !bytes.allSatisfy({ $0 < 0x80 }), String(validating: bytes, as: UTF8.self) == nil else {
                return cells.set(column, UnsafeRawBufferPointer(bytes), as: type)
            }
            // Replacing bytes would make one id of several.
            let isID = source.mapping?.idKeys.contains(keys[column]) == true
            let text =
                isID ? PaymentField.userID.storedForm(ofUnusable: Array(bytes)) : String(decoding: bytes, as: UTF8.self)
            cells.set(column, text: text, as: type)
        }
    }

    private func decimal(_ value: JSONPicker.Value, _ meaning: ConnectTypes.Meaning?) -> String? {
        if value.kind == .object { return connect.text(ofObject: value.bytes) }
        guard case .decimal(let scale)? = meaning, value.isString else { return nil }
        return value.withContent { ConnectTypes.text(base64: $0, scale: scale) }
    }

    /// Nil if the record has nothing there.
    private func withValue<Result, Failure: Error>(
        at place: RecordPlace, _ record: KafkaReceivedRecord, _ body: (JSONPicker.Value) throws(Failure) -> Result
    ) throws(Failure) -> Result? {
        switch place {
        case .top(let slot): return try top[slot].map(body)
        case .root(let slot): return try root[slot].map(body)
        case .key, .header: break
        }
        return try place.bytes(in: record)?.withUnsafeBufferPointer { bytes throws(Failure) in
            try body(JSONPicker.Value(kind: .string, bytes: bytes))
        }
    }
}
