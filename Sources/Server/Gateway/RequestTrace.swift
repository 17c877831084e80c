import NIOHTTP1

/// The header `traceparent` of W3C Trace Context, by which a client finds its request in the log and the audit log.
package enum RequestTrace {
    /// That of the request which the task works for. Not set for posted payments, which share their work with others.
    package static let current = TaskLocal<String?>(wrappedValue: nil)

    /// Version, trace, parent and flags, without what a later version adds. Nil if the value is not valid, so a client
    /// can't put text of its own into a log.
    package static func parse(_ value: String) -> String? {
        let bytes = Array(value.utf8.prefix(56))
        let parts = bytes.split(separator: UInt8(ascii: "-"), omittingEmptySubsequences: false)
        func isDigit(_ byte: UInt8) -> Bool { byte &- 0x30 < 10 || byte &- 0x61 < 6 }
        func isAll(_ place: Int, _ digit: Unicode.Scalar) -> Bool {
            parts[place].allSatisfy { $0 == UInt8(ascii: digit) }
        }
        let lengths: [Int] = parts.prefix(4).map(\.count)
        guard lengths == [2, 32, 16, 2], parts.joined().allSatisfy(isDigit),
            !isAll(0, "f"), !isAll(1, "0"), !isAll(2, "0"), parts.count == 4 || !isAll(0, "0")
        else { return nil }
        return String(decoding: bytes.prefix(55), as: UTF8.self)
    }
}

extension Request {
    /// Nil unless the request has exactly one, and that is valid.
    var traceparent: String? {
        let values = head.headers["traceparent"]
        return values.count == 1 ? RequestTrace.parse(values[0]) : nil
    }

    /// The detail of an audit record with the trace. That comes last: a long detail is cut, and a client must not be able
    /// to push out what it did.
    func traced(_ detail: String) -> String {
        guard let traceparent else { return detail }
        return (detail.isEmpty ? "" : detail + " ") + "traceparent=" + traceparent
    }
}
