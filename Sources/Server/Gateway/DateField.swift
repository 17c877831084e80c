import Glibc
import Synchronization

/// The field `Date` of all replies (RFC 9110, section 6.6.1), such as `Sun, 06 Nov 1994 08:49:37 GMT`.
final class DateField: Sendable {
    /// Written once a second.
    private let last = Mutex((seconds: 0, text: ""))

    var text: String {
        let now = time(nil)
        return last.withLock { last in
            if last.seconds != now { last = (now, Self.text(now)) }
            return last.text
        }
    }

    static func text(_ seconds: Int) -> String {
        var time = seconds
        var parts = tm()
        gmtime_r(&time, &parts)
        return withUnsafeTemporaryAllocation(of: CChar.self, capacity: 64) { buffer in
            strftime(buffer.baseAddress!, buffer.count, "%a, %d %b %Y %H:%M:%S GMT", &parts)
            return String(cString: buffer.baseAddress!)
        }
    }
}
