package import Logging
import Synchronization

/// What all loggers of a node share: level and format, the warnings that repeat, and the latest messages.
package final class LoggingState: Sendable {
    struct Entry: Sendable {
        let microseconds: Int64
        let event: LogEvent
    }

    private struct Repetition {
        var writtenAt: ContinuousClock.Instant
        var skipped = 0
    }

    private static let levels: [Logger.Level] = Logger.Level.allCases
    private static let entriesKept = 1_000
    private static let warningsPerFile = 100

    /// Its place in `levels`. Every request reads it.
    private let place = Atomic<Int>(0)
    private let isJSON = Atomic(false)
    /// By the source file, then by message and details.
    private let repetitions = Mutex<[String: [String: Repetition]]>([:])
    /// Apart, so that routine messages don't push out the others.
    private let entries = Mutex<(routine: [Entry], trouble: [Entry])>(([], []))

    package init(level: Logger.Level, format: LogFormat) { set(level: level, format: format) }

    var level: Logger.Level { Self.levels[place.load(ordering: .relaxed)] }
    var format: LogFormat { isJSON.load(ordering: .relaxed) ? .json : .text }

    /// Oldest first.
    var latest: [Entry] { entries.withLock { $0.routine + $0.trouble }.sorted { $0.microseconds < $1.microseconds } }

    func set(level: Logger.Level, format: LogFormat) {
        place.store(Self.levels.firstIndex(of: level) ?? 0, ordering: .relaxed)
        isJSON.store(format == .json, ordering: .relaxed)
    }

    /// Nil if the same warning about an error was written in the last minute. The next one counts these in `skipped`.
    package func admit(_ event: LogEvent, now: ContinuousClock.Instant) -> LogEvent? {
        guard event.level == .warning, let details = event.metadata, details["error"] != nil else {
            // This may say that the trouble is over, so its return is news.
            if event.level >= .info { repetitions.withLock { $0[event.file] = nil } }
            return event
        }
        let values: [String] = details.filter { $0.key != "attempt" }.map { "\($0.key)=\($0.value)" }
        let text = "\(event.message) " + values.sorted().joined(separator: " ")
        return repetitions.withLock { all -> LogEvent? in
            let last = all[event.file]?[text]
            if let last, now - last.writtenAt < .seconds(60) {
                all[event.file]?[text]?.skipped += 1
                return nil
            }
            if last == nil, all[event.file]?.count == Self.warningsPerFile { all[event.file] = nil }
            all[event.file, default: [:]][text] = Repetition(writtenAt: now)
            var written = event
            if let last, last.skipped > 0 { written.metadata?["skipped"] = .string(String(last.skipped)) }
            return written
        }
    }

    func keep(_ event: LogEvent, microseconds: Int64) {
        guard event.level >= .info else { return }
        func add(to list: inout [Entry]) {
            if list.count == Self.entriesKept { list.removeFirst() }
            list.append(Entry(microseconds: microseconds, event: event))
        }
        entries.withLock { entries in
            if event.level >= .warning { add(to: &entries.trouble) } else { add(to: &entries.routine) }
        }
    }
}
