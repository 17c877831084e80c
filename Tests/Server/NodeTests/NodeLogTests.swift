import Logging
import Node
import Testing

@Suite struct `A line of the log` {
    private static let microseconds: Int64 = 1_795_355_100_250_000

    private func line(_ format: LogFormat, _ message: Logger.Message, _ metadata: Logger.Metadata) -> String {
        var handler = NodeLogHandler(label: "redoubt", state: LoggingState(level: .info, format: format))
        handler.metadata["node"] = "1"
        let event = LogEvent(
            level: .info, message: message, metadata: metadata, source: "Ledger", file: #fileID, function: #function,
            line: #line)
        return String(decoding: handler.line(event, microseconds: Self.microseconds), as: UTF8.self)
    }

    @Test func `that repeats a warning comes once a minute, or after a recovery`() {
        let (state, start) = (LoggingState(level: .info, format: .text), ContinuousClock.now)
        func written(at second: Int, _ error: String, _ level: Logger.Level = .warning) -> Logger.Metadata? {
            let event = LogEvent(
                level: level, message: "database", metadata: ["attempt": "\(second)", "error": "\(error)"],
                source: nil, file: #fileID, function: #function, line: #line)
            return state.admit(event, now: start + .seconds(second))?.metadata
        }
        let seconds = (0..<60).filter { written(at: $0, "refused") != nil }
        #expect(seconds == [0])
        #expect(written(at: 60, "refused")?["skipped"]?.description == "59")
        #expect(written(at: 61, "starting up") != nil)
        #expect(written(at: 62, "none", .info) != nil)
        #expect(written(at: 63, "refused") != nil)
    }

    @Test func `has values in quotes where their end would not be clear`() {
        let line = line(.text, "taken\nover", ["peer": "n2", "reason": "it \"left\"", "file": "", "sum": "a=b"])
        let text = #" info redoubt: file="" node=1 peer=n2 reason="it \"left\"" sum="a=b" [Ledger] taken over"# + "\n"
        #expect(line.hasSuffix(text))
        #expect(line.dropLast(text.count).wholeMatch(of: /2026-11-2\dT\d\d:\d\d:00[+-]\d{4}/) != nil)
    }

    @Test func `is an object with a field for each part of the metadata`() {
        let line = line(
            .json, "said \"no\"",
            ["node": "2", "members": ["n1", "n2"], "message": "hers", "at": .dictionary(["index": "\(7)"])])
        #expect(
            line
                == #"{"time":"2026-11-22T13:45:00.250000Z","level":"info","label":"redoubt","message":"said \"no\"","#
                + #""at":{"index":"7"},"members":["n1","n2"],"message_":"hers","node":"2"}"# + "\n")
    }
}
