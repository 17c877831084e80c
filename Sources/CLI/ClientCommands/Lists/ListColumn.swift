import Tables

/// Finds the column of a table that has the values for a list. Case, spaces and punctuation do not matter in its name.
struct ListColumn {
    /// Nobody has these as an id. Each has the kind of its list.
    private static let clearNames = [
        "userid": "user", "customerid": "user", "merchantid": "merchant", "deviceid": "device",
        "countrycode": "country", "currencycode": "currency",
    ]
    private static let names: [String] =
        Array(clearNames.keys) + [
            "value", "entry", "id", "user", "customer", "merchant", "device", "country", "currency",
        ]
    /// These count only for a list of their kind, and go before the others there.
    private static let namesByKind = [
        "ip": ["ip", "ipaddress", "iprange", "cidr", "network"], "email": ["email", "emailaddress"],
        "domain": ["domain", "emaildomain"], "prefix": ["prefix", "bin", "iin"],
        "id": ["card", "fingerprint", "iban"], "text": ["text"],
    ]
    /// These count only for a column that is alone.
    private static let lastNames = ["email", "emailaddress", "account", "accountid", "username", "merchantname"]
    /// These columns never have the values.
    private static let remarks = ["", "reason", "comment", "note", "notes", "date", "since", "until", "createdat"]

    let kind: String?
    /// As `--column` has it.
    let given: String?

    private var own: [String] { kind.flatMap { Self.namesByKind[$0] } ?? [] }
    private var last: [String] { kind == "text" ? [] : Self.lastNames }
    var example: String { own.first ?? "user_id" }

    static func cells(of line: String) -> [Substring] { line.split { ",;\t|".contains($0) } }

    /// - Parameter isFirst: below other lines, a single word such as "customer" is a value.
    func isHeader(_ line: String, isFirst: Bool) -> Bool {
        let keys = Self.cells(of: line).map { TableReader.columnKey(String($0)) }
        if keys.contains(where: { Self.clearNames[$0] != nil }) { return true }
        guard isFirst || keys.count > 1 else { return false }
        // "Value, Inc." is a merchant.
        let known: [String] = line.contains(", ") ? own + ["id"] : own + Self.names + last
        return keys.contains(where: known.contains)
    }

    /// The columns that may have the values; at least one.
    func candidates(in header: [String]) throws(TableError) -> [Int] {
        if let given, header.contains(given) { return header.indices.filter { header[$0] == given } }
        let keys = header.map(TableReader.columnKey)
        var choices = [own, Self.names, keys.count == 1 ? last : []]
        if let given { choices = [[TableReader.columnKey(given)].filter { !$0.isEmpty }] }
        let hasClearName = given == nil && kind != nil && keys.contains { Self.clearNames[$0] == kind }
        for names in choices {
            let found = keys.indices.filter { names.contains(keys[$0]) && !(hasClearName && keys[$0] == "id") }
            if !found.isEmpty { return found }
        }
        throw TableError(
            "no column is called \(given ?? "\(example) or value"); name one with --column: "
                + header.prefix(20).joined(separator: ", "))
    }

    func position(in header: [String]) throws(TableError) -> Int {
        let found = try candidates(in: header)
        guard found.count == 1 else {
            throw TableError(
                "\(found.map { header[$0] }.joined(separator: " and ")) may both be the values; name one with --column")
        }
        return found[0]
    }

    /// Refuses small or nearly consecutive numbers under `id` if another column may have the values.
    func checkForRowNumbers(_ values: [String], at position: Int, of header: [String]) throws(TableError) {
        guard given == nil, ["id", "entry"].contains(TableReader.columnKey(header[position])) else { return }
        let others = header.filter { $0 != header[position] && !Self.remarks.contains(TableReader.columnKey($0)) }
        let numbers = values.compactMap { UInt32($0) }.map { Int($0) }
        guard !others.isEmpty, numbers.count == values.count, let least = numbers.min(), let most = numbers.max(),
            most <= 10 * numbers.count || (1..<2 * numbers.count).contains(most - least)
        else { return }
        throw TableError(
            "the column \(header[position]) looks like row numbers; name the column of the values with --column: "
                + header.prefix(20).joined(separator: ", "))
    }
}
