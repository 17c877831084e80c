import Basics
import HTTPSClient
import NIOCore

/// A made-up payment.
struct Payment: Sendable {
    private static let places = ["Berlin, DE", "Lyon, FR", "Madrid, ES", "Porto, PT", "Wien, AT", "Gent, BE"]

    let id: String?
    let user: String
    let amount: String
    let reference: String?
    /// Made once, so that a repeated payment has the same bytes.
    let json: String

    init(ofCustomer customer: Int, using random: inout SeededRandom) {
        var payment = BusinessPayment(customer: customer, using: &random)
        // Larger amounts at a new merchant are alerts.
        if !random.oneIn(8) { payment.cents = min(payment.cents, 5_000) }
        id = ClientTransactionID.make(using: &random)
        user = BusinessPayment.user(customer)
        amount = payment.amount
        reference = payment.reference
        json = String(buffer: payment.json(id: id))
    }

    /// - Parameter isInvalid: no node may accept it.
    init(id: String?, user: String, isInvalid: Bool = false, using random: inout SeededRandom) {
        self.id = id
        self.user = user
        // One in 20 is far too large, and raises an alert.
        let cents =
            random.oneIn(20)
            ? 900_000 + Int.random(in: 0..<99_999, using: &random)
            : 100 + Int.random(in: 0..<9_900, using: &random)
        amount = "\(cents / 100).\(cents % 100 < 10 ? "0" : "")\(cents % 100)"
        let place = random.oneIn(16) ? Self.places.randomElement(using: &random)! : Self.places[0]
        let identity = id.map { "\"transaction_id\":\"\($0)\"," } ?? ""
        let shop = Int.random(in: 0..<50, using: &random)
        // Only some have a reference: it would hide that a node has forgotten an id or an idempotency key.
        reference = random.oneIn(2) ? "order-\(random.next())" : nil
        let own = reference.map { #""reference":"\#($0)","fields":{"card":"card-\#(user)"},"# } ?? ""
        json =
            "{\(identity)\(own)\"user_id\":\"\(user)\",\"amount\":\"\(amount)\",\"currency\":\"\(isInvalid ? "E!" : "EUR")\","
            + "\"device_id\":\"phone \(cents % 40 == 0 ? "of many" : String(user.suffix(4)))\",\"ip\":\"198.18.\(shop).\(cents % 200)\","
            + "\"merchant\":\"shop \(shop)\",\"merchant_id\":\"m\(shop)\",\"location\":\"\(place)\"}"
    }
}

extension ClientTransactionID {
    /// A new id, of which only the time is not decided by the generator.
    static func make(using random: inout SeededRandom) -> String {
        var buffer = ByteBuffer()
        let bits = UInt128(random.next()) << 16 | UInt128(random.next() & 0xFFFF)
        write(milliseconds: wallClockMicroseconds() / 1_000, bits: bits, into: &buffer)
        return String(buffer: buffer)
    }
}
