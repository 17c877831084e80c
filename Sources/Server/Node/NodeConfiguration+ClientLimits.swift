import Gateway

/// The section `client_limits`. docs/operate/configuration.md lists its keys.
extension ClientLimits {
    private static let rates = 1...10_000_000

    init(_ section: inout ConfigurationSection) throws {
        self.init(perSecond: section.keys.contains("per_second") ? try Self.rate("per_second", of: &section) : nil)
        try section.read("burst_seconds", into: &burstSeconds, in: 1...3_600)
        subjects =
            try section.optionalSection("subjects") { subjects in
                var rates: [String: Int?] = [:]
                for name in subjects.keys { rates.updateValue(try Self.rate(name, of: &subjects), forKey: name) }
                return rates
            } ?? [:]
    }

    /// Nil for "unlimited".
    private static func rate(_ key: String, of section: inout ConfigurationSection) throws -> Int? {
        if (try? section.optionalString(key)) == "unlimited" { return nil }
        guard let rate = try? section.integer(key, in: rates) else {
            throw section.error(key, "must be a whole number from 1 to \(rates.upperBound), or unlimited")
        }
        return rate
    }
}
