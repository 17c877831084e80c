import Basics

/// A date in an own field, such as the day on which an account was opened.
package enum FieldDate {
    /// Since 1970, and negative before it. Reads `2025-03-01`, the same with a time, and Unix times of 10 or 13 digits.
    /// A time without a zone is in UTC. Allocates nothing.
    package static func microseconds(in text: ArraySlice<UInt8>) -> Int64? {
        func number(at offset: Int, digits count: Int, after separators: String = "") -> Int? {
            let digits = text.dropFirst(offset).prefix(count)
            guard digits.count == count, digits.allSatisfy({ $0 &- 0x30 < 10 }),
                offset == 0 || separators.utf8.contains(text[digits.startIndex - 1])
            else { return nil }
            return digits.reduce(0) { 10 * $0 + Int($1 & 15) }
        }
        if text.count == 10 || text.count == 13, let time = number(at: 0, digits: text.count) {
            return Int64(time) * (text.count == 10 ? 1_000_000 : 1_000)
        }
        if let exact = text.withUnsafeBytes({ RFC3339.microseconds(from: $0) }) { return exact }
        guard let year = number(at: 0, digits: 4), let month = number(at: 5, digits: 2, after: "-/"),
            let day = number(at: 8, digits: 2, after: "-/"),
            let days = CivilDate.daysSince1970(year: year, month: month, day: day)
        else { return nil }
        let midnight = Int64(days) * Limits.dayMicroseconds
        guard text.count > 10 else { return midnight }
        guard let hour = number(at: 11, digits: 2, after: "T "), hour < 24,
            let minute = number(at: 14, digits: 2, after: ":"), minute < 60
        else { return nil }
        let second = number(at: 17, digits: 2, after: ":") ?? 0
        return midnight + Int64(3_600 * hour + 60 * minute + second) * 1_000_000
    }
}
