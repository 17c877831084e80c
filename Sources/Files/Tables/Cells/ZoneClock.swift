/// Converts the local times of a zone to UTC, all in microseconds since 1970. It asks the zone once for each day.
final class ZoneClock {
    struct Moment {
        /// The first, if the local time comes twice.
        var time: Int64
        /// The second such time, and when the clocks were put back.
        var repeated: (time: Int64, change: Int64)?
        /// The clocks jumped over the local time.
        var isSkipped = false
    }

    /// The offsets around a day, and when one becomes the other.
    private typealias Period = (before: Int64, after: Int64, change: Int64)

    private let offset: (_ second: Int64) -> Int64
    private var periods: [Int64: Period] = [:]
    private var last: (day: Int64, period: Period) = (.min, (0, 0, 0))

    init(_ zone: LocalZone) { offset = zone.offset(atSecond:) }

    init(offset: Int64) { self.offset = { _ in offset } }

    func moment(_ local: Int64) -> Moment {
        let day = local / WrittenTime.dayLength
        if day != last.day { last = (day, period(day)) }
        let (before, after, change) = last.period
        let (early, late) = (local - before, local - after)
        if early < change { return Moment(time: early, repeated: late >= change ? (late, change) : nil) }
        return late >= change ? Moment(time: late) : Moment(time: early, isSkipped: true)
    }

    private func period(_ day: Int64) -> Period {
        if let period = periods[day] { return period }
        var (low, high) = ((day - 1) * 86_400, (day + 2) * 86_400)
        let (before, after) = (offset(low), offset(high))
        while before != after, high - low > 1 {
            let middle = (low + high) / 2
            if offset(middle) == before { low = middle } else { high = middle }
        }
        if periods.count >= 3_000 { periods.removeAll(keepingCapacity: true) }
        let period = (before, after, high * 1_000_000)
        periods[day] = period
        return period
    }
}

/// Finds from the order of a file's rows which of them are in the second run of an hour that comes twice.
struct RepeatedHours {
    /// The steps from row to row that go in one direction of time.
    private struct Steps {
        var outside = 0
        /// The line after the step within a repeated hour, by the change of the clocks.
        var lines: [Int64: Int] = [:]
        var hasSeveralInOneHour = false

        /// Whether the file runs in the direction of `others`, apart from one step in a hundred.
        func areExceptions(to others: Steps) -> Bool { !hasSeveralInOneHour && outside * 100 <= others.outside }
    }

    private var forward = Steps()
    private var backward = Steps()
    private var previous: ZoneClock.Moment?
    private var previousLine = Int.min
    private var isUsable = true

    mutating func add(_ moment: ZoneClock.Moment, line: Int) {
        isUsable = isUsable && line > previousLine && forward.lines.count + backward.lines.count < 10_000
        previousLine = line
        let last = previous ?? moment
        previous = last
        // Rows that are seconds out of order show nothing.
        guard isUsable, abs(moment.time - last.time) > 60_000_000 else { return }
        previous = moment
        func count(in steps: inout Steps) {
            if let change = moment.repeated?.change, change == last.repeated?.change {
                if steps.lines.updateValue(line, forKey: change) != nil { steps.hasSeveralInOneHour = true }
            } else {
                steps.outside += 1
            }
        }
        if moment.time > last.time { count(in: &forward) } else { count(in: &backward) }
    }

    /// Nil if the file does not show it.
    func isSecond(line: Int, change: Int64) -> Bool? {
        let isOldestFirst = backward.areExceptions(to: forward)
        guard isUsable, isOldestFirst != forward.areExceptions(to: backward) else { return nil }
        return (isOldestFirst ? backward : forward).lines[change].map { (line >= $0) == isOldestFirst }
    }
}
