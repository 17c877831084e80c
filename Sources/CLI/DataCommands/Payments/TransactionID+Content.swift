import Ledger
import Security

extension TransactionID {
    /// The id that belongs to this content: its time, then 80 bits of the content's SHA-256.
    static func derived(milliseconds: Int64, content: [UInt8]) -> TransactionID {
        let digest = SHA256Digest(of: content).bytes
        let time = UInt128(UInt64(Swift.max(milliseconds, 0)) & 0xFFFF_FFFF_FFFF)
        return TransactionID(rawValue: digest[..<10].reduce(time) { $0 << 8 | UInt128($1) })
    }
}
