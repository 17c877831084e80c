public import Basics
import Detection
package import Security

/// Brings a range of the rows that were stored before version 0.6 into its form.
///
/// Those rows have the texts of reasons, the codes of outcomes, the amounts of alerts and the details of dead letters
/// unencrypted, and their encrypted values may have card data. After the finish of the upgrade the leader goes through the
/// tables as it does for a new key. Each node changes its own rows at the same entry and gets the same bytes, so their
/// digests stay equal. The last step makes a purge due, which removes the older log.
public struct RowUpgrade: Change {
    public static let kind = ChangeKind("upgrades of stored rows", tag: 42, since: .v0_6)
    static let start = ResealStep.Position(table: .payments, row: 0)

    public let first: ResealStep.Position
    /// The last row, in the same table.
    public let last: UInt128
    /// The number of rows in the range.
    public let rows: UInt32

    public init(first: ResealStep.Position, last: UInt128, rows: UInt32) {
        self.first = first
        self.last = last
        self.rows = rows
    }

    public var rowCount: Int { Int(rows) }

    /// Where the following step begins; nil after the last. A payment's step covers its amendments and reasons.
    public var next: ResealStep.Position? {
        guard last == .max else { return ResealStep.Position(table: first.table, row: last + 1) }
        guard first.table != .changes, let table = ResealStep.Table(rawValue: first.table.rawValue + 1) else {
            return nil
        }
        return ResealStep.Position(table: table, row: 0)
    }

    public func resealed(by resealer: Resealer) -> Self { self }

    public func apply(to state: inout ControlState, _ entry: ChangeEntry) -> ChangeEffect {
        guard state.rowUpgrade == first else { return .refused }
        state.rowUpgrade = next
        // What the leader remembers of these payments is outdated, as after a deletion.
        if first.table == .payments, rows > 0 { state.privacy.deletions += 1 }
        guard next == nil else { return .changed }
        let masking = Self.maskingOfListedText(entry.sealer)
        state.registry.replaceTexts(masking)
        state.approvals.replaceTexts(masking)
        state.purges.due += 1
        return .changed
    }

    /// Masks card data in the values and reasons of lists. The ids of customers, devices and merchants stay.
    package static func maskingOfListedText(_ sealer: Sealer) -> TextReplacement {
        { sealed, key in
            let associatedData = withUnsafeBytes(of: key.littleEndian, Array.init)
            guard let plain = try? sealer.open(sealed, associatedData: associatedData) else { return sealed }
            let text = String(decoding: plain, as: UTF8.self)
            let index = sealer.blindIndex
            let masked = CardData.masked(text, index.field)
            guard masked != text, key == index.field.key(of: plain[...]) || key == index.index(text, in: .content)
            else { return sealed }
            return (try? sealer.seal(Array(masked.utf8), associatedData: associatedData, derivedFrom: sealed)) ?? sealed
        }
    }

    public func encode(into writer: inout ByteWriter) { writer.put(first, last, rows) }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        try self.init(first: reader.next(), last: reader.next(), rows: reader.next())
    }
}
