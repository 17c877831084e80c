import Glibc
import Ledger

/// One subscriber's stream as pieces of a `text/event-stream`. Ask for the next piece when the previous one is written:
/// then a slow reader does not delay others and needs no buffer.
public typealias AlertSubscription = AsyncThrowingStream<[UInt8], any Error>

/// Makes the pieces of one subscription.
actor AlertReader {
    private enum Phase {
        case beginning
        /// `isLive`: it has reached the kept alerts.
        case reading(after: EntryPosition, isLive: Bool)
        case ended
    }

    /// Alerts in one piece.
    private static let pieceLimit = 64
    /// How often a silent stream looks whether its token is revoked.
    private static let revocationCheck = Duration.seconds(2)

    private let stream: AlertStream
    private let buffer: AlertBuffer
    /// The last alert that the client has seen; nil: start with the next new alert.
    private let start: EntryPosition?
    private let end: ContinuousClock.Instant
    private let isRevoked: @Sendable () -> Bool
    private var phase = Phase.beginning

    init(
        _ stream: AlertStream, _ buffer: AlertBuffer, after start: EntryPosition?, until end: ContinuousClock.Instant,
        isRevoked: @escaping @Sendable () -> Bool
    ) {
        self.stream = stream
        self.buffer = buffer
        self.start = start
        self.end = end
        self.isRevoked = isRevoked
    }

    deinit { stream.leave(buffer) }

    /// Nil if the stream has ended; its last piece contains the reason. Throws only `CancellationError`.
    func next() async throws -> [UInt8]? {
        switch phase {
        case .beginning: return try await begin()
        case .reading(let position, let isLive): return try await go(on: position, isLive: isLive)
        case .ended: return nil
        }
    }

    /// Sends the client its position at once, so it misses no alert if the connection breaks before the first one.
    private func begin() async throws -> [UInt8] {
        var text = ServerSentEvent.retry(stream.options.retry)
        do {
            let position = if let start { start } else { try await buffer.source.newest() }
            ServerSentEvent(id: position.description).append(to: &text)
            phase = .reading(after: position, isLive: false)
            return text
        } catch {
            try Task.checkCancellation()
            return text + finish("error", because: "unavailable", at: start)
        }
    }

    private func go(on position: EntryPosition, isLive: Bool) async throws -> [UInt8] {
        var position = position
        let heartbeat = ContinuousClock.now + stream.options.heartbeat
        if ContinuousClock.now >= end { return finish("end", because: "token_expired", at: position) }
        while true {
            if isRevoked() { return finish("end", because: "token_revoked", at: position) }
            var hasAll = false
            switch buffer.look(after: position, limit: Self.pieceLimit) {
            case .closed: return finish("end", because: "stopping", at: position)
            case .alerts(let alerts): return piece(alerts, isLive: true)
            case .nothing: hasAll = true
            case .unknown: break
            case .older where isLive:
                stream.noteDropped()
                return finish("dropped", because: "too_slow", at: position)
            case .older(let start):
                do {
                    let older = try await buffer.source.alerts(after: position, limit: Self.pieceLimit)
                    if !older.alerts.isEmpty { return piece(older.alerts[...], isLive: false) }
                    let hasMoved = older.through > position
                    position = max(position, older.through)
                    if hasMoved, ContinuousClock.now < heartbeat { continue }
                } catch {
                    try Task.checkCancellation()
                    return finish("error", because: "unavailable", at: position)
                }
                // Otherwise the database lost its last transactions in a crash and has to catch up first.
                if position >= start { continue }
            }
            if ContinuousClock.now >= heartbeat {
                phase = .reading(after: position, isLive: isLive)
                return ServerSentEvent.heartbeat
            }
            if hasAll {
                let (last, limit) = (position, min(heartbeat - .now, Self.revocationCheck))
                do {
                    try await withTimeLimit(limit) { [buffer] in try await buffer.news.wait(beyond: last) }
                } catch is TimeLimitExceeded {}
            } else {
                try await Task.sleep(for: AlertStream.patience)
            }
        }
    }

    private func piece(_ alerts: ArraySlice<OutgoingAlert>, isLive: Bool) -> [UInt8] {
        var text: [UInt8] = []
        for alert in alerts {
            ServerSentEvent(id: alert.position.description, name: alert.event?.name, data: alert.document).append(
                to: &text)
        }
        phase = .reading(after: alerts.last!.position, isLive: isLive)
        return text
    }

    private func finish(_ name: String, because reason: String, at position: EntryPosition?) -> [UInt8] {
        phase = .ended
        let last = position.map { ",\"last_event_id\":\"\($0)\"" } ?? ""
        var text: [UInt8] = []
        ServerSentEvent(name: name, data: Array("{\"reason\":\"\(reason)\"\(last)}".utf8)).append(to: &text)
        return text
    }
}

/// One event of a `text/event-stream` (WHATWG HTML, section 9.2).
package struct ServerSentEvent: Sendable, Equatable {
    /// Without line ends. The client sends it as `Last-Event-ID` when it reconnects.
    package var id: String?
    /// Without line ends; nil: `message`.
    package var name: String?
    /// Clients ignore an event without data, except for its id.
    package var data: [UInt8]?

    package init(id: String? = nil, name: String? = nil, data: [UInt8]? = nil) {
        self.id = id
        self.name = name
        self.data = data
    }

    package func append(to text: inout [UInt8]) {
        if let id { Self.append("id: ", id.utf8, to: &text) }
        if let name { Self.append("event: ", name.utf8, to: &text) }
        if let data, !Self.hasLineEnd(data) {
            Self.append("data: ", data, to: &text)
        } else if let data {
            // A line end would end the field, so each line has its own field. CR LF is one line end.
            var start = 0
            for (place, byte) in data.enumerated() where byte == 10 || byte == 13 {
                if byte == 10, place > 0, data[place - 1] == 13 {
                    start = place + 1
                    continue
                }
                Self.append("data: ", data[start..<place], to: &text)
                start = place + 1
            }
            Self.append("data: ", data[start...], to: &text)
        }
        text.append(10)
    }

    /// A comment, which keeps proxies from closing a silent connection.
    package static let heartbeat = Array(": heartbeat\n\n".utf8)

    /// How long a client should wait before it reconnects.
    package static func retry(_ pause: Duration) -> [UInt8] {
        Array("retry: \(Int(pause / .milliseconds(1)))\n\n".utf8)
    }

    /// An alert's JSON has none, and the C library finds that out many times faster than a loop.
    private static func hasLineEnd(_ data: [UInt8]) -> Bool {
        memchr(data, 10, data.count) != nil || memchr(data, 13, data.count) != nil
    }

    private static func append(_ field: StaticString, _ value: some Sequence<UInt8>, to text: inout [UInt8]) {
        text.append(contentsOf: UnsafeBufferPointer(start: field.utf8Start, count: field.utf8CodeUnitCount))
        text.append(contentsOf: value)
        text.append(10)
    }
}
