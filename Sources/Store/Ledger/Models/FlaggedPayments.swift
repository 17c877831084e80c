package import Basics

/// What became of the payments that a model has flagged, as far as that is known.
///
/// Chargebacks are all frauds, so labels alone would give any model a precision of 1. A payment that went through and has
/// no label therefore counts as good, as in the monthly report.
package struct FlaggedPayments: Sendable, Equatable {
    /// Both counts are signed, because an entry may count a label before its payment.
    var frauds: Int64 = 0
    /// The flagged payments that have a label or went through.
    var known: Int64 = 0

    package var precision: Double? { known > 0 ? min(max(Double(frauds) / Double(known), 0), 1) : nil }
}

extension FlaggedPayments: ByteCodable {
    package func encode(into writer: inout ByteWriter) { writer.put(frauds, known) }

    package init(from reader: inout ByteReader) throws(MalformedBytes) {
        try self.init(frauds: reader.next(), known: reader.next())
    }
}
