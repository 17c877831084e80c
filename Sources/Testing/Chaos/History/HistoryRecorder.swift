import Foundation
import Synchronization

/// Keeps a run's history, in memory for the checkers and in a file for others.
final class HistoryRecorder: Sendable {
    private struct State {
        var history = RunHistory()
        var operations = 0
    }

    private let state = Mutex(State())
    private let file: FileHandle
    private let began = monotonicMicroseconds()

    init(path: String) throws {
        guard FileManager.default.createFile(atPath: path, contents: nil), let file = FileHandle(forWritingAtPath: path)
        else { throw ChaosError.file(path, "can't be written") }
        self.file = file
    }

    var history: RunHistory { state.withLock(\.history) }
    /// Clients end when it is true, so that memory has a bound.
    var isFull: Bool { state.withLock { $0.history.calls.count >= 4_000_000 } }

    /// Microseconds since the run began.
    var now: Int64 { time(of: monotonicMicroseconds()) }

    /// The same for a time of the machine's monotonic clock.
    func time(of monotonicMicroseconds: Int64) -> Int64 { monotonicMicroseconds - began }

    func nextOperation() -> Int {
        state.withLock { state in
            state.operations += 1
            return state.operations
        }
    }

    /// Records a call under the next number.
    func record(_ call: CallRecord) {
        state.withLock { state in
            var call = call
            call.number = state.history.calls.count + 1
            write(.call(call), &state)
        }
    }

    func record(_ line: HistoryLine) { state.withLock { write(line, &$0) } }

    private func write(_ line: HistoryLine, _ state: inout State) {
        state.history.add(line)
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        guard var text = try? encoder.encode(line) else { return }
        text.append(UInt8(ascii: "\n"))
        try? file.write(contentsOf: text)
    }
}
