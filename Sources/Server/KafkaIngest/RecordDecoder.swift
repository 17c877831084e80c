import Basics
public import Coordinator
public import Kafka
public import Ledger
public import Security

/// A payment from a record.
public struct DecodedRecord: Sendable, Equatable {
    public var record: ProposedRecord
    /// The sender chose the id, so it does not show when it was first used.
    public var mayBeKnown: Bool
    /// The payment's customer belongs to another shard.
    var isForeign = false

    package init(record: ProposedRecord, mayBeKnown: Bool) {
        self.record = record
        self.mayBeKnown = mayBeKnown
    }
}

/// Decodes envelopes, and plain JSON from other producers.
public struct RecordDecoder: Sendable {
    private let sealer: Sealer
    private let blindIndex: BlindIndex
    /// The cluster's time, since 1970 UTC.
    package var clock: @Sendable () -> Int64 = wallClockMicroseconds
    private let intake: @Sendable () -> Intake
    var watch: IntakeWatch?
    var shard: ClusterShard?
    private let interpreter: RecordInterpreter

    public init(
        sealer: Sealer, blindIndex: BlindIndex, sources: [TopicSource] = [],

        intake: @escaping @Sendable () -> Intake = { .standard }, watch: IntakeWatch? = nil
    ) {
        self.intake = intake
        self.watch = watch
        interpreter = RecordInterpreter(sources, parser: TransactionParser(intake: intake))
        self.sealer = sealer
        self.blindIndex = blindIndex
    }

    /// Reads one record. Any thread may call it.
    public func read(_ received: KafkaReceivedRecord, of partition: KafkaPartition, clusterID: String) -> RecordReading
    {
        do {
            if let value = received.value, received.isEnvelope { return .payment(try open(value, received)) }
            switch try interpreter.event(of: received, in: partition.topic, now: clock()) {
            case .payment(let submitted): return .payment(try seal(submitted, received, partition, clusterID))
            case .outcome(let report, let payment, let time): return .outcome(report, of: payment, at: time)
            case .label(var label, let payment):
                label.number = labelNumber(received, partition, clusterID)
                return .label(label, of: payment)
            case .skipped(let reason): return .skipped(reason)
            }
        } catch {
            return .fault(error)
        }
    }

    /// Keeps the record as it came, so that it can be replayed.
    public func deadLetter(
        _ received: KafkaReceivedRecord, of partition: KafkaPartition, _ fault: RecordFault
    ) -> DeadLetter {
        let content = DeadLetterContent(
            key: received.key, headers: received.headers.map { .init(name: $0.name, value: $0.value) },
            value: received.value, notes: notes(about: received, in: partition.topic))
        return DeadLetter(
            offset: received.offset, reason: fault.code.rawValue, detail: fault.detail,
            content: content.seal(at: received.offset, of: StreamPartition(partition), sealer))
    }

    /// For an outcome or a label without a payment. Its row may be that of an erased customer, whom nothing else would
    /// show, so the letter keeps only what the settings read.
    func deadLetter(
        withExcerptOf received: KafkaReceivedRecord, of partition: KafkaPartition, _ fault: RecordFault
    ) -> DeadLetter {
        deadLetter(interpreter.excerpt(of: received, in: partition.topic) ?? received, of: partition, fault)
    }

    func isErased(
        _ letter: DeadLetter, of partition: KafkaPartition, writtenAt time: Int64, by deleted: DeletedPayments
    ) -> Bool {
        deleted.contains(letter, in: StreamPartition(partition), writtenAt: time, sealer, blindIndex)
    }

    private func notes(about received: KafkaReceivedRecord, in topic: String) -> DeadLetterNotes {
        let match = interpreter.match(received, in: topic)
        return DeadLetterNotes(
            timestampMilliseconds: received.timestampMilliseconds, isMapped: interpreter.isMapped(topic),
            customer: match?.customer, paymentNames: match?.paymentNames ?? [])
    }

    /// For a record that must be a payment.
    package func decode(
        _ received: KafkaReceivedRecord, of partition: KafkaPartition, clusterID: String
    ) throws(RecordFault) -> DecodedRecord {
        switch read(received, of: partition, clusterID: clusterID) {
        case .payment(let payment): return payment
        case .fault(let fault): throw fault
        case .outcome, .label, .skipped: throw RecordFault(.invalidFields, "the record is no payment")
        }
    }

    /// Reads a dead letter's record. A payment gets the id that `read` gives it, and has not passed the `Intake`.
    package func reread(
        _ received: KafkaReceivedRecord, of partition: KafkaPartition, clusterID: String
    ) throws(RecordFault) -> RecordEvent {
        if let value = received.value, received.isEnvelope {
            let id = try open(value, received).record.id
            guard let transaction = try? TransactionBody.open(value, of: id, sealer) else {
                throw RecordFault(.malformedEnvelope, "the encrypted value is not a payment")
            }
            let hasTime = try text(Envelope.Header.given, received.headers).contains(Envelope.givenOccurrence)
            return .payment(SubmittedTransaction(transaction: transaction, id: id, isOccurrenceGiven: hasTime))
        }
        switch try interpreter.event(of: received, in: partition.topic, now: clock()) {
        case .payment(var submitted):
            submitted.id = submitted.id ?? derivedID(received, partition, clusterID)
            submitted.mayBeUpdate = interpreter.isMapped(partition.topic)
            return .payment(submitted)
        case .label(var label, let payment):
            label.number = labelNumber(received, partition, clusterID)
            return .label(label, of: payment)
        case let other: return other
        }
    }

    // MARK: Envelopes

    private func open(_ value: [UInt8], _ received: KafkaReceivedRecord) throws(RecordFault) -> DecodedRecord {
        let headers = received.headers
        let version = try text(Envelope.Header.envelope, headers)
        guard version == Envelope.version else {
            throw RecordFault(.unknownSchema, "the envelope has version \"\(version)\", not \(Envelope.version)")
        }
        let schema = try text(Envelope.Header.schema, headers)
        guard schema == Envelope.schema else {
            throw RecordFault(.unknownSchema, "the schema \"\(schema)\" is not \"\(Envelope.schema)\"")
        }
        guard let id = TransactionID(try text(Envelope.Header.id, headers)) else {
            throw RecordFault(.malformedEnvelope, "the header \(Envelope.Header.id) is no transaction id")
        }
        let key = try text(Envelope.Header.key, headers)
        guard let keyID = KeyID(key), sealer.ring.keys.contains(where: { $0.keyID == keyID }) else {
            throw RecordFault(.unknownKey, "sealed with the key \"\(key)\", not with \(sealer.ring)")
        }
        let given = try text(Envelope.Header.given, headers).split(separator: ",")
        let plain = try opened(value, for: id)
        let transaction: Transaction
        do throws(MalformedBytes) {
            transaction = try plain.withUnsafeBufferPointer { bytes throws(MalformedBytes) in
                try TransactionBody.decode(UnsafeRawBufferPointer(bytes))
            }
        } catch {
            throw RecordFault(.malformedEnvelope, "the encrypted value is not a payment: \(error.reason)")
        }
        let isOccurrenceGiven = given.contains { $0 == Envelope.givenOccurrence }
        // The node that made the envelope has counted the payment.
        var submitted = SubmittedTransaction(transaction: transaction, isOccurrenceGiven: isOccurrenceGiven)
        intake().prepare(&submitted)
        let record =
            submitted.beforeIntake == nil
            ? ProposedRecord(
                transaction, id: id, body: plain, sealed: value, isOccurrenceGiven: isOccurrenceGiven, blindIndex)
            : submitted.sealed(as: id, sealer, blindIndex)
        return DecodedRecord(record: record, mayBeKnown: given.contains { $0 == Envelope.givenID })
    }

    private func opened(_ value: [UInt8], for id: TransactionID) throws(RecordFault) -> [UInt8] {
        var plain: [UInt8] = []
        do throws(SecurityError) {
            try value.withUnsafeBufferPointer { sealed throws(SecurityError) in
                try id.withBigEndianBytes { id throws(SecurityError) in
                    try sealer.open(UnsafeRawBufferPointer(sealed), associatedData: id, into: &plain)
                }
            }
        } catch {
            switch error {
            case .tampered: throw RecordFault(.tampered, "the value or the id was changed after it was sealed")
            case .wrongKey: throw RecordFault(.unknownKey, "\(error)")
            default: throw RecordFault(.malformedEnvelope, "\(error)")
            }
        }
        return plain
    }

    private func text(_ name: String, _ headers: [KafkaHeader]) throws(RecordFault) -> String {
        guard let value = headers.last(where: { $0.name == name })?.value else {
            throw RecordFault(.malformedEnvelope, "the header \(name) is missing")
        }
        guard value.count <= 128, value.allSatisfy({ (0x20..<0x7F).contains($0) }) else {
            throw RecordFault(.malformedEnvelope, "the header \(name) is no short plain text")
        }
        return String(decoding: value, as: UTF8.self)
    }

    // MARK: Plain JSON

    private func seal(
        _ submitted: SubmittedTransaction, _ received: KafkaReceivedRecord, _ partition: KafkaPartition,
        _ clusterID: String
    ) throws(RecordFault) -> DecodedRecord {
        var submitted = submitted
        let removed = intake().prepare(&submitted)
        let id = submitted.id ?? derivedID(received, partition, clusterID)
        watch?.count(submitted, removed: removed, isLive: true)
        var decoded = DecodedRecord(
            record: submitted.sealed(as: id, sealer, blindIndex), mayBeKnown: submitted.id != nil)
        if let shard { decoded.isForeign = shard.owner(ofCustomer: submitted.transaction.userID) != shard.number }
        return decoded
    }

    /// The record's own time, so that every reading gives the same payment. Nil: it has none that can be right.
    ///
    /// Some producers count seconds, microseconds or nanoseconds where Kafka counts milliseconds. That shows, because the
    /// record would be from 1970 or from a year far ahead.
    package static func time(of record: KafkaReceivedRecord, readAt now: Int64) -> Int64? {
        guard let time = record.timestampMilliseconds else { return nil }
        let recent = Transaction.recentTimes(at: now)
        for (factor, divisor) in microsecondsInUnits {
            let (product, isTooLarge) = time.multipliedReportingOverflow(by: factor)
            if !isTooLarge, recent.contains(product / divisor) { return product / divisor }
        }
        return nil
    }

    /// In a millisecond, a second, a microsecond and a nanosecond.
    private static let microsecondsInUnits: [(factor: Int64, divisor: Int64)] = [
        (1_000, 1), (1_000_000, 1), (1, 1), (1, 1_000),
    ]

    /// With the time, because a recreated topic has other records at the same places.
    private func labelNumber(_ received: KafkaReceivedRecord, _ partition: KafkaPartition, _ clusterID: String)
        -> UInt64
    {
        let id = derivedID(received, partition, clusterID).rawValue
        return UInt64(truncatingIfNeeded: id ^ id >> 64)
    }

    /// Made from the record's time and place, so every reading gives the same id.
    private func derivedID(
        _ received: KafkaReceivedRecord, _ partition: KafkaPartition, _ clusterID: String
    ) -> TransactionID {
        let place = "\(clusterID)\u{0}\(partition.topic)\u{0}\(partition.number)\u{0}\(received.offset)"
        let digest = blindIndex.index128(place, in: .content)
        let milliseconds = UInt128(UInt64(max(0, received.timestampMilliseconds ?? 0)) & 0xFFFF_FFFF_FFFF)
        return TransactionID(rawValue: milliseconds << 80 | digest & ((1 << 80) - 1))
    }
}

/// Why a record is not a payment.
public struct RecordFault: Error, Sendable, Equatable, CustomStringConvertible {
    /// For programs. The spelling never changes.
    public enum Code: String, Sendable, CaseIterable {
        /// A record without a value.
        case noValue = "no_value"
        case tooLarge = "too_large"
        /// Neither an envelope nor JSON.
        case notJSON = "not_json"
        /// Valid JSON with invalid fields.
        case invalidFields = "invalid_fields"
        /// The envelope's version or schema is unknown, or the id of an Avro schema.
        case unknownSchema = "unknown_schema"
        /// A header is missing or invalid, or the encrypted value is not a payment.
        case malformedEnvelope = "malformed_envelope"
        case unknownKey = "unknown_key"
        /// The value or the id was changed after sealing.
        case tampered
        /// Protobuf or another binary format, or Avro that no schema reads.
        case binaryFormat = "binary_format"
        /// An outcome or a label whose payment has not come.
        case unknownTransaction = "unknown_transaction"
        /// An outcome that contradicts the stored one.
        case outcomeDiffers = "outcome_differs"
    }

    public let code: Code
    /// For people. Never contains content of the payment.
    public let detail: String

    public init(_ code: Code, _ detail: String) {
        self.code = code
        self.detail = detail
    }

    public var description: String { "\(code.rawValue): \(detail)" }
}

/// The form of a payment in a topic: encrypted, keyed by its user, with headers that describe it.
/// docs/internals/storage.md specifies the format.
///
/// The value is the `TransactionBody` that the ledger stores, sealed for the id in the header. A reader decrypts it
/// only to check it, and passes on the same bytes. Placeholders travel along for the fingerprint, and the reader removes them.
public enum Envelope {
    public enum Header {
        /// The envelope's version. Records without this header are plain JSON.
        public static let envelope = "redoubt-envelope"
        /// The id of the key that sealed the value, eight hexadecimal digits.
        public static let key = "redoubt-key"
        /// The schema of the encrypted value.
        public static let schema = "redoubt-schema"
        /// The transaction's id.
        public static let id = "redoubt-id"
        /// The fields that the sender set and the node did not fill in: `id`, `occurred_at`, separated by a comma.
        public static let given = "redoubt-given"
    }

    public static let version = "1"
    public static let schema = "transaction/1"
    static let givenID = "id"
    static let givenOccurrence = "occurred_at"

    public static func record(
        of submitted: SubmittedTransaction, id: TransactionID, topic: String, sealer: Sealer, blindIndex: BlindIndex
    ) -> KafkaRecord {
        let transaction = submitted.original
        let sealed = TransactionBody.seal(TransactionBody.encode(transaction, blindIndex), of: id, sealer)
        var given: [String] = []
        if submitted.id != nil { given.append(givenID) }
        if submitted.isOccurrenceGiven { given.append(givenOccurrence) }
        return KafkaRecord(
            topic: topic, key: key(ofUser: submitted.transaction.customer(of: id), blindIndex), value: sealed,
            headers: [
                KafkaHeader(Header.envelope, version), KafkaHeader(Header.key, KeyID(ofSealed: sealed)!.description),
                KafkaHeader(Header.schema, schema), KafkaHeader(Header.id, id.description),
                KafkaHeader(Header.given, given.joined(separator: ",")),
            ])
    }

    /// All payments of a user go to one partition. The key hides the user: 16 hexadecimal digits of a keyed hash.
    public static func key(ofUser userID: String, _ blindIndex: BlindIndex) -> [UInt8] {
        let digits = String(blindIndex.index(userID, in: .user), radix: 16)
        return Array(repeatElement(UInt8(ascii: "0"), count: 16 - digits.utf8.count)) + Array(digits.utf8)
    }
}

extension KafkaReceivedRecord {
    package var isEnvelope: Bool { headers.contains { $0.name == Envelope.Header.envelope } }
}

extension KafkaHeader {
    init(_ name: String, _ text: String) { self.init(name: name, value: Array(text.utf8)) }
}
