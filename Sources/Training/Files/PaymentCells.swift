import Basics
package import Detection
package import Tables

extension PaymentTable.Options {
    /// The same, and events of other kinds are skipped.
    package var forPaymentsOnly: Self {
        var options = self
        options.skippedKinds = EventKind.allCases.filter { $0 != .payment }.map(\.name)
        return options
    }
}

extension CountryTag {
    /// Reads a cell as the API reads `country`.
    package init(cell: String) throws(TableError) {
        guard let country = Country.meant(by: Array(cell.inNormalForm.utf8)) else {
            throw TableError(
                "country '\(cell.prefix(100))' is no country of ISO 3166, such as US, USA, 840 or United States")
        }
        self = country
    }
}
