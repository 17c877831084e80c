import Basics
import Foundation

/// A time zone: a region with its changes of the clocks, or a fixed offset.
public struct LocalZone: Sendable, Equatable {
    /// As it was given.
    public let name: String
    private var region: TimeZone?
    private var fixedOffset: Int64 = 0

    /// Takes Europe/Berlin, Berlin, Pacific Time (US & Canada), UTC and +01:00. An abbreviation such as PST is refused,
    /// because it leaves open whether summer time applies.
    public init(name: String) throws(TableError) {
        self.name = name
        var text = name.inNormalForm
        let offset: Int64? = text.withUTF8 {
            var scan = CellScan(UnsafeRawBufferPointer($0))
            let offset = scan.offset()
            return scan.isAtEnd ? offset : nil
        }
        if let offset {
            fixedOffset = offset
            return
        }
        // In "(GMT+01:00) Berlin" the offset is that of the winter.
        if text.hasPrefix("(GMT") || text.hasPrefix("(UTC") { text = String(text.drop { $0 != ")" }.dropFirst(2)) }
        // Foundation has its own meanings for bare abbreviations: BST is Bangladesh there.
        let isPath = text.contains("/") && !text.contains(".") && text.utf8.count <= 60
        region = (Self.identifiers[Self.key(text)] ?? (isPath ? text : nil)).flatMap { TimeZone(identifier: $0) }
        guard region != nil else {
            throw TableError("'\(name.prefix(100))' is no time zone like Europe/Berlin or +01:00")
        }
    }

    /// Microseconds east of UTC at a second since 1970.
    func offset(atSecond second: Int64) -> Int64 {
        region.map { Int64($0.secondsFromGMT(for: Date(timeIntervalSince1970: Double(second)))) * 1_000_000 }
            ?? fixedOffset
    }

    private static func key(_ name: some StringProtocol) -> String {
        name.lowercased().filter { $0 != " " && $0 != "_" }
    }

    /// The zones by their identifiers, their cities, and the names that Square's exports have.
    private static let identifiers: [String: String] = {
        var identifiers: [String: String] = [:]
        for identifier in TimeZone.knownTimeZoneIdentifiers + otherNames.keys {
            let names =
                identifier.split(separator: "/").suffix(1) + otherNames[identifier, default: ""].split(separator: ",")
            for name in names + [identifier[...]] { identifiers[key(name)] = identifier }
        }
        return identifiers
    }()

    private static let otherNames = [
        "America/Los_Angeles": "Pacific Time (US & Canada),Pacific Time,PT,PST8PDT",
        "America/Denver": "Mountain Time (US & Canada),Mountain Time,MT,MST7MDT",
        "America/Chicago": "Central Time (US & Canada),Central Time,CT,CST6CDT",
        "America/New_York": "Eastern Time (US & Canada),Eastern Time,ET,EST5EDT",
        "America/Halifax": "Atlantic Time (Canada)", "America/St_Johns": "Newfoundland", "America/Phoenix": "Arizona",
        "America/Regina": "Saskatchewan", "America/Anchorage": "Alaska", "America/Sao_Paulo": "Brasilia",
        "America/Indiana/Indianapolis": "Indiana (East)", "Pacific/Honolulu": "Hawaii",
        "Pacific/Auckland": "Wellington",
        "Europe/London": "Edinburgh", "Europe/Zurich": "Bern", "Europe/Brussels": "CET", "Europe/Athens": "EET",
        "Europe/Lisbon": "WET", "Europe/Kiev": "Kyiv", "Asia/Tokyo": "Osaka,Sapporo,Japan", "Asia/Shanghai": "Beijing",
        "Asia/Kolkata": "Mumbai,New Delhi,Chennai", "Asia/Dubai": "Abu Dhabi", "Australia/Sydney": "Canberra",
    ]

    // MARK: Abbreviations

    /// The offset that an abbreviation in capitals means in a file of this zone. Nil if it is unknown or stays ambiguous.
    static func offset(abbreviated name: String, in zone: LocalZone?) -> Int64? {
        let local = regionalHours[name]?.first { hours, places in
            guard let zone else { return false }
            guard let region = zone.region else { return zone.fixedOffset == Int64(hours * 3.6e9) }
            return places.split(separator: " ").contains { region.identifier.contains(String($0)) }
        }
        return (local?.key ?? usualHours[name]).map { Int64($0 * 3.6e9) }
    }

    static func isAmbiguous(_ abbreviation: String) -> Bool { regionalHours[abbreviation] != nil }

    private static let usualHours: [String: Double] = [
        "WET": 0, "WEST": 1, "BST": 1, "CET": 1, "CEST": 2, "MEZ": 1, "MESZ": 2, "EET": 2, "EEST": 3, "MSK": 3,
        "TRT": 3,
        "WAT": 1, "CAT": 2, "SAST": 2, "EAT": 3, "IDT": 3, "PKT": 5, "NPT": 5.75, "ICT": 7, "WIB": 7, "WITA": 8,
        "WIT": 9,
        "HKT": 8, "SGT": 8, "MYT": 8, "PHT": 8, "JST": 9, "KST": 9, "AWST": 8, "ACST": 9.5, "ACDT": 10.5, "AEST": 10,
        "AEDT": 11, "NZST": 12, "NZDT": 13, "HST": -10, "AKST": -9, "AKDT": -8, "PST": -8, "PDT": -7, "MST": -7,
        "MDT": -6, "CDT": -5, "EST": -5, "EDT": -4, "ADT": -3, "NST": -3.5, "NDT": -2.5, "BRT": -3, "BRST": -2,
        "ART": -3, "CLT": -4, "CLST": -3, "COT": -5, "PET": -5,
    ]

    /// Meanings that hold only in zones whose identifiers have one of these parts.
    private static let regionalHours: [String: [Double: String]] = [
        "IST": [5.5: "Kolkata Calcutta Colombo", 2: "Jerusalem Tel_Aviv", 1: "Dublin"],
        "CST": [
            8: "Shanghai Chongqing Taipei Macau", -5: "Havana",
            -6: """
            Chicago Central Winnipeg Regina Swift_Current Rankin Resolute Knox Tell_City Menominee Dakota Mexico_City \
            Monterrey Merida Matamoros Chihuahua Ojinaga Banderas Guatemala Belize El_Salvador Tegucigalpa Managua \
            Costa_Rica
            """,
        ],
        "AST": [
            3: "Riyadh Kuwait Qatar Bahrain Baghdad Aden",
            -4:
                "Halifax Moncton Glace_Bay Goose_Bay /Atlantic Bermuda Puerto_Rico Santo_Domingo Barbados Port_of_Spain",
        ],
        "GST": [4: "Dubai Muscat", -2: "South_Georgia"], "BST": [6: "Dhaka Dacca", 11: "Bougainville"],
        "PST": [8: "Manila", 5: "Karachi"], "CDT": [-4: "Havana"], "MST": [8: "Kuala_Lumpur Kuching"],
    ]
}
