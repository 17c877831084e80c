import API
import Basics
import Gateway
import Glibc
package import Logging

/// How log messages are written.
public enum LogFormat: String, Sendable, CaseIterable {
    /// `2026-11-22T13:45:00+0000 info redoubt: node=1 subject="ada b" [Node] node started`
    case text
    /// One object a line: time, level, label and message, and each part of the metadata as a field of its own.
    case json
}

/// Writes log messages to standard error, one a line.
package struct NodeLogHandler: LogHandler {
    private static let ownFields = ["time", "level", "label", "message"]

    private let label: String
    private let state: LoggingState
    private var ownLevel: Logger.Level?
    package var metadata: Logger.Metadata = [:]

    package init(label: String, state: LoggingState) {
        self.label = label
        self.state = state
    }

    package var logLevel: Logger.Level {
        get { ownLevel ?? state.level }
        set { ownLevel = newValue }
    }

    package subscript(metadataKey key: String) -> Logger.Metadata.Value? {
        get { metadata[key] }
        set { metadata[key] = newValue }
    }

    package func log(event: LogEvent) {
        guard let event = state.admit(event, now: .now) else { return }
        let now = wallClockMicroseconds()
        state.keep(event, microseconds: now)
        // A single call, so that lines of several threads are not mixed.
        line(event, microseconds: now).withUnsafeBytes { line in
            try? FileSystem.write(line, to: STDERR_FILENO, "standard error")
        }
    }

    /// The message with its line end.
    ///
    /// - Parameter microseconds: since 1970.
    package func line(_ event: LogEvent, microseconds: Int64) -> [UInt8] {
        var metadata = metadata.merging(event.metadata ?? [:]) { $1 }
        if let error = event.error { metadata["error"] = "\(error)" }
        if let trace = RequestTrace.current.get() { metadata["traceparent"] = .string(trace) }
        // The standard library gives this error no words.
        for (name, value) in metadata where value == .string("CancellationError()") {
            metadata[name] = .string("the work was cancelled")
        }
        let fields = metadata.sorted { $0.key < $1.key }
        let line = state.format == .json ? json(event, fields, microseconds) : text(event, fields, microseconds)
        return line + [UInt8(ascii: "\n")]
    }

    private func json(
        _ event: LogEvent, _ fields: [(key: String, value: Logger.Metadata.Value)], _ microseconds: Int64
    ) -> [UInt8] {
        var json = JSONWriter()
        json.object { json in
            json.field("time", RFC3339.text(microseconds))
            json.field("level", event.level.rawValue)
            json.field("label", label)
            json.field("message", "\(event.message)")
            for (name, value) in fields {
                json.name(dynamic: Self.ownFields.contains(name) ? name + "_" : name)
                Self.write(value, to: &json)
            }
        }
        return json.bytes
    }

    private static func write(_ value: Logger.Metadata.Value, to json: inout JSONWriter) {
        switch value {
        case .string(let text): json.string(text)
        case .stringConvertible(let value): json.string("\(value)")
        case .array(let values): json.array(values) { write($1, to: &$0) }
        case .dictionary(let fields):
            json.object { json in
                for (name, value) in fields.sorted(by: { $0.key < $1.key }) {
                    json.name(dynamic: name)
                    write(value, to: &json)
                }
            }
        }
    }

    private func text(
        _ event: LogEvent, _ fields: [(key: String, value: Logger.Metadata.Value)], _ microseconds: Int64
    ) -> [UInt8] {
        let words =
            ["\(Self.local(microseconds)) \(event.level) \(label):"]
            + fields.map { "\($0.key)=\(Self.quoted("\($0.value)"))" }
            + ["[\(event.source)]", Self.oneLine("\(event.message)")]
        return Array(words.joined(separator: " ").utf8)
    }

    /// In quotes, with JSON's escapes, if it would otherwise not be clear where the value ends.
    private static func quoted(_ value: String) -> String {
        let isPlain = value.utf8.allSatisfy { $0 > 0x20 && $0 != UInt8(ascii: "\"") && $0 != UInt8(ascii: "=") }
        guard !isPlain || value.isEmpty else { return value }
        var json = JSONWriter()
        json.string(value)
        return String(decoding: json.bytes, as: UTF8.self)
    }

    private static func oneLine(_ text: String) -> String {
        text.utf8.contains(0x0A) ? text.split(whereSeparator: \.isNewline).joined(separator: " ") : text
    }

    private static func local(_ microseconds: Int64) -> String {
        var seconds = time_t(microseconds / 1_000_000)
        var parts = tm()
        localtime_r(&seconds, &parts)
        return withUnsafeTemporaryAllocation(of: CChar.self, capacity: 64) { buffer in
            let count = strftime(buffer.baseAddress!, buffer.count, "%Y-%m-%dT%H:%M:%S%z", &parts)
            return String(decoding: buffer[..<count].map { UInt8(bitPattern: $0) }, as: UTF8.self)
        }
    }
}
