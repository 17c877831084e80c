import API
import Basics

/// When a target unlocks a file, or deletes it by itself.
package enum FileTerm: Equatable, Sendable {
    case ends(microseconds: Int64)
    /// There may be such a time, and the target does not say it.
    case unknown

    private static let months = "Jan Feb Mar Apr May Jun Jul Aug Sep Oct Nov Dec".split(separator: " ")

    /// - Parameter time: as in RFC 3339.
    init(time: String) {
        self = RFC3339.microseconds(from: time).map { FileTerm.ends(microseconds: $0) } ?? FileTerm.unknown
    }

    /// - Parameter field: S3's `x-amz-expiration`, such as `expiry-date="Sun, 07 Feb 2027 00:00:00 GMT", rule-id="old"`.
    package static func ofExpiration(_ field: String) -> FileTerm {
        guard let date = field.firstMatch(of: /expiry-date="\w+, (\d\d) (\w+) (\d+) (\S+) GMT"/),
            let place = months.firstIndex(of: date.2)
        else { return .unknown }
        let month = place < 9 ? "0\(place + 1)" : "\(place + 1)"
        return FileTerm(time: "\(date.3)-\(month)-\(date.1)T\(date.4)Z")
    }
}
