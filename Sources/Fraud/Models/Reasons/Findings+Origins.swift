import Events

extension Findings {
    var strangers: Finding? {
        func finding(_ count: Double, _ text: String) -> Finding {
            Finding(topic: .crowd, strength: min(Mathematics.log2(Float(count)), 5), text: text)
        }
        for origin in Origin.allCases {
            guard let surge = self[origin[.surge]], surge >= 2.5 else { continue }
            // A rule has said it.
            guard let count = self[origin[.strangers]] else { return nil }
            return finding(
                surge, "about \(Words.decimal(count.rounded())) new customers on this \(origin.noun) within an hour")
        }
        guard let users = self[.deviceUsers], users >= 3 else { return nil }
        let least = Int(users) >= Limits.usersOfOrigin ? "at least " : ""
        return finding(users / 2, "\(least)\(Words.decimal(users)) customers share this device")
    }

    var originFrauds: Finding? {
        func finding(_ strength: Float, _ count: Double, _ what: String, _ rest: String) -> Finding {
            Finding(topic: .originFrauds, strength: strength, text: "\(Words.plural(Int64(count), what)) \(rest)")
        }
        for origin in Origin.allCases where self[origin[.fraudShare]] ?? 0 >= 0.03 {
            return self[origin[.frauds]].map { finding(3, $0, "known fraud", "from this \(origin.noun)") }
        }
        if let frauds = self[.userLinkedFrauds], frauds >= 1 {
            return finding(1.5, frauds, "known fraud", "from other devices of this customer")
        }
        for origin in [Origin.device, .ip] {
            guard let users = self[origin[.linkedFrauds]], users >= 1 else { continue }
            return finding(1, users, "other customer", "of this \(origin.noun) with a known fraud")
        }
        return nil
    }
}
