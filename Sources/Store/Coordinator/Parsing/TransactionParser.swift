import API
import Basics
import Detection
public import Ledger

/// Parses a transaction from JSON in one pass, without building a tree.
///
/// A document is one object with the fields of the API and no others, each at most once. What a customer may have typed
/// never has a live payment refused: see `UnusableValue`. The lines of an import follow RFC 8259 strictly.
///
/// An optional field is absent if it is `null`, blank, `[]` or `{}`. `amount` is a number, or a string with
/// one, and is never converted to binary floating point. The id of a user, merchant or device may be an integer, which
/// is the same as its digits in a string. Names and ids are converted to their normal form. A document in UTF-16 or
/// with a byte-order mark is accepted too.
public struct TransactionParser: Sendable {
    /// 1 MiB. That is far more than a payment can store, and as much as web servers accept from a form by default.
    public static let defaultMaxDocumentBytes = 1 << 20
    /// At most this many unknown or repeated fields are reported, so that an error stays small.
    static let maxReportedFaults = 32

    public let maxDocumentBytes: Int
    /// A line of an import may have the member `course`, and must have no unusable value.
    public var isImport = false
    /// The parser consults it only about values that are not valid: whether they are placeholders, and which own fields
    /// are read.
    package let intake: @Sendable () -> Intake

    public init(
        maxDocumentBytes: Int = TransactionParser.defaultMaxDocumentBytes,
        intake: @escaping @Sendable () -> Intake = { .standard }
    ) {
        precondition(maxDocumentBytes > 0, "a document has at least one byte")
        self.maxDocumentBytes = maxDocumentBytes
        self.intake = intake
    }

    /// - Parameters:
    ///   - nowMicroseconds: when the transaction arrives. A later time of its own may have a small lead.
    ///   - otherwise: the time of a transaction without `occurred_at`; nil: that of its arrival.
    public func parse(
        _ document: UnsafeRawBufferPointer, nowMicroseconds: Int64, otherwise: Int64? = nil
    ) throws(TransactionParserError) -> SubmittedTransaction {
        guard document.count <= maxDocumentBytes else { throw .tooLarge(limit: maxDocumentBytes) }
        return try JSONEncoding.withUTF8(document) { document throws(TransactionParserError) in
            var scan = DocumentScan(document.assumingMemoryBound(to: UInt8.self), isImport: isImport)
            do throws(JSONSyntaxError) {
                try scan.run()
            } catch {
                throw .syntax(offset: error.offset, reason: error.reason)
            }
            return try scan.transaction(now: nowMicroseconds, otherwise: otherwise ?? nowMicroseconds, intake)
        }
    }

    /// Like `parse` for raw bytes.
    public func parse(
        _ document: [UInt8], nowMicroseconds: Int64, otherwise: Int64? = nil
    ) throws(TransactionParserError) -> SubmittedTransaction {
        try document.withUnsafeBufferPointer { buffer throws(TransactionParserError) in
            try parse(UnsafeRawBufferPointer(buffer), nowMicroseconds: nowMicroseconds, otherwise: otherwise)
        }
    }
}

/// A document that is being parsed: the positions of its fields, and the faults found so far.
private struct DocumentScan {
    /// An error shows a name of more than `longNameBytes` only by its first `excerptCharacters`, so that it stays small.
    private static let longNameBytes = 64
    private static let excerptCharacters = 32

    private let bytes: UnsafeBufferPointer<UInt8>
    private var cursor: JSONCursor
    /// The position of each field's value, by the raw value of its `PaymentField`. There must be a slot for every
    /// field.
    private var texts = InlineArray<20, JSONText>(repeating: .absent)
    private var own = OwnFieldsScan()
    /// One bit for each field whose key has occurred.
    private var seen: UInt32 = 0
    /// One bit for each field that has a fault and is not checked again.
    private var wrong: UInt32 = 0
    /// One bit for each field that is blank, `[]` or `{}`.
    private var empty: UInt32 = 0
    private var faults: [InvalidField] = []
    /// Faults of unknown and repeated fields.
    private var strayFaults: [InvalidField] = []
    private var unusable: [UnusableValue] = []
    private let isImport: Bool
    private var hasSeenCourse = false
    private var course = Course.wentThrough

    init(_ bytes: UnsafeBufferPointer<UInt8>, isImport: Bool) {
        self.isImport = isImport
        self.bytes = bytes
        cursor = JSONCursor(bytes, mode: isImport ? .strict : .typedText)
    }

    // MARK: Pass over the document

    mutating func run() throws(JSONSyntaxError) {
        cursor.skipSpace()
        try cursor.expect(UInt8(ascii: "{"), "a JSON object is expected")
        cursor.skipSpace()
        if !cursor.take(UInt8(ascii: "}")) {
            repeat {
                cursor.skipSpace()
                try member()
                cursor.skipSpace()
            } while cursor.take(UInt8(ascii: ","))
            try cursor.expect(UInt8(ascii: "}"), "a comma or the object's end is expected")
        }
        cursor.skipSpace()
        guard cursor.isAtEnd else { throw cursor.failure("nothing may follow the object") }
    }

    private mutating func member() throws(JSONSyntaxError) {
        let key = try cursor.string()
        cursor.skipSpace()
        try cursor.expect(UInt8(ascii: ":"), "a colon is expected")
        cursor.skipSpace()
        let field = field(of: key)
        if field == .fields, !isSeen(.fields), cursor.take(UInt8(ascii: "{")) {
            seen |= 1 << PaymentField.fields.rawValue
            return try own.run(&cursor)
        }
        let isEmptyCollection = cursor.skipEmptyCollection()
        let value = isEmptyCollection ? .null : try cursor.value()
        guard let field else {
            if isImport, string(key) == "course" { return readCourse(value) }
            addStrayFault(string(key), "is not a field of a transaction; put your own data into \"fields\"")
            return
        }
        let bit = UInt32(1) << UInt32(field.rawValue)
        guard seen & bit == 0 else {
            addStrayFault(field.name, "appears in the document more than once")
            return
        }
        seen |= bit
        switch value {
        case .string(let text) where isBlank(text): empty |= bit
        case .string where field == .fields:
            addWrongType(field, "a string")
        case .string(let text):
            texts[field.rawValue] = text
        case .number(let text):
            if field == .amount || (field.takesIntegers && JSONNumber.isInteger(slice(text))) {
                texts[field.rawValue] = text
            } else {
                addWrongType(field, field.takesIntegers ? JSONNumber.nonInteger : "a number")
            }
        case .null: if isEmptyCollection { empty |= bit }
        case .boolean:
            addWrongType(field, "a boolean")
        case .array:
            addWrongType(field, "an array")
        case .object:
            addWrongType(field, "an object")
        }
    }

    private mutating func readCourse(_ value: JSONValue) {
        if hasSeenCourse { return addStrayFault("course", "appears in the document more than once") }
        hasSeenCourse = true
        if case .null = value { return }
        guard case .string(let text) = value, let named = isBlank(text) ? course : Course(name: string(text)) else {
            return addStrayFault("course", "must be one of \(Course.allCases.map(\.name).joined(separator: ", "))")
        }
        course = named
    }

    private func isBlank(_ text: JSONText) -> Bool {
        guard let first = slice(text).first else { return true }
        // Most texts begin with a visible ASCII character, which spares the costly normal form.
        let mayBeBlank = first <= UInt8(ascii: " ") || !Unicode.ASCII.isASCII(first) || first == UInt8(ascii: "\\")
        return mayBeBlank && string(text).inNormalForm.isEmpty
    }

    private mutating func addWrongType(_ field: PaymentField, _ type: String) {
        let reason = "\(mustBe(field)), not \(type)"
        guard field.isDispensable else { return addFault(field, reason) }
        unusable.append(UnusableValue(field.name, reason, .dropped))
    }

    private func mustBe(_ field: PaymentField) -> String {
        if field == .fields { return "must be an object" }
        if field.takesIntegers { return "must be a string or an integer" }
        return field == .amount ? "must be a number or a string" : "must be a string"
    }

    private func field(of key: JSONText) -> PaymentField? {
        guard key.hasEscapes else { return PaymentField(name: UnsafeRawBufferPointer(slice(key))) }
        return JSONUnescape.bytes(of: slice(key)).withUnsafeBytes { PaymentField(name: $0) }
    }

    private mutating func addFault(_ field: PaymentField, _ reason: String) {
        wrong |= 1 << UInt32(field.rawValue)
        faults.append(InvalidField(field: field.name, reason: reason))
    }

    private mutating func addStrayFault(_ name: String, _ reason: String) {
        guard strayFaults.count < TransactionParser.maxReportedFaults else { return }
        var shown = name
        if name.utf8.count > Self.longNameBytes {
            shown = String(name.unicodeScalars.prefix(Self.excerptCharacters).map(Character.init)) + "…"
        }
        let fault = InvalidField(field: shown, reason: reason)
        if !strayFaults.contains(fault) { strayFaults.append(fault) }
    }

    // MARK: Making the transaction

    mutating func transaction(now: Int64, otherwise: Int64, _ intake: () -> Intake)
        throws(TransactionParserError) -> SubmittedTransaction
    {
        let currency = readCurrency()
        var amount: Amount?
        if let currency { amount = readAmount(in: currency) }
        let occurredAt = readOccurredAt(arrivingAt: now)
        let id = readTransactionID()
        var sent = Transaction(amount: amount ?? .noMoney, occurredAtMicroseconds: occurredAt ?? otherwise)
        for field in PaymentField.texts where isPresent(field) { sent[field] = present(field) }
        sent.country = readCountry(intake)
        if let ip = sent.ip, !ip.isIPAddress {
            let text = ip.inNormalForm
            sent.ip = text.bareIPAddress ?? (intake().placeholders.contains(text, in: .ip) ? nil : ip)
        }
        if let channel = sent.channel, PaymentChannel(name: channel) == nil,
            intake().placeholders.contains(channel, in: .fields)
        {
            sent.channel = nil
        }
        if course == .declined, sent.outcome == nil { sent.outcome = PaymentOutcome.declined.name }
        var unusableFields = own.unusable
        sent.fields = OwnFields(repairing: own.found, preferring: { intake().reads(field: $0) }, &unusableFields)
        let isInNormalForm = sent.isInNormalForm
        var transaction = isInNormalForm ? sent : sent.inNormalForm
        checkPresence(in: transaction)
        var invalid = transaction.validate()
        if !invalid.isEmpty, !isImport {
            unusable += transaction.repairTexts()
            invalid = transaction.validate()
        }
        invalid += transaction.faults(arrivingAt: now)
        if isImport {
            faults += unusable.map(\.fault)
            strayFaults.insert(contentsOf: unusableFields.map(\.fault), at: 0)
        }
        if faults.isEmpty, strayFaults.isEmpty, invalid.isEmpty {
            var submitted = SubmittedTransaction(
                transaction: transaction, id: id, isOccurrenceGiven: occurredAt != nil,
                sent: isInNormalForm || !sent.validate().isEmpty ? nil : sent)
            if transaction.outcome == nil { submitted.importedCourse = course }
            submitted.warnings = (unusable + unusableFields).map(\.warning)
            return submitted
        }
        if currency == nil, isPresent(.amount) { checkAmountForm() }
        let named = Set(faults.map(\.field))
        throw .fields(inSchemaOrder(faults + invalid.filter { !named.contains($0.field) }) + strayFaults)
    }

    private mutating func checkPresence(in transaction: Transaction) {
        // An unknown kind counts as a login here. The error then names the kind, and not the fields that a payment
        // would need.
        let kind = transaction.kind.map { EventKind(name: $0) ?? .login } ?? .payment
        let hasMoney = isPresent(.amount) || isPresent(.currency)
        for field in [PaymentField.amount, .currency, .merchant] where !isWrong(field) && !isPresent(field) {
            guard field.isRequired(for: kind) || (hasMoney && field.limit == nil) else { continue }
            if isEmpty(field) {
                addFault(field, "must not be empty")
            } else {
                addFault(field, isSeen(field) ? "is required and must not be null" : "is required")
            }
        }
    }

    private func isPresent(_ field: PaymentField) -> Bool { texts[field.rawValue].isPresent }
    private func isEmpty(_ field: PaymentField) -> Bool { empty >> field.rawValue & 1 == 1 }
    private func isSeen(_ field: PaymentField) -> Bool { seen >> field.rawValue & 1 == 1 }

    private mutating func readCountry(_ intake: () -> Intake) -> CountryTag? {
        guard let text = present(.country) else { return nil }
        if let country = Country.meant(by: Array(text.inNormalForm.utf8)) { return country }
        if intake().placeholders.contains(text.inNormalForm, in: .country) { return nil }
        let reason = "must be a country of ISO 3166, such as \"US\", \"USA\", 840 or \"United States\""
        unusable.append(UnusableValue(PaymentField.country.name, reason, .dropped))
        return nil
    }

    /// The text of a field that is present.
    private mutating func present(_ field: PaymentField) -> String? {
        let text = texts[field.rawValue]
        guard text.isPresent else { return nil }
        if let valid = cursor.validContent(of: text) { return valid }
        // The other fields have checks of their own.
        guard field.limit != nil else { return string(text) }
        unusable.append(UnusableValue(field.name, UnusableValue.notUnicode, .changed))
        return withContent(text) { field.storedForm(ofUnusable: Array($0)) }
    }

    private mutating func readCurrency() -> Currency? {
        let text = texts[PaymentField.currency.rawValue]
        guard text.isPresent else { return nil }
        if let currency = withContent(text, { Currency(utf8: $0) }) { return currency }
        do throws(UnknownCode) {
            return Currency(tag: try CurrencyTag.named(string(text).inNormalForm))
        } catch {
            addFault(.currency, "must be a currency code of ISO 4217, such as \"EUR\"\(error.hint)")
            return nil
        }
    }

    private mutating func readAmount(in currency: Currency) -> Amount? {
        let text = texts[PaymentField.amount.rawValue]
        guard text.isPresent else { return nil }
        do throws(InvalidField) {
            return try withContent(text) { content throws(InvalidField) in
                try Amount.parse(decimal: content, currency: currency)
            }
        } catch {
            addFault(.amount, error.reason)
            return nil
        }
    }

    private mutating func readOccurredAt(arrivingAt now: Int64) -> Int64? {
        let text = texts[PaymentField.occurredAt.rawValue]
        guard text.isPresent else { return nil }
        if let time = withContent(text, { RFC3339.microseconds(from: $0) }) {
            guard let tooLate = UnusableValue(occurredAt: time, arrivingAt: now) else { return time }
            unusable.append(tooLate)
            return nil
        }
        addFault(.occurredAt, "must be a time of RFC 3339 with an offset, such as \"2026-11-22T13:45:00.25Z\"")
        return nil
    }

    private mutating func readTransactionID() -> TransactionID? {
        let text = texts[PaymentField.transactionID.rawValue]
        guard text.isPresent else { return nil }
        if let id = withContent(text, { TransactionID(utf8: $0) }) { return id }
        addFault(.transactionID, "must be \"txn_\" and a ULID of 26 characters")
        return nil
    }

    // MARK: Listing the faults

    /// Checks only the form of the amount, because the currency is unknown.
    private mutating func checkAmountForm() {
        let reason = withContent(texts[PaymentField.amount.rawValue]) { (content) -> String? in
            if content.first == UInt8(ascii: "-") { return "must not be negative" }
            return Amount.isNumber(content) ? nil : "must be a plain decimal number"
        }
        if let reason { addFault(.amount, reason) }
    }

    private func isWrong(_ field: PaymentField) -> Bool { wrong >> UInt32(field.rawValue) & 1 == 1 }

    private func inSchemaOrder(_ faults: [InvalidField]) -> [InvalidField] {
        PaymentField.allCases.flatMap { field in faults.filter { $0.field == field.name } }
    }

    // MARK: Text

    private func slice(_ text: JSONText) -> UnsafeBufferPointer<UInt8> {
        UnsafeBufferPointer(rebasing: bytes[text.start..<text.end])
    }

    private func withContent<Value, Failure: Error>(
        _ text: JSONText, _ body: (UnsafeRawBufferPointer) throws(Failure) -> Value
    ) throws(Failure) -> Value {
        guard text.hasEscapes else { return try body(UnsafeRawBufferPointer(slice(text))) }
        return try JSONUnescape.bytes(of: slice(text)).withUnsafeBufferPointer { content throws(Failure) in
            try body(UnsafeRawBufferPointer(content))
        }
    }

    private func string(_ text: JSONText) -> String { cursor.content(of: text) }
}

/// Why a document is not a valid transaction.
public enum TransactionParserError: Error, Sendable, Equatable, CustomStringConvertible {
    /// The document has more than `limit` bytes.
    case tooLarge(limit: Int)
    /// Not JSON, or not an object. The offset counts bytes from the start of the document.
    case syntax(offset: Int, reason: String)
    /// Valid JSON with these faults: at most one for each field, in schema order, then unknown and repeated fields in
    /// document order.
    case fields([InvalidField])

    public var description: String {
        switch self {
        case .tooLarge(let limit): "the document is larger than \(limit) bytes"
        case .syntax(let offset, let reason): "not JSON at byte \(offset): \(reason)"
        case .fields(let fields): fields.map(\.description).joined(separator: "; ")
        }
    }
}
