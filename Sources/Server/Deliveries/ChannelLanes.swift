import DequeModule
package import Ledger

/// The alerts that one channel has read and not yet delivered. Each user has a lane: a lane's alerts are delivered one
/// after another, and several lanes at the same time. The cursor moves when everything before it is done. Without I/O
/// and clock.
package struct ChannelLanes {
    private struct Entry {
        let position: EntryPosition
        var isDone = false
    }

    private let parallelism: Int
    private let window: Int
    /// By position, the oldest first.
    private var entries: Deque<Entry> = []
    /// The alerts that wait in each lane, without the one under way.
    private var lanes: [UInt64: Deque<OutgoingAlert>] = [:]
    /// Lanes with a waiting alert and none under way, the longest ready first.
    private var ready: Deque<UInt64> = []
    package private(set) var running = 0

    package init(parallelism: Int, window: Int) {
        self.parallelism = parallelism
        self.window = window
    }

    /// Alerts that may still be added.
    package var room: Int { window - entries.count }
    /// Alerts after the cursor.
    package var count: Int { entries.count }

    /// Adds alerts. They must come after all earlier ones.
    package mutating func add(_ alerts: [OutgoingAlert]) {
        for alert in alerts {
            precondition(entries.last.map { $0.position < alert.position } ?? true, "alerts are read in order")
            entries.append(Entry(position: alert.position))
            if lanes[alert.userKey] == nil { ready.append(alert.userKey) }
            lanes[alert.userKey, default: []].append(alert)
        }
    }

    /// Starts the next alert; nil if none may start.
    package mutating func next() -> OutgoingAlert? {
        guard running < parallelism, let key = ready.popFirst() else { return nil }
        running += 1
        return lanes[key]!.popFirst()!
    }

    /// Ends an alert that was delivered or given up. Returns the new cursor if it has moved.
    package mutating func finish(_ alert: OutgoingAlert) -> EntryPosition? {
        running -= 1
        if lanes[alert.userKey]!.isEmpty {
            lanes[alert.userKey] = nil
        } else {
            ready.append(alert.userKey)
        }
        entries[place(of: alert.position)].isDone = true
        var cursor: EntryPosition?
        while let first = entries.first, first.isDone {
            cursor = first.position
            entries.removeFirst()
        }
        return cursor
    }

    private func place(of position: EntryPosition) -> Int {
        var low = 0
        var high = entries.count
        while low < high {
            let middle = (low + high) / 2
            if entries[middle].position < position { low = middle + 1 } else { high = middle }
        }
        precondition(low < entries.count && entries[low].position == position, "the alert was added")
        return low
    }
}
