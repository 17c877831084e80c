package import Basics
internal import Raft

/// The properties of a simulated cluster, drawn from its seed. Sizes are in bytes.
package struct ClusterShape: Equatable, Sendable {
    /// Founders: numbers 1...voters.
    package var voters: Int
    /// More nodes, which may join.
    var spares: Int
    var tick: Microseconds
    /// Of all nodes, except for id and seed.
    var raft: RaftConfiguration

    package var networkDelay: Microseconds
    var networkJitter: Microseconds
    var keepsOrder: Bool
    var lossPerMille: Int
    var duplicationPerMille: Int
    /// Messages in flight from one node to another; more are lost.
    var linkCapacity: Int
    var deliversToNextRun: Bool

    var syncTime: Microseconds
    var segmentBytes: Int
    var cacheBytes: Int

    var applyDelay: Microseconds
    /// Between two moments when the state machine becomes durable.
    var savePeriod: Microseconds
    /// The log is compacted when it has this many unneeded entries.
    var compactionEntries: Int
    /// Compaction waits for the slowest member, which otherwise needs a snapshot.
    var sparesLaggards: Bool
    /// A snapshot may hold a state later than its index.
    var snapshotsRunAhead: Bool

    package var clients: Int
    var keys: Int
    var batchDelay: Microseconds

    package var electionTimeout: Microseconds { tick * raft.electionTicks }
    var size: Int { voters + spares }
}

/// The node that a fault strikes; determined when it begins.
enum NodeSelector: Equatable, Sendable {
    /// The node at this position.
    case node(Int)
    case leader
    /// One of those that do not lead.
    case follower(Int)
}

/// The kinds of faults. Most strike the fault's `target` for the time `lasting`.
package enum FaultKind: CaseIterable, Sendable {
    case kill, powerLoss
    /// All nodes lose power at once.
    case blackout
    case pause
    /// The target is alone.
    case isolation
    /// The nodes of `from` and the others can't talk to each other.
    case split
    /// Messages of `from` to `to` are lost; the other direction works.
    case oneWay
    /// The target hears everyone and is heard by nobody, or the other way round.
    case mute, deaf
    /// As `split`, but both sides can talk to the target.
    case bridge
    /// One of these cuts comes and goes.
    case flapping
    case slowNetwork
    /// Messages of `from` to `to` are held back, and arrive together in the end.
    case clog
    case loss, duplication
    case stalledDisk, fullDisk
    /// The next sync fails: the process ends.
    case syncError
    /// A bit flips on a disk. It is found when the node starts again, or reads the record.
    case bitRot
    /// The whole disk is lost.
    case wipe
    /// The kernels of other nodes report broken connections to a healthy node.
    case falseAlarm
    /// The state machine applies nothing.
    case slowApply
    /// A bit flips in a snapshot that is being sent or received.
    case snapshotRot
    /// The operator wants the nodes of `from` to vote from now on, and no others.
    case membershipChange
    /// The operator wants the target to lead, or with `.leader` any other node.
    case transfer
    case maintenance
}

package struct PlannedFault: Equatable, Sendable {
    package var time: Microseconds
    package var kind: FaultKind
    var target: NodeSelector
    var lasting: Microseconds
    /// Two sets of nodes: bit masks, by position.
    var from: UInt32
    var to: UInt32
    /// Decides what else is random in a fault of this kind.
    var choice: Int
}

extension PlannedFault: CustomStringConvertible {
    package var description: String {
        let sets = "\(String(from, radix: 2)) and \(String(to, radix: 2))"
        return "\(kind)(\(target), \(lasting / millisecond) ms, nodes \(sets), choice \(choice))"
    }
}

package struct PlannedOperation: Equatable, Sendable {
    enum Kind: Equatable, Sendable { case put, compareAndSet, read }

    package var time: Microseconds
    package var client: Int
    var key: UInt8
    var kind: Kind
    var padding: Int
}

/// Which nodes are healed when the hostile time ends.
package struct PlannedPeace: Equatable, Sendable {
    /// The share of the intact nodes beyond a majority that is healed.
    var extraPercent: Int
    /// A seed for the choice, and for what happens to the rest.
    var choice: UInt64
}

/// Everything that will happen to a cluster, except the random choices on the way (each concern has its own stream).
package struct Plan: Equatable, Sendable {
    package var seed: UInt64
    package var shape: ClusterShape
    package var faults: [PlannedFault]
    package var operations: [PlannedOperation]
    /// The duration of the hostile time, in which faults happen.
    package var hostileTime: Microseconds
    package var peace: PlannedPeace
    /// A bug of the nodes' driver that the simulator must find.
    package var defect = DriverDefect.none
}

package enum DriverDefect: String, CaseIterable, Sendable {
    case none
    /// Reports a write as durable when it has only begun.
    case trustsUnsyncedWrites
    /// Sends messages without waiting for the writes they depend on.
    case sendsEarly
    /// Answers clients when their write is proposed.
    case answersUncommitted
    /// Answers reads from what is applied here, without asking for a read index.
    case readsLocally
    /// Does not wait until the read index is applied.
    case readsTooEarly
    /// Applies a repeated request again.
    case forgetsRequests
    /// Does not write the vote.
    case losesVotes
    /// Reports writes that were never requested: the core must trap.
    case reportsUnaskedWrites
    /// Restarts with a state machine that is older than it claims.
    case skipsEntries
}

/// Draws plans from seeds. Each seed has its own selection of faults at its own rates: a cluster with all faults all
/// the time never gets far enough for the rare situations.
package struct PlanGenerator {
    private var random: SeededRandom
    private let seed: UInt64

    package static func plan(seed: UInt64, defect: DriverDefect = .none) -> Plan {
        var generator = PlanGenerator(random: SeededRandom(seed: seed, stream: 1), seed: seed)
        var plan = generator.generate()
        plan.defect = defect
        return plan
    }

    /// For a state machine whose entries and snapshots have kilobytes and cost more time: a shorter plan for the usual
    /// sizes of a cluster, with faults in closer succession. Only the time and the client of an operation count.
    package static func heavyPlan(seed: UInt64) -> Plan {
        var generator = PlanGenerator(random: SeededRandom(seed: seed, stream: 1), seed: seed)
        var shape = generator.shape()
        shape.voters = generator.random.pick([1, 3, 3, 3, 3, 3, 5])
        shape.spares = min(shape.spares, 1)
        shape.raft.maxInflightBytes *= 50
        shape.raft.maxAppendBytes *= 50
        shape.raft.maxUncommittedBytes *= 20
        shape.raft.snapshotChunkBytes *= 500
        shape.raft.maxInflightSnapshotBytes *= 500
        // Some entries are larger than the smallest segments, which then grow.
        shape.segmentBytes = [128 << 10, 24 << 10, 8 << 10][Int(seed % 3)]
        shape.compactionEntries = 1 + shape.compactionEntries / 5
        let hostileTime = generator.random.within(5...15) * second
        var plan = generator.plan(shape, hostileTime: 3 * hostileTime)
        plan.hostileTime = hostileTime
        for place in plan.faults.indices { plan.faults[place].time /= 3 }
        for place in plan.operations.indices { plan.operations[place].time /= 3 }
        return plan
    }

    private mutating func generate() -> Plan {
        let shape = shape()
        return plan(shape, hostileTime: random.within(15...75) * second)
    }

    private mutating func plan(_ shape: ClusterShape, hostileTime: Microseconds) -> Plan {
        Plan(
            seed: seed, shape: shape, faults: faults(shape, until: hostileTime),
            operations: operations(shape, until: hostileTime), hostileTime: hostileTime,
            peace: PlannedPeace(
                extraPercent: random.chance(percent: 40) ? 0 : random.within(0...100), choice: random.next()))
    }

    private mutating func shape() -> ClusterShape {
        let voters = random.pick([1, 2, 3, 3, 3, 3, 4, 5, 5, 5, 6, 7])
        let heartbeatTicks = random.within(1...4)
        let isSlow = random.chance(percent: 20)
        let changes = random.chance(percent: 60)
        return ClusterShape(
            voters: voters, spares: changes ? random.within(1...2) : 0, tick: random.within(25...60) * millisecond,
            raft: RaftConfiguration(
                id: NodeID(number: 1), electionTicks: random.within(max(5, 3 * heartbeatTicks)...16),
                heartbeatTicks: heartbeatTicks, commitPatienceTicks: random.within(17...60),
                peerLostStaggerTicks: random.within(1...3), maxInflightMessages: random.within(1...16),
                maxInflightBytes: random.pick([200, 1_000, 20_000]), maxAppendBytes: random.pick([120, 600, 5_000]),
                maxUncommittedBytes: random.pick([500, 4_000, 100_000]), maxPendingReads: random.pick([2, 20, 1_000]),
                snapshotChunkBytes: random.within(20...300), maxInflightSnapshotBytes: random.within(20...2_000),
                promotionLagEntries: random.within(0...50), snapshotLingerTicks: random.within(10...500),
                randomSeed: 0),
            networkDelay: random.within(50...(isSlow ? 20_000 : 2_000)),
            networkJitter: random.within(50...(isSlow ? 20_000 : 3_000)), keepsOrder: random.chance(percent: 40),
            lossPerMille: random.chance(percent: 40) ? random.within(1...60) : 0,
            duplicationPerMille: random.chance(percent: 40) ? random.within(1...60) : 0,
            linkCapacity: random.pick([8, 64, 1_000]), deliversToNextRun: random.chance(percent: 50),
            syncTime: random.within(100...(random.chance(percent: 25) ? 40_000 : 4_000)),
            segmentBytes: random.pick([8 << 10, 8 << 10, 16 << 10, 64 << 10]),
            cacheBytes: random.pick([0, 2 << 10, 64 << 10]), applyDelay: random.within(50...5_000),
            savePeriod: random.within(200...3_000) * millisecond, compactionEntries: random.within(5...150),
            sparesLaggards: random.chance(percent: 20), snapshotsRunAhead: random.chance(percent: 50),
            clients: random.within(2...8), keys: random.within(1...5), batchDelay: random.within(0...3_000))
    }

    // MARK: Clients

    private mutating func operations(_ shape: ClusterShape, until end: Microseconds) -> [PlannedOperation] {
        var operations: [PlannedOperation] = []
        let pace = random.within(20...250) * millisecond
        let readPercent = random.within(10...60)
        let casPercent = random.within(0...40)
        let padding = random.pick([0, 0, 100, 500])
        var time = 100 * millisecond
        while time < end {
            let isRead = random.chance(percent: readPercent)
            operations.append(
                PlannedOperation(
                    time: time, client: random.next(below: shape.clients), key: UInt8(random.next(below: shape.keys)),
                    kind: isRead ? .read : random.chance(percent: casPercent) ? .compareAndSet : .put,
                    padding: padding == 0 ? 0 : random.next(below: padding)))
            time += random.within(1...(2 * pace))
            // Sometimes the clients are idle for a while.
            if random.chance(perMille: 5) { time += 3 * second }
        }
        return operations
    }

    // MARK: Faults

    private mutating func faults(_ shape: ClusterShape, until end: Microseconds) -> [PlannedFault] {
        var kinds = FaultKind.allCases.filter { _ in random.chance(percent: 40) }
        if kinds.isEmpty { kinds = [.kill] }
        if random.chance(percent: 3) { kinds = [] }
        let pace = random.within(600...8_000) * millisecond
        var faults: [PlannedFault] = []
        var time = random.within(0...3_000) * millisecond
        while time < end, !kinds.isEmpty {
            faults.append(
                PlannedFault(
                    time: time, kind: random.pick(kinds), target: target(shape),
                    lasting: random.skewed(typical: 4 * shape.electionTimeout), from: mask(shape), to: mask(shape),
                    choice: random.next(below: 1 << 16)))
            time += random.within(1...(2 * pace))
        }
        return faults
    }

    private mutating func target(_ shape: ClusterShape) -> NodeSelector {
        switch random.next(below: 10) {
        case 0..<5: .leader
        case 5..<7: .follower(random.next(below: 64))
        default: .node(random.next(below: shape.size))
        }
    }

    private mutating func mask(_ shape: ClusterShape) -> UInt32 {
        UInt32(1 + random.next(below: (1 << shape.size) - 1))
    }
}

/// All random choices of a simulation come from streams of its seed. Each concern has its own, so that for example a
/// removed fault does not change the choices of clients.
extension SeededRandom {
    package mutating func within(_ range: ClosedRange<Int>) -> Int { range.lowerBound + next(below: range.count) }
    /// True in `perMille` of a thousand cases.
    mutating func chance(perMille: Int) -> Bool { perMille > 0 && next(below: 1_000) < perMille }
    package mutating func chance(percent: Int) -> Bool { percent > 0 && next(below: 100) < percent }
    package mutating func pick<Element>(_ elements: [Element]) -> Element { elements[next(below: elements.count)] }

    /// Usually up to `typical`, sometimes up to sixteen times as much.
    package mutating func skewed(typical: Int) -> Int {
        let exponent = next(below: 64)
        let bound = exponent < 48 ? typical : exponent < 60 ? 3 * typical : 16 * typical
        return 1 + next(below: max(1, bound))
    }
}

/// Since the start of the simulation.
package typealias Microseconds = Int

package let millisecond: Microseconds = 1_000
package let second: Microseconds = 1_000_000

extension Plan {
    /// Whether a ledger's segments have room for a model. The other runs keep small ones, which fill more often.
    package var hasLargeEntries: Bool { shape.segmentBytes >= 128 << 10 }
}
