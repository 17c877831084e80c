/// The `position` of a row in `labels`, `outcomes` and `amendments`.
///
/// An entry may have payments, outcomes and labels in one order. So a position has the number of the entry's payments
/// before the report in its upper bits, and the report's place among the entry's reports in the lower ones.
enum ReportPosition {
    private static let placeBits = 14
    /// This bit is set in the position of every imported label, except in rows written with a schema before 5.
    static let importMark: Int32 = 1 << 30

    static func of(_ place: Int, after payments: Int) -> Int32 { Int32(payments << placeBits + place) }

    /// Numbers that sort the payments and reports of one entry, from their positions.
    static func rank(ofPayment position: Int32) -> Int { 2 * (Int(position + 1) << placeBits) - 1 }
    static func rank(ofReport position: Int32) -> Int { 2 * Int(position & ~importMark) }
}
