package import Basics
import Foundation
package import NIOCore

/// A made-up payment as the manual tells a business to send it: with a reference, a device, an IP address and ten own
/// fields. Benchmarks and the fault suite post it. `Benchmarks/shop.py` fills clusters with the same customers.
package struct BusinessPayment: Sendable {
    /// From the decision to the report of the outcome.
    package static let outcomeDelay = Duration.milliseconds(500)
    package static let outcome = ByteBuffer(string: #"{"outcome":"authorised"}"#)

    package var cents: Int
    package let reference: String
    private let customer: Int
    /// One of the customer's eight.
    private let merchant: Int

    package init(customer: Int, using random: inout SeededRandom) {
        self.customer = customer
        merchant = Int.random(in: 0..<8, using: &random)
        reference = "order-" + Self.hex(random.next(), digits: 15) + Self.hex(random.next(), digits: 15)
        // Log-normal around 30 euros, by the Box-Muller transform.
        let radius = (-2 * log(1 - Double.random(in: 0..<1, using: &random))).squareRoot()
        let normal = radius * cos(Double.random(in: 0..<2 * .pi, using: &random))
        cents = Int(100 * exp(3.4 + 0.5 * normal))
    }

    package static func user(_ customer: Int) -> String { "customer-\(customer)" }

    package var amount: String { "\(cents / 100).\(cents % 100 < 10 ? "0" : "")\(cents % 100)" }

    package static func outcomeRequest(for reference: String, token: String) -> HTTPSRequest {
        HTTPSRequest("POST", "/transactions/\(reference)/outcome", token: token, contentType: "application/json")
    }

    /// - Parameter isBare: only customer, amount, currency, merchant and location.
    package func json(id: String? = nil, isBare: Bool = false) -> ByteBuffer {
        var buffer = ByteBufferAllocator().buffer(capacity: 1_024)
        // Short strings need no allocation, so this is faster than one interpolated string.
        func write(_ front: StaticString, _ text: String) {
            buffer.writeStaticString(front)
            buffer.writeString(text)
        }
        let bits = UInt64(customer + 1) &* 0x9E37_79B9_7F4A_7C15
        write(#"{"user_id":""#, Self.user(customer))
        if let id { write(#"","transaction_id":""#, id) }
        write(#"","amount":""#, amount)
        write(#"","currency":"EUR","merchant":"store "#, Self.hex(bits >> 56, digits: 2) + String(merchant))
        buffer.writeStaticString(#"","location":"Hamburg, DE""#)
        if !isBare {
            let own = Self.hex(bits, digits: 16)
            write(#","channel":"online","reference":""#, reference)
            write(#"","device_id":""#, own)
            write(#"","ip":"2001:db8:"#, Self.hex(bits >> 40, digits: 4))
            write(":", Self.hex(bits >> 24, digits: 4))
            write(#"::7","fields":{"card":"card-"#, own)
            write(#"","bin":""#, String(510_000 + (bits >> 32) & 0xFFFF))
            write(#"","email":""#, Self.user(customer))
            buffer.writeStaticString(#"@example.com","card_country":"DE","ip_country":"DE","cvc_check":"pass""#)
            write(#","billing_address":"Lane "#, own)
            write(#"","shipping_address":"Lane "#, own)
            write(#"","prepaid":false,"account_age_days":"#, String(30 + customer % 700))
            buffer.writeStaticString("}")
        }
        buffer.writeStaticString("}")
        return buffer
    }

    /// The lowest digits.
    private static func hex(_ bits: UInt64, digits: Int) -> String {
        String(unsafeUninitializedCapacity: digits) { bytes in
            for index in 0..<digits {
                let digit = UInt8((bits >> (4 * (digits - 1 - index))) & 15)
                bytes[index] = digit < 10 ? UInt8(ascii: "0") + digit : UInt8(ascii: "a") + digit - 10
            }
            return digits
        }
    }
}
