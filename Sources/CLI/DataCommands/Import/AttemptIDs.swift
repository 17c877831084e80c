import Basics

/// The ids under which the cluster may have a row as a live payment, and what the row knows of its outcome. An absent text
/// is empty.
struct AttemptIDs: ByteCodable {
    /// Names this attempt alone, as a charge does.
    var own = ""
    /// The attempts of one order may share it, as they share a payment intent.
    var shared = ""
    var outcome = ""
    var outcomeCode = ""
    /// The row's essentials without its customer, if the application may know that under another id.
    var essentials: [UInt8] = []
    /// As the row names it.
    var customer = ""
    var isFromProvider = false
    /// The reference of a refund's payment, or the id of its order.
    var refunded = ""

    init() {}

    var names: [String] { [own, shared].filter { !$0.isEmpty } }

    /// Whether this id of a stored payment is that of another attempt: ch_1 is beside ch_2, an order number is not.
    func isRival(_ name: String) -> Bool {
        guard !own.isEmpty, name != own, name != shared else { return false }
        guard let end = own.firstIndex(of: "_") else { return name.utf8.count == own.utf8.count }
        return name.hasPrefix(own[...end])
    }

    func encode(into writer: inout ByteWriter) {
        for text in [own, shared, outcome, outcomeCode, customer, refunded] { writer.writeString(text) }
        isFromProvider.encode(into: &writer)
        writer.writeBlock(essentials)
    }

    init(from reader: inout ByteReader) throws(MalformedBytes) {
        own = try reader.readString()
        shared = try reader.readString()
        outcome = try reader.readString()
        outcomeCode = try reader.readString()
        customer = try reader.readString()
        refunded = try reader.readString()
        isFromProvider = try Bool(from: &reader)
        essentials = Array(try reader.readBlock())
    }
}
