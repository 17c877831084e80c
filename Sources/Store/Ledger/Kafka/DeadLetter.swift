public import Basics
public import Security

/// A record of a stream that could not be accepted, and why. It counts as consumed: the partition's offset has passed
/// it.
public struct DeadLetter: Sendable, Equatable {
    /// The record's offset in its partition.
    public let offset: Int64
    /// A code for programs: 1...`maximumReasonBytes` of a-z, 0-9 and `_`.
    public let reason: String
    /// An explanation for people, of at most `maximumDetailBytes` bytes. A stored letter has it in its content: see
    /// `protected`.
    public let detail: String
    /// It is set if the record was valid, but its id belongs to another payment. `content` is then its
    /// `TransactionBody`, sealed as in `LedgerRecord`. Otherwise `content` is a `DeadLetterContent`.
    public let transactionID: TransactionID?
    /// The content is always sealed.
    public var content: [UInt8]

    public static let maximumReasonBytes = 64
    public static let maximumDetailBytes = 512
    /// The largest content, after sealing.
    public static let maximumContentBytes = DeadLetterContent.byteLimit + Sealer.overhead

    /// The reason for a record with the id of another one that has other content.
    public static let idReused = "id_reused"
    /// The reason for an outcome or a label of a payment that is not stored.
    static let unknownTransaction = "unknown_transaction"

    public init(
        offset: Int64, reason: String, detail: String, transactionID: TransactionID? = nil, content: [UInt8]
    ) {
        precondition(offset >= 0 && Self.isValid(reason: reason), "no dead letter: \"\(reason)\" at \(offset)")
        precondition(content.count <= Self.maximumContentBytes, "a dead letter of \(content.count) bytes")
        self.offset = offset
        self.reason = reason
        self.detail = detail.bounded(toBytes: Self.maximumDetailBytes)
        self.transactionID = transactionID
        self.content = content
    }

    public static func isValid(reason: String) -> Bool {
        1...maximumReasonBytes ~= reason.utf8.count
            && reason.utf8.allSatisfy {
                UInt8(ascii: "a")...UInt8(ascii: "z") ~= $0 || UInt8(ascii: "0")...UInt8(ascii: "9") ~= $0
                    || $0 == UInt8(ascii: "_")
            }
    }
}

extension DeadLetter: ByteCodable {
    public static let minimumByteCount = 17

    public func encode(into writer: inout ByteWriter) {
        writer.write(offset)
        writer.writeString(reason)
        writer.writeString(detail)
        writer.writeOptional(transactionID)
        writer.writeBlock(content)
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        offset = try reader.read()
        reason = try reader.readString(where: Self.isValid(reason:))
        detail = try reader.readString { $0.bounded(toBytes: Self.maximumDetailBytes) == $0 }
        transactionID = try reader.readOptional()
        content = [UInt8](try reader.readBlock())
        guard offset >= 0, content.count <= Self.maximumContentBytes else {
            throw MalformedBytes(offset: reader.offset, reason: "no dead letter")
        }
    }
}

/// A record as it arrived, kept so that people can inspect it. It is sealed, because it may be a faulty payment.
///
///     0  version, 1
///     1  what follows: 1 a key, 2 a value, 8 notes, 16 a detail; 4: something was cut off
///     2  byte count of the value as it came, 4 bytes
///     6  key, if any: a 32-bit length and the bytes
///        headers: a 16-bit count; each a 16-bit length, its name, one byte whether it has a value, and that as the key
///        value, if any: as the key
///        `DeadLetterNotes`, if any
///        the letter's detail, if any
///
/// What is sealed has 64 KiB at most: first the value is cut off, then headers, then the key. The associated data are
/// `topic/partition/offset`.
public struct DeadLetterContent: Sendable, Equatable {
    public struct Header: Sendable, Equatable {
        public let name: String
        public let value: [UInt8]?

        public init(name: String, value: [UInt8]?) {
            self.name = name
            self.value = value
        }
    }

    public let key: [UInt8]?
    public let headers: [Header]
    public let value: [UInt8]?
    /// The size of the value before anything was cut off.
    public private(set) var valueByteCount: Int
    public private(set) var isCut: Bool
    public let notes: DeadLetterNotes?
    let detail: String?

    public static let byteLimit = 65_536
    private static let version: UInt8 = 1
    /// The bytes beside the key, headers, value and notes: version, flags, and four counts and lengths.
    private static let frontByteCount = 16
    private static let headerCountLimit = 64
    /// The bytes of a header beside its name and value: their two lengths, and whether it has a value.
    private static let headerOverheadBytes = 7
    /// The writer reserves so many bytes beside those of the value.
    private static let reservedBytes = 64

    private enum Flag {
        static let hasKey: UInt8 = 1
        static let hasValue: UInt8 = 2
        static let isCut: UInt8 = 4
        static let hasNotes: UInt8 = 8
        static let hasDetail: UInt8 = 16
    }

    /// Keeps a record as the stream gave it, and cuts off what exceeds `byteLimit`.
    public init(key: [UInt8]?, headers: [Header] = [], value: [UInt8]?, notes: DeadLetterNotes? = nil) {
        self.init(key: key, headers: headers, value: value, notes: notes, detail: nil)
    }

    private init(key: [UInt8]?, headers: [Header], value: [UInt8]?, notes: DeadLetterNotes?, detail: String?) {
        self.notes = notes
        self.detail = detail
        var left = Self.byteLimit - Self.frontByteCount - (notes?.encoded.count ?? 0) - (detail?.encoded.count ?? 0)
        func truncate(_ bytes: [UInt8]?, _ isCut: inout Bool) -> [UInt8]? {
            guard let bytes else { return nil }
            let kept = Array(bytes.prefix(max(0, left)))
            if kept.count < bytes.count { isCut = true }
            left -= kept.count
            return kept
        }
        var isCut = false
        self.key = truncate(key, &isCut)
        var kept: [Header] = []
        for header in headers {
            let cost = header.name.utf8.count + Self.headerOverheadBytes + (header.value?.count ?? 0)
            guard kept.count < Self.headerCountLimit, header.name.utf8.count <= Int(UInt16.max), cost <= left else {
                isCut = true
                break
            }
            left -= cost
            kept.append(header)
        }
        self.headers = kept
        self.value = truncate(value, &isCut)
        valueByteCount = value?.count ?? 0
        self.isCut = isCut
    }

    /// The same record with a detail, and with `transform` applied to its key, its headers and its value.
    func replacing(detail: String, _ transform: ([UInt8]) -> [UInt8]) -> DeadLetterContent {
        var content = DeadLetterContent(
            key: key.map(transform), headers: headers.map { Header(name: $0.name, value: $0.value.map(transform)) },
            value: value.map(transform), notes: notes, detail: detail)
        content.valueByteCount = valueByteCount
        content.isCut = content.isCut || isCut
        return content
    }

    static var notKept: DeadLetterContent {
        var content = DeadLetterContent(key: nil, value: nil)
        content.isCut = true
        return content
    }

    /// Seals the content for its partition and offset, so that it opens for no other.
    public func seal(at offset: Int64, of partition: StreamPartition, _ sealer: Sealer) -> [UInt8] {
        sealer.seal(encoded, associatedData: Self.origin(offset, partition))
    }

    /// Every node gets the same bytes.
    func seal(
        at offset: Int64, of partition: StreamPartition, _ sealer: Sealer, derivedFrom source: [UInt8]
    ) throws -> [UInt8] {
        try sealer.seal(encoded, associatedData: Self.origin(offset, partition), derivedFrom: source)
    }

    /// Opens what `seal` gave. Throws `SecurityError`, or `MalformedBytes` for what was sealed and is no dead letter.
    public init(opening sealed: [UInt8], at offset: Int64, of partition: StreamPartition, _ sealer: Sealer) throws {
        let plain = try sealer.open(sealed, associatedData: Self.origin(offset, partition))
        self = try plain.withUnsafeBytes { try DeadLetterContent(decoding: $0) }
    }

    private var encoded: [UInt8] {
        var writer = ByteWriter(reservingCapacity: Self.reservedBytes + (value?.count ?? 0))
        writer.write(Self.version)
        var flags: UInt8 = 0
        if key != nil { flags |= Flag.hasKey }
        if value != nil { flags |= Flag.hasValue }
        if isCut { flags |= Flag.isCut }
        if notes != nil { flags |= Flag.hasNotes }
        if detail != nil { flags |= Flag.hasDetail }
        writer.write(flags)
        writer.write(UInt32(clamping: valueByteCount))
        if let key { writer.writeBlock(key) }
        writer.write(UInt16(headers.count))
        for header in headers {
            writer.writeString(header.name)
            writer.writeOptional(header.value)
        }
        if let value { writer.writeBlock(value) }
        notes?.encode(into: &writer)
        if let detail { writer.writeString(detail) }
        return writer.bytes
    }

    private init(decoding bytes: UnsafeRawBufferPointer) throws(MalformedBytes) {
        var reader = ByteReader(bytes)
        let version = try reader.read(UInt8.self)
        guard version == Self.version else { throw MalformedBytes(offset: 0, reason: "version \(version) is unknown") }
        let flags = try reader.read(UInt8.self)
        valueByteCount = Int(try reader.read(UInt32.self))
        isCut = flags & Flag.isCut != 0
        key = flags & Flag.hasKey == 0 ? nil : Array(try reader.readBlock())
        var headers: [Header] = []
        for _ in 0..<(try reader.read(UInt16.self)) {
            let name = try reader.readString()
            headers.append(Header(name: name, value: try reader.readOptional()))
        }
        self.headers = headers
        value = flags & Flag.hasValue == 0 ? nil : Array(try reader.readBlock())
        notes = flags & Flag.hasNotes == 0 ? nil : try DeadLetterNotes(from: &reader)
        detail = flags & Flag.hasDetail == 0 ? nil : try reader.readString()
        try reader.expectEnd()
    }

    static func origin(_ offset: Int64, _ partition: StreamPartition) -> [UInt8] {
        Array("\(partition.topic)/\(partition.number)/\(offset)".utf8)
    }
}

extension String {
    /// The longest beginning of the text that fits into so many bytes of UTF-8, in whole Unicode scalars. Zeros are
    /// left out, because PostgreSQL refuses them in a text.
    package func bounded(toBytes limit: Int) -> String {
        var kept = ""
        var bytes = 0
        for scalar in unicodeScalars where scalar != "\0" {
            bytes += UTF8.width(scalar)
            if bytes > limit { break }
            kept.unicodeScalars.append(scalar)
        }
        return kept
    }
}
