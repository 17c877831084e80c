package import Kafka

/// Chooses a working partition for each record, and decides whether the brokers are available. Without I/O and clock.
///
/// A partition works if it has a leader and has not let records wait for longer than the patience. The brokers are
/// unavailable if none works, or if two have stalled and no other has acknowledged anything since. Requests are then
/// refused at once, except for an occasional probe.
package struct PartitionRouter {
    private struct Lane {
        var waiting = 0
        /// The last acknowledgement, or the first record after an idle time.
        var progressMilliseconds: Int64 = 0
        /// Its last record failed. It gets one request at a time until one is acknowledged.
        var hasFailed = false
    }

    private let patienceMilliseconds: Int64
    /// The partitions that have a leader, and the number of all. Zero until the brokers have described the topic.
    private var led: [Int32?] = [nil]
    /// Nil is for records whose partition the library chooses.
    private var lanes: [Int32?: Lane] = [:]
    private var acknowledgedMilliseconds = Int64.min
    private var nextProbeMilliseconds = Int64.min
    /// Records have one partition at a time, and the partitions take turns.
    private var turn = 0
    private var recordsInTurn = 0

    private static let probeMilliseconds: Int64 = 1_000
    private static let recordsPerTurn = 1_000

    package init(patienceMilliseconds: Int) { self.patienceMilliseconds = Int64(patienceMilliseconds) }

    /// - Parameter hasLeader: for each partition.
    package mutating func setLeaders(_ hasLeader: [Bool]) {
        led = hasLeader.indices.filter { hasLeader[$0] }.map { Int32($0) }
    }

    package func isAvailable(_ now: Int64) -> Bool {
        let stalled = led.filter { isStalled($0, now) || lanes[$0]?.hasFailed == true }
        return stalled.count < led.count
            && stalled.count(where: { lanes[$0]!.progressMilliseconds >= acknowledgedMilliseconds }) < 2
    }

    /// Sets the records' partitions, and counts them as waiting. False if they must not go to the brokers.
    /// Their keys don't count, because librdkafka puts only one partition into a request.
    package mutating func route(_ records: inout [KafkaRecord], _ now: Int64) -> Bool {
        var working = led.filter { !isStalled($0, now) }
        guard !working.isEmpty else { return false }
        if !isAvailable(now) {
            guard now >= nextProbeMilliseconds else { return false }
            nextProbeMilliseconds = now + patienceMilliseconds + Self.probeMilliseconds
            let likely = working.filter { lanes[$0]?.hasFailed != true }
            if !likely.isEmpty { working = likely }
        }
        if recordsInTurn >= Self.recordsPerTurn {
            turn += 1
            recordsInTurn = 0
        }
        recordsInTurn += records.count
        let partition = working[turn % working.count]
        for index in records.indices { records[index].partition = partition }
        var lane = lanes[partition] ?? Lane()
        if lane.waiting == 0 { lane.progressMilliseconds = now }
        lane.waiting += records.count
        lanes[partition] = lane
        return true
    }

    package mutating func acknowledged(_ partition: Int32?, _ now: Int64) {
        lanes[partition] = Lane(waiting: lanes[partition]!.waiting - 1, progressMilliseconds: now)
        acknowledgedMilliseconds = now
        nextProbeMilliseconds = .min
    }

    /// - Parameter isOfBrokers: the record itself was not the reason.
    package mutating func failed(_ partition: Int32?, isOfBrokers: Bool, _ now: Int64) {
        lanes[partition]!.waiting -= 1
        guard isOfBrokers else { return }
        lanes[partition]!.hasFailed = true
        lanes[partition]!.progressMilliseconds = now
    }

    private func isStalled(_ partition: Int32?, _ now: Int64) -> Bool {
        guard let lane = lanes[partition] else { return false }
        let time = now - lane.progressMilliseconds
        if lane.hasFailed { return lane.waiting > 0 || time < Self.probeMilliseconds }
        return lane.waiting > 0 && time >= patienceMilliseconds
    }
}
