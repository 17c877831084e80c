package import Basics

/// A kind of run: which faults a seed brings about, when, and for how long.
package struct Scenario: Sendable {
    /// A fault at its time.
    package struct Step: Sendable {
        /// Milliseconds after the clients have begun.
        package let atMilliseconds: Int
        package let forMilliseconds: Int
        package let fault: ClusterFault
        /// It happens during the one before. Else it waits until all nodes are ready again.
        package var overlaps: Bool
    }

    package let name: String
    /// The line of `list`.
    package let summary: String
    /// Continuous integration runs it.
    package var isQuick = false
    /// Each data directory is a small file system of its own.
    var dataMegabytes: Int?
    /// And so is each PostgreSQL's.
    var databaseMegabytes: Int?
    /// The `Office` works beside the clients.
    var hasOffice = false
    /// Nodes reach each other through relays.
    package var hasRelays = false
    /// Payments come through Kafka too.
    package var usesKafka = false
    /// With Kafka: mapped topics of orders and outcomes, and a topic of decisions.
    package var hasOwnTopics = false
    /// So many more payments a second come through the topic.
    var streamedPerSecond: Int?
    /// Listeners wait for alerts.
    package var receivesAlerts = false
    /// The rate of `CheckoutWorkload`.
    var checkoutsPerSecond = 24
    /// See `ContinuityChecker`.
    var demandsContinuity = false
    /// See `LatencyChecker`.
    var latencyLimitMilliseconds: Int64?
    /// How long faults go on by default.
    package var milliseconds = 25_000
    /// Puts the next faults behind those that are planned.
    let round: @Sendable (inout FaultSequence, inout SeededRandom) -> Void

    /// The steps of a seed: rounds, until faults go on for so many milliseconds.
    package func steps(_ random: inout SeededRandom, _ milliseconds: Int) -> [Step] {
        var sequence = FaultSequence(milliseconds: milliseconds, random: random.fork())
        while sequence.at < milliseconds { round(&sequence, &random) }
        return sequence.steps
    }

    /// Leaves out the faults that the machine does not allow. Throws if none is left.
    package func possible(_ steps: [Step], with capabilities: Set<Capability>) throws -> [Step] {
        let forAll: Set<Capability> =
            hasOffice ? [.mounts, .network] : dataMegabytes ?? databaseMegabytes == nil ? [] : [.mounts]
        var possible: [Step] = []
        var missing: Set<Capability> = []
        var isAlone = false
        for var step in steps {
            let lacks = step.fault.needs.union(forAll).subtracting(capabilities)
            missing.formUnion(lacks)
            if !step.overlaps { isAlone = !lacks.isEmpty }
            guard lacks.isEmpty else { continue }
            // The fault that it was to happen during is left out.
            if isAlone { step.overlaps = false }
            possible.append(step)
        }
        guard !possible.isEmpty else {
            let words = missing.map(\.rawValue).sorted().joined(separator: " and ")
            throw ChaosError.missing("\(name) needs \(words), which this cluster does not have.")
        }
        return possible
    }

    /// The same kind of fault again and again.
    static func repeating(
        _ name: String, _ summary: String, isQuick: Bool = false, dataMegabytes: Int? = nil, hasRelays: Bool = false,
        for duration: ClosedRange<Int>, _ fault: @escaping @Sendable (inout SeededRandom) -> ClusterFault
    ) -> Scenario {
        Scenario(name: name, summary: summary, isQuick: isQuick, dataMegabytes: dataMegabytes, hasRelays: hasRelays) {
            $0.then(fault(&$1), for: duration)
        }
    }
}

/// Puts faults one after the other, with times that the seed decides.
package struct FaultSequence {
    private(set) var steps: [Scenario.Step] = []
    /// When the next fault begins.
    private(set) var at = 2_500
    /// How long faults are to go on.
    let milliseconds: Int
    private var random: SeededRandom

    init(milliseconds: Int, random: SeededRandom) {
        self.milliseconds = milliseconds
        self.random = random
    }

    /// Adds a fault after the end of the one before and a rest.
    mutating func then(
        _ fault: ClusterFault, for duration: ClosedRange<Int>, rest: ClosedRange<Int> = 3_000...5_000
    ) {
        let lasts = Int.random(in: duration, using: &random)
        steps.append(Scenario.Step(atMilliseconds: at, forMilliseconds: lasts, fault: fault, overlaps: false))
        at += lasts + Int.random(in: rest, using: &random)
    }

    /// Adds faults in an order that the seed decides.
    mutating func shuffled(_ faults: [(ClusterFault, ClosedRange<Int>)], using random: inout SeededRandom) {
        for (fault, duration) in faults.shuffled(using: &random) { then(fault, for: duration) }
    }

    /// Adds a fault that begins while the one before lasts.
    mutating func during(_ fault: ClusterFault, for duration: ClosedRange<Int>) {
        guard let before = steps.last else { return then(fault, for: duration) }
        let begin = before.atMilliseconds + Int.random(in: 200...max(201, before.forMilliseconds / 2), using: &random)
        let lasts = Int.random(in: duration, using: &random)
        steps.append(Scenario.Step(atMilliseconds: begin, forMilliseconds: lasts, fault: fault, overlaps: true))
        at = max(at, begin + lasts + 3_000)
    }
}
