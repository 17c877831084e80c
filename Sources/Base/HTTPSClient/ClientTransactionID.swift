package import NIOCore

/// Transaction ids made by a client: `txn_` and 26 characters of Crockford's base32 for a time and 80 more bits.
package enum ClientTransactionID {
    private static let alphabet = Array("0123456789ABCDEFGHJKMNPQRSTVWXYZ".utf8)

    /// - Parameter bits: random, or derived from the payment's content so that repetitions have the same id. Only the
    ///   lowest 80 bits are used.
    package static func write(milliseconds: Int64, bits: UInt128, into buffer: inout ByteBuffer) {
        let value = UInt128(UInt64(milliseconds) & 0xFFFF_FFFF_FFFF) << 80 | bits & (1 << 80 - 1)
        buffer.writeStaticString("txn_")
        for shift in stride(from: 125, through: 0, by: -5) {
            buffer.writeInteger(alphabet[Int(truncatingIfNeeded: value >> UInt128(shift)) & 31])
        }
    }
}
