public import Basics

/// What a replay and an erasure need to know about a dead letter beside its record.
///
/// Every node must erase the same letters, whatever its settings are. So the reader stores what its mapping has found.
public struct DeadLetterNotes: Sendable, Equatable, ByteCodable {
    /// No customer's id and no reference is longer.
    private static let maximumIDBytes = 2_048
    private static let maximumPaymentNames = 8

    /// The timestamp of the record.
    public let timestampMilliseconds: Int64?
    /// The record has a form of its own, in which `user_id` need not be the customer.
    public let isMapped: Bool
    /// Nil if no mapping has found one.
    public let customer: String?
    /// The id or the references of the payment that the record is about.
    public let paymentNames: [String]

    public init(timestampMilliseconds: Int64?, isMapped: Bool, customer: String?, paymentNames: [String] = []) {
        func fits(_ id: String) -> Bool { id.utf8.count <= Self.maximumIDBytes }
        self.timestampMilliseconds = timestampMilliseconds
        self.isMapped = isMapped
        self.customer = customer.flatMap { fits($0) ? $0 : nil }
        self.paymentNames = Array(paymentNames.filter(fits).prefix(Self.maximumPaymentNames))
    }

    public func encode(into writer: inout ByteWriter) {
        writer.put(timestampMilliseconds, isMapped, customer, paymentNames)
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        timestampMilliseconds = try reader.readOptional()
        isMapped = try reader.next()
        customer = try reader.readOptional()
        paymentNames = try reader.readArray()
    }
}
