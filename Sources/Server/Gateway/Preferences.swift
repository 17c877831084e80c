/// The client's `Prefer` fields (RFC 7240). Preferences other than `wait` are ignored, as the RFC requires.
struct Preferences {
    private(set) var wait = false
    /// The N of `wait=N`.
    private var seconds: Int?

    /// - Parameter list: the values of all `Prefer` fields, separated by commas.
    init(_ list: String?) {
        // What nearly all clients send needs no parsing.
        wait = list == "wait"
        guard !wait, let list else { return }
        for preference in Self.elements(of: list) {
            // Parameters follow after a semicolon. Spaces may surround the equals sign.
            let text = preference.prefix { $0 != ";" }.filter { $0 != " " && $0 != "\t" }
            let sides = text.split(separator: "=", maxSplits: 1)
            guard let name = sides.first, name.lowercased() == "wait" else { continue }
            wait = true
            if sides.count == 2, let seconds = QueryParameters.digits(sides[1].filter { $0 != "\"" }) {
                self.seconds = Int(min(seconds, 86_400))
            }
            // Of several only the first one counts.
            return
        }
    }

    /// A comma within a quoted string separates nothing.
    private static func elements(of list: String) -> [Substring] {
        var (isQuoted, isEscaped) = (false, false)
        return list.split { character in
            if isEscaped {
                isEscaped = false
                return false
            }
            if character == "\"" { isQuoted.toggle() }
            isEscaped = isQuoted && character == "\\"
            return character == "," && !isQuoted
        }
    }

    /// The time limit of a write.
    /// - Parameter batchedPayments: unless the client sets the time, a batch gets more of it for each.
    func deadlineMilliseconds(_ configuration: GatewayConfiguration, batchedPayments: Int = 0) -> Int {
        guard let seconds else { return configuration.deadlineMilliseconds + 2 * batchedPayments }
        return min(max(1, seconds) * 1000, configuration.maxDeadlineMilliseconds)
    }
}
