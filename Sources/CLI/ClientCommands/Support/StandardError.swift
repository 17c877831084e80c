import Foundation

/// Notes for the person at the terminal. Standard output has results only.
package enum StandardError {
    static var isTerminal: Bool { isatty(FileHandle.standardError.fileDescriptor) == 1 }

    package static func write(_ text: String) {
        // There is no place to report a failure.
        _ = StandardOutput.write(Array(text.utf8), to: STDERR_FILENO)
    }

    package static func line(_ text: String) {
        write(text + "\n")
    }
}

/// The progress of a long step: a bar on a terminal, elsewhere a line every two seconds.
package struct ProgressLine {
    private let isTerminal = StandardError.isTerminal
    private let began = ContinuousClock.now
    private var shown: ContinuousClock.Instant?
    private let isQuiet: Bool

    package init(isQuiet: Bool = false) {
        self.isQuiet = isQuiet
    }

    /// - Parameter fraction: the part that is done; nil if the total is not known.
    package mutating func show(fraction: Double?, _ text: String) {
        guard !isQuiet else { return }
        let now = ContinuousClock.now
        let interval: Duration = isTerminal ? .milliseconds(200) : .seconds(2)
        guard now - (shown ?? began) >= interval else { return }
        shown = now
        let fraction = fraction?.clamped(to: 0...1)
        let percent = fraction.map { "\(Int($0 * 100))% " } ?? ""
        if isTerminal {
            StandardError.write("\r\u{1B}[K" + Self.bar(fraction) + percent + text)
        } else {
            StandardError.line(percent + text)
        }
    }

    /// Clears the bar, so that the next output begins on an empty line.
    package func finish() {
        if isTerminal, shown != nil { StandardError.write("\r\u{1B}[K") }
    }

    private static func bar(_ fraction: Double?) -> String {
        guard let fraction else { return "" }
        let width = 30
        let full = Int(fraction * Double(width))
        return "[" + String(repeating: "#", count: full) + String(repeating: ".", count: width - full) + "] "
    }
}
