import Basics
import Ledger
import Raft
import Security

/// Encrypts the amounts in the derived tables `alert_search` and `daily_figures`.
///
/// A list or a report reads hundreds of thousands of them, and a sealed value would be six times as large. So an amount is
/// combined with a keyed hash of something that no other amount has, as in a stream cipher. The same operation gives it
/// back. The key is the cluster's index key, so a new sealing key needs no change of these rows.
struct AmountMask {
    private let pad: UInt128

    /// For the alert that this entry has raised.
    init(alert id: TransactionID, at index: LogIndex, _ blindIndex: BlindIndex) {
        pad = withUnsafeBytes(of: (id.rawValue.littleEndian, index.rawValue.littleEndian)) {
            blindIndex.index128($0, in: .amountMask)
        }
    }

    /// For a sum, which needs a new random `nonce` whenever it changes.
    init(nonce: Int64, _ blindIndex: BlindIndex) {
        pad = withUnsafeBytes(of: nonce.littleEndian) { blindIndex.index128($0, in: .amountMask) }
    }

    func applied<Number: FixedWidthInteger>(to number: Number) -> Number { number ^ Number(truncatingIfNeeded: pad) }
}
