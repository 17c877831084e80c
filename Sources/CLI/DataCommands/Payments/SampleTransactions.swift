import Basics
import HTTPSClient
import Ledger
package import NIOCore

/// Small random payments for load.
package struct SampleTransactions {
    private static let places = [
        "Berlin, DE", "Hamburg, DE", "Lyon, FR", "Paris, FR", "Madrid, ES", "Porto, PT", "Wien, AT", "Gent, BE",
    ]
    /// So many that at full load each pays now and then, as people do, and few payments are suspicious.
    package static let users = 150_000
    private static let merchants = 4_000

    private let users: Int
    private var random: SeededRandom

    /// Equal seeds give equal payments.
    package init(seed: UInt64 = .random(in: 0...(.max)), users: Int = SampleTransactions.users) {
        precondition(users > 0, "a payment has a user")
        random = SeededRandom(seed: seed)
        self.users = users
    }

    /// Writes a payment as a line of JSON, and returns the number of its user.
    ///
    /// - Parameter id: nil if the node that accepts the payment gives it its id.
    @discardableResult
    package mutating func write(id: String? = nil, into buffer: inout ByteBuffer) -> Int {
        let draw = random.next()
        let user = Int(draw % UInt64(users))
        let merchant = Int((draw >> 16) % UInt64(Self.merchants))
        // Most payments are small: the product of two even draws.
        let cents = 100 + Int((draw >> 32) & 0xFF) * Int((draw >> 40) & 0x3F)
        // One payment in 64 is made away from home.
        let travel = (draw >> 58) == 0 ? 1 + Int((draw >> 54) & 0xF) : 0
        // Short strings need no allocation, so this is faster than one interpolated string.
        func write(_ front: StaticString, _ text: String) {
            buffer.writeStaticString(front)
            buffer.writeString(text)
        }
        write("{", id.map { #""transaction_id":"\#($0)","# } ?? "")
        write(#""user_id":"user-"#, String(user))
        write(#"","amount":"#, String(cents / 100))
        write(cents % 100 < 10 ? ".0" : ".", String(cents % 100))
        write(#","currency":"EUR","merchant":"shop "#, String(merchant))
        write(#"","merchant_id":"m"#, String(merchant))
        write(#"","location":""#, Self.places[(user + travel) % Self.places.count])
        buffer.writeStaticString("\"}\n")
        return user
    }
}

extension ClientTransactionID {
    /// The id that belongs to this content.
    package static func text(milliseconds: Int64, content: [UInt8]) -> String {
        TransactionID.derived(milliseconds: milliseconds, content: content).description
    }

    /// An id that nothing else has.
    package static func random() -> String {
        var buffer = ByteBuffer()
        write(milliseconds: wallClockMicroseconds() / 1_000, bits: .random(in: 0...(.max)), into: &buffer)
        return String(buffer: buffer)
    }
}
