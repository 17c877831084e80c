import API
import Basics
import Detection
import HTTPSClient
import Ledger
import Tables

/// What a row of an import can say. The names are those of the API and of an export.
enum PastField: String, CaseIterable {
    case id = "transaction_id"
    case occurredAt = "occurred_at"
    case user = "user_id"
    case amount, currency, merchant
    case merchantID = "merchant_id"
    case location
    case device = "device_id"
    case ip, channel, label
    case labelSource = "label_source"
    case labelledAt = "labelled_at"

    static let named: [String: PastField] = Dictionary(uniqueKeysWithValues: allCases.map { ($0.rawValue, $0) })
        .merging(["is_fraud": .label, "source": .labelSource]) { own, _ in own }
}

/// A payment, a label, or a payment with its label, as its source has it.
struct PastRow {
    /// What the source calls the payment.
    var id: String?
    /// The id for the cluster, if the source has its own way to make one.
    var derivedID: String?
    var occurredAt: Int64?
    var user, amount, currency, merchant, merchantID, location, device, ip, channel: String?
    var verdict: Verdict?
    var labelSource: String?
    var labelledAt: Int64?
    /// The source says when labels became known, so a label without a time never did.
    var hasLabelTimes = false

    /// - Parameter text: nil or empty if the source has the field without a value.
    mutating func set(_ field: PastField, _ text: String?) throws(TableError) {
        if field == .labelledAt { hasLabelTimes = true }
        guard let text, !text.isEmpty else { return }
        switch field {
        case .id: id = text
        case .occurredAt: occurredAt = try Self.time(text, field)
        case .user: user = text
        case .amount: amount = text
        case .currency: currency = text
        case .merchant: merchant = text
        case .merchantID: merchantID = text
        case .location: location = text
        case .device: device = text
        case .ip: ip = text
        case .channel: channel = text
        case .labelSource: labelSource = text
        case .labelledAt: labelledAt = try Self.time(text, field)
        case .label:
            verdict = Verdict(name: text) ?? Self.flags[text]
            guard verdict != nil else { throw TableError("label is '\(text.prefix(100))', not fraud or legitimate") }
        }
    }

    private static let flags: [String: Verdict] = ["1": .fraud, "true": .fraud, "0": .legitimate, "false": .legitimate]

    /// Without an offset a time is in UTC, as in tables.
    private static func time(_ text: String, _ field: PastField) throws(TableError) -> Int64 {
        for end in ["", "Z", "T00:00:00Z"] {
            if let time = RFC3339.microseconds(from: text + end) { return time }
        }
        throw TableError("\(field.rawValue) '\(text.prefix(100))' is no time like 2018-04-01T00:00:31Z")
    }

    /// The source's id if it has the cluster's form. Else it comes from the row alone, so that a second import of the row
    /// is a repetition.
    ///
    /// - Parameter number: of the row in its source; stands in for a missing id.
    func transactionID(at time: Int64, number: Int) -> String {
        if let id, TransactionID(id) != nil { return id }
        if let derivedID { return derivedID }
        let parts = [id ?? String(number), RFC3339.text(time), user, merchantID ?? merchant, amount, currency]
        return ClientTransactionID.text(
            milliseconds: time / 1_000, content: Array(parts.map { $0 ?? "" }.joined(separator: ",").utf8))
    }

    /// True of nearly all payments that a node takes, and of no others.
    func isPlainlyValid(at time: Int64, now: Int64) -> Bool {
        guard let user, let name = merchant ?? merchantID, let amount, let unit = currency.flatMap({ Currency($0) }),
            let money = try? Amount.parse(decimal: amount, currency: unit)
        else { return false }
        let payment = Transaction(
            userID: user, amount: money, merchant: name, location: location ?? "unknown", merchantID: merchantID,
            deviceID: device, ip: ip, channel: channel, occurredAtMicroseconds: time)
        return payment.isInNormalForm && payment.validate().isEmpty && payment.faults(arrivingAt: now).isEmpty
    }

    /// Equal for two rows of the same payment, within one process.
    var contentHash: Int {
        var hasher = Hasher()
        hasher.combine(occurredAt)
        hasher.combine([user, amount, currency, merchant, merchantID, location, device, ip, channel])
        return hasher.finalize()
    }

    /// The payment as the API takes it.
    func json(id: String, at time: Int64) -> [UInt8] {
        var json = JSONWriter(capacity: 384)
        json.object { json in
            json.field("transaction_id", id)
            json.field("occurred_at", RFC3339.text(time))
            if let user { json.field("user_id", user) }
            if let amount { json.field("amount", amount) }
            if let currency { json.field("currency", currency) }
            if let name = merchant ?? merchantID { json.field("merchant", name) }
            if let merchantID { json.field("merchant_id", merchantID) }
            json.field("location", location ?? "unknown")
            if let device { json.field("device_id", device) }
            if let ip { json.field("ip", ip) }
            if let channel { json.field("channel", channel) }
        }
        return json.bytes
    }
}

/// A label that waits for its time.
struct KnownLabel {
    /// As the source calls the payment at first, later as the cluster does.
    var id: String
    let verdict: Verdict
    let source: String
    let time: Int64

    init(_ row: PastRow, id: String, verdict: Verdict, time: Int64) throws(TableError) {
        (self.id, self.verdict, self.time) = (id, verdict, time)
        source = row.labelSource ?? "import"
        guard ProposedLabel.isValid(source: source) else {
            throw TableError(
                "the label's source must have at most \(ProposedLabel.maximumSourceLength) characters, and no "
                    + "control characters")
        }
    }

    var json: [UInt8] {
        var json = JSONWriter(capacity: 160)
        json.object { json in
            json.field("label", verdict.name)
            json.field("transaction_id", id)
            json.field("source", source)
            json.field("labelled_at", RFC3339.text(time))
        }
        return json.bytes
    }
}
