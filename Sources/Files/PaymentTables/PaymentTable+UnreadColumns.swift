import Detection
import Tables

/// Names columns that plainly hold what a role lacks. They are not given the role, because the same file would then give
/// other payments than in an earlier import.
extension PaymentTable {
    /// Parts of the names of times that come after a payment was made.
    private static let laterTimes = [
        "modif", "update", "paid", "complet", "settle", "expir", "refund", "ship", "deliver",
    ]

    /// The columns without a role or a name from the mapping. A provider's layout knows its columns.
    var unreadPlaces: [Int] {
        let columns = table.columns
        guard columns.provider == nil, !table.options.isLive, !columns.isExport else { return [] }
        let used = columns.used
        return columns.header.indices.filter { !used.contains($0) && !columns.keys[$0].hasPrefix("fields") }
    }

    func reportUnreadColumns(_ row: TableRow, at places: [Int]) {
        let columns = table.columns
        let localTime = localTimeColumn(row)
        for place in places where !row[place].isEmpty {
            let name = columns.header[place].shown
            if !has(.ip), Self.beginsWithIPAddress(row.text(place)) {
                table.say(
                    "Warning:",
                    "\(name) holds IP addresses, and no feature reads them. If they are the customers', give "
                        + "--column ip='\(name)'")
            }
            if !own.hasEmail, columns.keys[place].contains("mail"), row[place].contains(UInt8(ascii: "@")) {
                table.say(
                    "Warning:",
                    "\(name) holds e-mail addresses, and no feature reads them. If they are the customers', give "
                        + "--column fields.email='\(name)'")
            }
            if let localTime, holdsUniversalTime(place, row) {
                table.say(
                    "Warning:",
                    "\(columns.header[localTime].shown) has no zone, and is read as UTC. If \(name) is the same time, "
                        + "give --column occurred_at='\(name)'")
            }
        }
    }

    /// Proxies write several addresses with commas, and PostgreSQL writes one with its prefix length.
    private static func beginsWithIPAddress(_ text: String) -> Bool {
        String(text.prefix { $0 != "," && $0 != "/" }).bareIPAddress != nil
    }

    /// The column of the payment's time, unless its name, its value or an option gives the zone.
    private func localTimeColumn(_ row: TableRow) -> Int? {
        guard let column = table.columns[.occurredAt], !has(.timeZone), table.options.mapping.forms.zone == nil,
            !Self.namesUniversalTime(table.columns.keys[column]), row.text(column).contains(":")
        else { return nil }
        let clock = row.text(column).drop { $0 != ":" }.uppercased()
        let hasZone = ["Z", "+", "-", "UTC", "GMT"].contains { clock.contains($0) }
        return hasZone ? nil : column
    }

    private func holdsUniversalTime(_ place: Int, _ row: TableRow) -> Bool {
        let key = table.columns.keys[place]
        return Self.namesUniversalTime(key) && !Self.laterTimes.contains { key.contains($0) }
            && row.text(place).count(where: \.isNumber) >= 8
    }

    private static func namesUniversalTime(_ key: String) -> Bool {
        ["utc", "gmt"].contains { key.hasPrefix($0) || key.hasSuffix($0) }
    }
}
