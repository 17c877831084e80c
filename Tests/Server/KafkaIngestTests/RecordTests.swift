import Basics
import Coordinator
import Kafka
import KafkaIngest
import Ledger
import Security
import Testing

@Suite struct `Records of a topic` {
    private struct Decoded {
        var records: [ProposedRecord] = []
        var deadLetters: [DeadLetter] = []
        var mayBeKnown = false
    }

    private static let partition = KafkaPartition(topic: "payments", number: 3)
    private let decoder = RecordDecoder(sealer: sealer, blindIndex: blindIndex)

    private func decode(
        _ records: [KafkaReceivedRecord], clusterID: String = "c", with other: RecordDecoder? = nil
    ) -> Decoded {
        let decoder = other ?? decoder
        var decoded = Decoded()
        for record in records {
            switch decoder.read(record, of: Self.partition, clusterID: clusterID) {
            case .payment(let payment):
                decoded.records.append(payment.record)
                decoded.mayBeKnown = decoded.mayBeKnown || payment.mayBeKnown
            case .fault(let fault): decoded.deadLetters.append(decoder.deadLetter(record, of: Self.partition, fault))
            case let other: Issue.record("unexpected: \(other)")
            }
        }
        return decoded
    }

    private func fault(_ record: KafkaReceivedRecord) -> RecordFault? {
        decode([record]).deadLetters.first.flatMap { letter in
            RecordFault.Code(rawValue: letter.reason).map { RecordFault($0, letter.detail) }
        }
    }

    @Test func `an envelope comes out as it went in`() throws {
        let sent = envelope(7, topic: "payments")
        let batch = decode([KafkaReceivedRecord(sent, offset: 4)])
        let record = try #require(batch.records.first)
        #expect(record.id == id(7) && batch.deadLetters.isEmpty)
        #expect(record.occurredAtMicroseconds == payment(7).transaction.occurredAtMicroseconds)
        #expect(record.userKey == blindIndex.index("user-7", in: .user))
        // The ledger keeps the same bytes.
        #expect(record.body == sent.value)
        var plain: [UInt8] = []
        try record.body.withUnsafeBytes { sealed in
            try record.id.withBigEndianBytes { try sealer.open(sealed, associatedData: $0, into: &plain) }
        }
        #expect(try plain.withUnsafeBytes { try TransactionBody.decode($0) } == payment(7).transaction)
    }

    @Test func `an integer in plain JSON is the same customer as its digits`() {
        let value = #"{"user_id":9007199254740993,"amount":1,"currency":"EUR","merchant":"m","location":"l"}"#
        let keys = decode([KafkaReceivedRecord(offset: 0, value: Array(value.utf8))]).records.map(\.userKey)
        #expect(keys == [blindIndex.index("9007199254740993", in: .user)])
    }

    /// Topics keep records longer than versions last. The key was made for this record alone.
    @Test func `an envelope of version 0.1.0 is read`() throws {
        func bytes(_ text: String) -> [UInt8] {
            let digits = text.compactMap(\.hexDigitValue)
            return stride(from: 0, to: digits.count, by: 2).map { UInt8(digits[$0] << 4 | digits[$0 + 1]) }
        }
        let key = SealingKey(bytes: bytes("e5a2d724727230fcd48c67c6b8bd6ae46fe4e64b0a706d30a0d2f59e480d988e"))
        let headers = [
            ("redoubt-envelope", "1"), ("redoubt-key", "7a284b30"), ("redoubt-schema", "transaction/1"),
            ("redoubt-id", "txn_01MA3PDQ74EPCGA7GEQW71GA24"), ("redoubt-given", "occurred_at"),
        ]
        let record = KafkaReceivedRecord(
            offset: 0, key: Array("c52098bc7683662c".utf8),
            value: bytes(
                """
                017a284b30c240ce56344ef6205b46cc3a2d8c6a8800000000000000028f0d9f7035ffdda02842c92742364ad4f73dbbcff25170430821
                665fef3a40735727e45d752661f051d6b1677a42303b2b36c7ceda4c9efc46c94632f13248da8d8d5b51ef256214e76a5752f3ed0299d7
                d242e7d3ed6ad79664cb20bd575cf66537d51ca083a613
                """), headers: headers.map { KafkaHeader(name: $0, value: Array($1.utf8)) })
        let sealer = Sealer(key: key)
        let batch = decode([record], with: RecordDecoder(sealer: sealer, blindIndex: BlindIndex(key: key)))
        let taken = try #require(batch.records.first)
        #expect("\(taken.id)" == "txn_01MA3PDQ74EPCGA7GEQW71GA24")
        var plain: [UInt8] = []
        try taken.body.withUnsafeBytes { sealed in
            try taken.id.withBigEndianBytes { try sealer.open(sealed, associatedData: $0, into: &plain) }
        }
        let payment = try plain.withUnsafeBytes { try TransactionBody.decode($0) }
        #expect([payment.userID, payment.merchant, payment.merchantID] == ["ada", "Corner Books", "books"])
        #expect(payment.occurredAtMicroseconds == 1_796_119_200_000_000)
    }

    @Test func `an envelope shows neither the payment nor its user`() {
        let sent = envelope(7, topic: "payments")
        let headers = sent.headers.flatMap { Array($0.name.utf8) + ($0.value ?? []) }
        let shown = headers + (sent.key ?? []) + (sent.value ?? [])
        for text in ["user-7", "shop", "Berlin"] {
            #expect(String(decoding: shown, as: UTF8.self).contains(text) == false)
        }
        #expect(sent.key?.count == 16)
        #expect(sent.key == envelope(7 + 97, topic: "payments").key)
        #expect(sent.key != envelope(8, topic: "payments").key)
        #expect(
            sent.headers.map(\.name) == [
                "redoubt-envelope", "redoubt-key", "redoubt-schema", "redoubt-id", "redoubt-given",
            ])
    }

    @Test func `a placeholder is absent, and still counts in the fingerprint`() throws {
        var transaction = payment(1).transaction
        transaction.userID = "0"
        var submitted = SubmittedTransaction(transaction: transaction)
        Intake.standard.prepare(&submitted)
        let sent = Envelope.record(of: submitted, id: id(1), topic: "payments", sealer: sealer, blindIndex: blindIndex)
        let text = #"{"user_id":0,"ip":"","fields":[],"amount":5,"currency":"EUR","merchant":"m"}"#
        let plain = KafkaRecord(topic: "payments", key: nil, value: Array(text.utf8), headers: [])
        let records = decode([KafkaReceivedRecord(sent, offset: 0), KafkaReceivedRecord(plain, offset: 1)]).records
        try #require(records.count == 2)
        #expect(records.map(\.userKey) == records.map { blindIndex.index($0.id.description, in: .user) })
        #expect(records[0].fingerprint == blindIndex.fingerprint(of: TransactionBody.encode(transaction, blindIndex)))
    }

    @Test func `a repetition is recognized by its content, no matter which side set the time`() throws {
        func fingerprint(_ submitted: SubmittedTransaction) throws -> UInt64 {
            let record = Envelope.record(
                of: submitted, id: id(1), topic: "payments", sealer: sealer, blindIndex: blindIndex)
            return try #require(decode([KafkaReceivedRecord(record, offset: 0)]).records.first).fingerprint
        }
        var later = payment(1, isOccurrenceGiven: false)
        let first = try fingerprint(later)
        var transaction = later.transaction
        transaction.occurredAtMicroseconds += 5
        later = SubmittedTransaction(transaction: transaction, isOccurrenceGiven: false)
        #expect(try fingerprint(later) == first)
        #expect(try fingerprint(payment(1)) != first)
        #expect(
            try fingerprint(payment(1))
                == blindIndex.fingerprint(of: TransactionBody.encode(payment(1).transaction, blindIndex)))
    }

    @Test func `an id that its sender chose is told from one that a node made`() {
        func mayBeKnown(_ submitted: SubmittedTransaction) -> Bool {
            let record = Envelope.record(
                of: submitted, id: id(1), topic: "payments", sealer: sealer, blindIndex: blindIndex)
            return decode([KafkaReceivedRecord(record, offset: 0)]).mayBeKnown
        }
        #expect(!mayBeKnown(payment(1)))
        #expect(mayBeKnown(payment(1, id: id(1))))
    }

    @Test func `plain JSON is taken too, with the id that it names or one of its place`() throws {
        let time: Int64 = 1_700_000_005_000
        let named = decode([KafkaReceivedRecord(offset: 9, timestampMilliseconds: time, value: json(2, id: id(2)))])
        #expect(named.records.first?.id == id(2) && named.mayBeKnown)
        let record = KafkaReceivedRecord(offset: 9, timestampMilliseconds: time, value: json(2))
        let first = decode([record])
        let again = decode([record])
        #expect(first.deadLetters.isEmpty && !first.mayBeKnown)
        #expect(first.records.first?.id == again.records.first?.id)
        #expect(first.records.first?.fingerprint == again.records.first?.fingerprint)
        #expect(first.records.first?.id.milliseconds == time)
        // Of the record, not of its reading.
        #expect(first.records.first?.occurredAtMicroseconds == 1_000 * time)
        let elsewhere = KafkaReceivedRecord(offset: 10, timestampMilliseconds: time, value: json(2))
        #expect(decode([elsewhere]).records.first?.id != first.records.first?.id)
        #expect(decode([record], clusterID: "d").records.first?.id != first.records.first?.id)
    }

    /// Times of 2023 in the units that producers confuse.
    @Test(arguments: [1_700_000_000_000, 1_700_000_000, 1_700_000_000_000_000, 1_700_000_000_000_000_000] as [Int64])
    func `a record's time is read in the unit that it has`(time: Int64) {
        let batch = decode([KafkaReceivedRecord(offset: 0, timestampMilliseconds: time, value: json(1))])
        #expect(batch.records.first?.occurredAtMicroseconds == 1_700_000_000_000_000)
    }

    @Test(arguments: [nil, 0, 5_000, -1, 4_000_000_000_000, .max] as [Int64?])
    func `a record whose time can't be right happened when it is read`(time: Int64?) throws {
        let before = wallClockMicroseconds()
        let batch = decode([KafkaReceivedRecord(offset: 0, timestampMilliseconds: time, value: json(1))])
        let record = try #require(batch.records.first)
        #expect((before...wallClockMicroseconds()).contains(record.occurredAtMicroseconds))
    }

    private static func changed(_ name: String, to value: [UInt8]?) -> KafkaReceivedRecord {
        var record = envelope(1, topic: "payments")
        if let index = record.headers.firstIndex(where: { $0.name == name }) {
            if let value { record.headers[index].value = value } else { record.headers.remove(at: index) }
        }
        return KafkaReceivedRecord(record, offset: 0)
    }

    @Test(arguments: [
        ("redoubt-envelope", "2", RecordFault.Code.unknownSchema), ("redoubt-schema", "payment/9", .unknownSchema),
        ("redoubt-key", "01234567", .unknownKey), ("redoubt-id", "txn_1", .malformedEnvelope),
        ("redoubt-id", "\(id(2))", .tampered), ("redoubt-id", "\u{1}", .malformedEnvelope),
    ]) func `a header that is wrong makes a dead letter`(name: String, value: String, code: RecordFault.Code) {
        let fault = fault(Self.changed(name, to: Array(value.utf8)))
        #expect(fault?.code == code)
        #expect(fault?.detail.isEmpty == false)
    }

    @Test(arguments: ["redoubt-key", "redoubt-schema", "redoubt-id", "redoubt-given"])
    func `a header that is missing makes a dead letter that names it`(name: String) {
        let fault = fault(Self.changed(name, to: nil))
        #expect(fault?.code == .malformedEnvelope)
        #expect(fault?.detail.contains(name) == true)
    }

    @Test func `what is no payment makes a dead letter that says why`() {
        #expect(fault(KafkaReceivedRecord(offset: 0))?.code == .noValue)
        #expect(fault(KafkaReceivedRecord(offset: 0, value: []))?.code == .notJSON)
        #expect(fault(KafkaReceivedRecord(offset: 0, value: Array("{\"user_id\":".utf8)))?.code == .notJSON)
        let incomplete = fault(KafkaReceivedRecord(offset: 0, value: Array("{\"user_id\": \"u\"}".utf8)))
        #expect(incomplete?.code == .invalidFields && incomplete?.detail.contains("amount is required") == true)
        let large = fault(KafkaReceivedRecord(offset: 0, value: [UInt8](repeating: 32, count: 1_100_000)))
        #expect(large?.code == .tooLarge)
        var short = envelope(1, topic: "payments")
        short.value = [1, 2, 3]
        #expect(fault(KafkaReceivedRecord(short, offset: 0))?.code == .malformedEnvelope)
        var changed = envelope(1, topic: "payments")
        changed.value![60] ^= 1
        #expect(fault(KafkaReceivedRecord(changed, offset: 0))?.code == .tampered)
        let other = Envelope.record(
            of: payment(1), id: id(1), topic: "payments",
            sealer: Sealer(key: SealingKey(bytes: [UInt8](repeating: 9, count: 32))), blindIndex: blindIndex)
        #expect(fault(KafkaReceivedRecord(other, offset: 0))?.code == .unknownKey)
    }

    @Test func `a dead letter keeps the record, sealed for its place`() throws {
        let record = KafkaReceivedRecord(
            offset: 8, timestampMilliseconds: 12, key: [1], value: Array("no payment".utf8),
            headers: [KafkaHeader(name: "a", value: [2, 3]), KafkaHeader(name: "b", value: nil)])
        let letter = try #require(decode([record]).deadLetters.first)
        #expect(letter.offset == 8)
        #expect(!String(decoding: letter.content, as: UTF8.self).contains("no payment"))
        let content = try DeadLetterContent(opening: letter.content, at: 8, of: StreamPartition(Self.partition), sealer)
        #expect(content.key == [1] && content.value == record.value && content.headers.map(\.name) == ["a", "b"])
        #expect(content.headers.map(\.value) == [[2, 3], nil])
        #expect(!content.isCut && content.valueByteCount == 10)
        #expect(throws: SecurityError.tampered) {
            try DeadLetterContent(opening: letter.content, at: 9, of: StreamPartition(Self.partition), sealer)
        }
    }
}
