public import Basics
public import Detection
import Glibc
public import Security

/// One payment as a client describes it.
public struct Transaction: Sendable, Equatable {
    public var userID: String
    public var amount: Amount
    public var merchant: String
    public var location: String
    public var merchantID: String?
    public var deviceID: String?
    /// IPv4 or IPv6, as text.
    public var ip: String?
    /// A name of `PaymentChannel`.
    public var channel: String?
    /// Microseconds since 1970 UTC.
    public var occurredAtMicroseconds: Int64

    /// Takes anything; `validate()` finds what is wrong with it.
    public init(
        userID: String, amount: Amount, merchant: String, location: String, merchantID: String? = nil,
        deviceID: String? = nil, ip: String? = nil, channel: String? = nil, occurredAtMicroseconds: Int64
    ) {
        self.userID = userID
        self.amount = amount
        self.merchant = merchant
        self.location = location
        self.merchantID = merchantID
        self.deviceID = deviceID
        self.ip = ip
        self.channel = channel
        self.occurredAtMicroseconds = occurredAtMicroseconds
    }
}

extension Transaction {
    // In characters.
    public static let maximumUserIDLength = 128
    public static let maximumMerchantLength = 256
    public static let maximumLocationLength = 256
    public static let maximumMerchantIDLength = 128
    public static let maximumDeviceIDLength = 128

    /// Everything that is wrong, field by field in the API's order; empty if nothing is.
    public func validate() -> [InvalidField] {
        var found: [InvalidField] = []
        Self.check(userID, "user_id", Self.maximumUserIDLength, &found)
        Self.check(merchant, "merchant", Self.maximumMerchantLength, &found)
        Self.check(location, "location", Self.maximumLocationLength, &found)
        if !PaymentEvent.occurredAtRange.contains(occurredAtMicroseconds) {
            found.append(InvalidField(field: "occurred_at", reason: "must be from the years 1970 to 9999"))
        }
        if let merchantID { Self.check(merchantID, "merchant_id", Self.maximumMerchantIDLength, &found) }
        if let deviceID { Self.check(deviceID, "device_id", Self.maximumDeviceIDLength, &found) }
        if let ip, !Self.isAddress(ip) {
            found.append(InvalidField(field: "ip", reason: "must be an IPv4 or IPv6 address"))
        }
        if let channel, PaymentChannel(name: channel) == nil {
            let names = PaymentChannel.allCases.map(\.name).joined(separator: ", ")
            found.append(InvalidField(field: "channel", reason: "must be one of \(names)"))
        }
        return found
    }

    package static func check(_ text: String, _ field: String, _ limit: Int, _ found: inout [InvalidField]) {
        let utf8 = text.utf8
        if utf8.isEmpty {
            found.append(InvalidField(field: field, reason: "must not be empty"))
        } else if !text.hasAtMost(characters: limit) {
            let count = text.unicodeScalars.count
            found.append(InvalidField(field: field, reason: "must have at most \(limit) characters, has \(count)"))
        } else if utf8.contains(where: { $0 < 0x20 || $0 == 0x7F }) {
            found.append(InvalidField(field: field, reason: "must not contain control characters"))
        }
    }

    /// Whether the text is an IPv4 or IPv6 address.
    public static func isAddress(_ text: String) -> Bool {
        // The longest text of an address is 45 bytes; C would stop reading at a zero byte.
        guard text.utf8.count <= 45, !text.utf8.contains(0) else { return false }
        var address = in6_addr()
        return inet_pton(AF_INET, text, &address) == 1 || inet_pton(AF_INET6, text, &address) == 1
    }
}

/// What is wrong with one field of a transaction, in words for its sender.
public struct InvalidField: Error, Equatable, Sendable, CustomStringConvertible {
    /// The field's name in the API: "user_id".
    public let field: String
    /// Continues the field's name: "must not be empty".
    public let reason: String

    public init(field: String, reason: String) {
        self.field = field
        self.reason = reason
    }

    public var description: String { "\(field) \(reason)" }
}

/// A transaction's content in bytes: what is sealed. Numbers are little-endian, at fixed places, so that the rules can
/// read theirs without making strings:
///
///     0  version, 1
///     1  channel (`PaymentChannel`; 0 none)
///     2  minor unit exponent
///     3  which optional strings follow: 1 merchant id, 2 device id, 4 ip
///     4  currency, 4 bytes
///     8  country, 2 bytes (0 unknown)
///    10  amount in minor units, 8 bytes
///    18  time of occurrence, 8 bytes
///    26  user key, 34 merchant key, 42 device key (0 none), 8 bytes each
///    50  strings, each a 16-bit length and UTF-8: user id, merchant, location, then the optional ones
public enum TransactionBody {
    private static let version: UInt8 = 1
    private static let hasMerchantID: UInt8 = 1
    private static let hasDeviceID: UInt8 = 2
    private static let hasIP: UInt8 = 4

    /// The transaction must be valid (`validate()` is empty).
    ///
    /// The merchant key is that of the merchant id where there is one, else that of the merchant's name.
    public static func encode(_ transaction: Transaction, _ blindIndex: BlindIndex) -> [UInt8] {
        var writer = ByteWriter(reservingCapacity: 192)
        writer.write(version)
        writer.write(transaction.channel.flatMap { PaymentChannel(name: $0)?.rawValue } ?? 0)
        writer.write(transaction.amount.currency.exponent)
        writer.write(
            (transaction.merchantID == nil ? 0 : hasMerchantID) | (transaction.deviceID == nil ? 0 : hasDeviceID)
                | (transaction.ip == nil ? 0 : hasIP))
        writer.write(transaction.amount.currency.tag.rawValue)
        writer.write(Country.ofLocation(transaction.location).rawValue)
        writer.write(transaction.amount.minorUnits)
        writer.write(transaction.occurredAtMicroseconds)
        writer.write(blindIndex.index(transaction.userID, in: .user))
        writer.write(merchantKey(transaction, blindIndex))
        writer.write(transaction.deviceID.map { blindIndex.index($0, in: .device) } ?? 0)
        writer.writeString(transaction.userID)
        writer.writeString(transaction.merchant)
        writer.writeString(transaction.location)
        if let merchantID = transaction.merchantID { writer.writeString(merchantID) }
        if let deviceID = transaction.deviceID { writer.writeString(deviceID) }
        if let ip = transaction.ip { writer.writeString(ip) }
        return writer.bytes
    }

    /// An encoded body, sealed for the id: it opens with no other.
    public static func seal(_ body: [UInt8], of id: TransactionID, _ sealer: Sealer) -> [UInt8] {
        body.withUnsafeBytes { plain in id.withBigEndianBytes { sealer.seal(plain, associatedData: $0) } }
    }

    /// What the rules need; reads only the fixed front.
    public static func decodeEvent(_ bytes: UnsafeRawBufferPointer) throws(MalformedBytes) -> PaymentEvent {
        var reader = ByteReader(bytes)
        return try readFront(&reader).event
    }

    /// With the key of the merchant's name also for payments that have the merchant's id.
    static func decodeEvent(
        _ bytes: UnsafeRawBufferPointer, _ merchantNames: BlindIndex?
    ) throws(MalformedBytes) -> PaymentEvent {
        guard let merchantNames else { return try decodeEvent(bytes) }
        let links = try decodeLinks(bytes)
        var event = links.event
        if links.hasMerchantID {
            event.merchantNameKey = merchantNames.merchant(name: links.merchant)
        }
        return event
    }

    /// What a payment can share with those of other users. The bytes are parts of the body.
    package struct Links {
        /// With the keys of merchant and device.
        package let event: PaymentEvent
        package let hasMerchantID: Bool
        package let merchant: UnsafeRawBufferPointer
        package let address: UnsafeRawBufferPointer?
        /// Of the names and ids. False: they may be in another form, as version 0.1 stored them.
        package let isInNormalForm: Bool
    }

    package static func decodeLinks(_ bytes: UnsafeRawBufferPointer) throws(MalformedBytes) -> Links {
        var reader = ByteReader(bytes)
        let front = try readFront(&reader)
        func isNormal(_ text: UnsafeRawBufferPointer) -> Bool {
            NormalForm.holds(for: text.assumingMemoryBound(to: UInt8.self))
        }
        var isInNormalForm = isNormal(try reader.readStringBytes())
        let merchant = try reader.readStringBytes()
        if !isNormal(merchant) { isInNormalForm = false }
        // The location.
        _ = try reader.readStringBytes()
        for _ in 0..<(front.flags & (hasMerchantID | hasDeviceID)).nonzeroBitCount {
            if !isNormal(try reader.readStringBytes()) { isInNormalForm = false }
        }
        return Links(
            event: front.event, hasMerchantID: front.flags & hasMerchantID != 0, merchant: merchant,
            address: front.flags & hasIP == 0 ? nil : try reader.readStringBytes(), isInNormalForm: isInNormalForm)
    }

    /// The whole transaction; its fields are checked again, so that what comes out is valid.
    public static func decode(_ bytes: UnsafeRawBufferPointer) throws(MalformedBytes) -> Transaction {
        var reader = ByteReader(bytes)
        let front = try readFront(&reader)
        guard let currency = Currency(tag: front.event.currency), currency.exponent == front.event.minorUnitExponent,
            let amount = Amount(minorUnits: front.event.amountMinor, currency: currency)
        else { throw MalformedBytes(offset: 4, reason: "no known currency") }
        let userID = try reader.readString()
        let merchant = try reader.readString()
        let location = try reader.readString()
        let merchantID = front.flags & hasMerchantID == 0 ? nil : try reader.readString()
        let deviceID = front.flags & hasDeviceID == 0 ? nil : try reader.readString()
        let ip = front.flags & hasIP == 0 ? nil : try reader.readString()
        try reader.expectEnd()
        let transaction = Transaction(
            userID: userID, amount: amount, merchant: merchant, location: location, merchantID: merchantID,
            deviceID: deviceID, ip: ip, channel: front.channel?.name,
            occurredAtMicroseconds: front.event.occurredAtMicroseconds)
        if let wrong = transaction.validate().first { throw MalformedBytes(offset: 0, reason: "\(wrong)") }
        return transaction
    }

    private static func merchantKey(_ transaction: Transaction, _ blindIndex: BlindIndex) -> UInt64 {
        transaction.merchantID.map(blindIndex.merchant(id:)) ?? blindIndex.merchant(name: transaction.merchant)
    }

    /// As if the payment had occurred at the time zero.
    static func withoutTime(_ body: [UInt8]) -> [UInt8] {
        var content = body
        content.withUnsafeMutableBytes { $0.storeBytes(of: 0, toByteOffset: 18, as: Int64.self) }
        return content
    }

    /// The content that a repetition has in common with the payment of the same id. It has the country as version 0.1
    /// reads it from the location, so that payments from that time are recognised.
    static func lastingContent(_ body: [UInt8], of transaction: Transaction) -> [UInt8] {
        let country = Country.ofLocationIn0_1(transaction.location)
        let (low, high) = (UInt8(truncatingIfNeeded: country.rawValue), UInt8(country.rawValue >> 8))
        guard (body[8], body[9]) != (low, high) else { return body }
        var content = body
        (content[8], content[9]) = (low, high)
        return content
    }

    private struct Front {
        let channel: PaymentChannel?
        let flags: UInt8
        let event: PaymentEvent
    }

    private static func readFront(_ reader: inout ByteReader) throws(MalformedBytes) -> Front {
        let version = try reader.read(UInt8.self)
        guard version == Self.version else { throw MalformedBytes(offset: 0, reason: "version \(version) is unknown") }
        let channelNumber = try reader.read(UInt8.self)
        let channel = PaymentChannel(rawValue: channelNumber)
        guard channel != nil || channelNumber == 0 else {
            throw MalformedBytes(offset: 1, reason: "channel \(channelNumber) is unknown")
        }
        let exponent = try reader.read(UInt8.self)
        guard exponent <= 4 else { throw MalformedBytes(offset: 2, reason: "a minor unit of \(exponent) decimals") }
        let flags = try reader.read(UInt8.self)
        guard flags <= 7 else { throw MalformedBytes(offset: 3, reason: "unknown flags") }
        let currency = CurrencyTag(rawValue: try reader.read())
        let country = CountryTag(rawValue: try reader.read())
        let amount = try reader.read(Int64.self)
        guard 0...Amount.maximumMinorUnits ~= amount else {
            throw MalformedBytes(offset: 10, reason: "an amount outside its range")
        }
        let time = try reader.read(Int64.self)
        guard PaymentEvent.occurredAtRange ~= time else {
            throw MalformedBytes(offset: 18, reason: "a time outside its range")
        }
        let userKey = try reader.read(UInt64.self)
        let merchantKey = try reader.read(UInt64.self)
        let deviceKey = try reader.read(UInt64.self)
        return Front(
            channel: channel, flags: flags,
            event: PaymentEvent(
                userKey: userKey, merchantKey: merchantKey, deviceKey: deviceKey, amountMinor: amount,
                currency: currency, minorUnitExponent: exponent, country: country, channel: channelNumber,
                occurredAtMicroseconds: time))
    }
}

extension BlindIndex {
    // The first letter keeps a merchant's id apart from another's name.
    package func merchant(id: String) -> UInt64 { index("i\(id)", in: .merchant) }
    package func merchant(name: String) -> UInt64 { index("n\(name)", in: .merchant) }

    /// The same for a name in UTF-8, without an allocation: every node does this for every payment.
    package func merchant(name: UnsafeRawBufferPointer) -> UInt64 {
        withUnsafeTemporaryAllocation(byteCount: name.count + 1, alignment: 1) { text in
            text[0] = UInt8(ascii: "n")
            UnsafeMutableRawBufferPointer(rebasing: text[1...]).copyMemory(from: name)
            return index(UnsafeRawBufferPointer(text), in: .merchant)
        }
    }
}
