import Tables

/// An export of a payment provider, which is read without options. What the user says goes first.
struct ProviderLayout: Sendable {
    /// Gives the cell below one of these names; empty if there is none.
    typealias Cell = (String...) -> String

    /// Such as "Stripe's payments".
    let name: String
    /// It has disputes, not payments.
    var hasLabels = false
    /// A header must have one name of each group. Case, spaces and punctuation do not matter.
    let marks: [[String]]
    /// A file may lack its columns. Roles that it does not name have no column.
    var mapping = ColumnMapping()
    /// What follows from several cells of a row. These texts replace the cells of their roles, except times and amounts.
    var derive: (@Sendable (Cell) throws(TableError) -> [ColumnRole: String])?

    private static let all = stripe + payPal + adyen + square

    /// The first that fits.
    static func recognising(_ keys: [String], inLabels: Bool) -> ProviderLayout? {
        let keys = Set(keys)
        let found = all.filter { $0.marks.allSatisfy { $0.contains { keys.contains(TableReader.columnKey($0)) } } }
        return found.first { $0.hasLabels == inLabels } ?? found.first
    }
}
