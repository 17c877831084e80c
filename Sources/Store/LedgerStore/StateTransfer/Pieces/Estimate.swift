/// Says how far a long copy is, and how long the rest takes at the rate of the last half minute.
package struct Estimate: Sendable {
    private let totalBytes: Int
    /// At most one a second.
    private var marks: [(time: ContinuousClock.Instant, bytes: Int)]

    package init(totalBytes: Int, now: ContinuousClock.Instant = .now) {
        self.totalBytes = totalBytes
        marks = [(now, 0)]
    }

    package mutating func text(at bytes: Int, now: ContinuousClock.Instant = .now) -> String {
        if now - marks[marks.count - 1].time >= .seconds(1) { marks.append((now, bytes)) }
        if marks.count > 30 { marks.removeFirst() }
        let done = "\(bytes / 1_000_000) of \(totalBytes / 1_000_000) MB"
        guard marks.count > 1, bytes > marks[0].bytes else { return done }
        let taken: Double = (now - marks[0].time) / Duration.seconds(1)
        let seconds = Int(taken * Double(totalBytes - bytes) / Double(bytes - marks[0].bytes))
        return done + (seconds < 120 ? ", about \(max(1, seconds)) s left" : ", about \(seconds / 60) min left")
    }
}
