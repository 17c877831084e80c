internal import Basics
internal import Glibc
internal import Synchronization

/// Runs many seeds on many threads; each simulated cluster belongs to one thread.
package struct Batch: Sendable {
    package var seeds: ClosedRange<UInt64>
    package var jobs: Int
    package var subject = Subject.consensus
    package var defect = DriverDefect.none
    /// The batch stops after this many failures.
    package var maxFailures = 10

    package init(seeds: ClosedRange<UInt64>, jobs: Int) {
        self.seeds = seeds
        self.jobs = jobs
    }

    package func plan(of seed: UInt64) -> Plan {
        var plan = subject.plan(seed)
        plan.defect = defect
        return plan
    }

    package func run() -> BatchSummary {
        let start = ContinuousClock.now
        let state = Monitor((next: Optional(seeds.lowerBound), summary: BatchSummary(counted: subject.counted)))
        GuardedThread.runAll(subject, jobs: jobs, tracing: false) {
            let seed = state.withLock { state -> UInt64? in
                guard let seed = state.next, state.summary.failures.count < maxFailures else { return nil }
                state.next = seed < seeds.upperBound ? seed + 1 : nil
                return seed
            }
            return seed.map(plan)
        } done: { result in
            state.withLock { $0.summary.add(result) }
        }
        var summary = state.withLock { $0.summary }
        summary.wallSeconds = (ContinuousClock.now - start) / .seconds(1)
        return summary
    }
}

/// The results of a batch.
package struct BatchSummary: Sendable {
    package struct Failure: Sendable {
        package var seed: UInt64
        package var what: String
    }

    /// The rarest events come in one seed of a hundred, so a smaller batch of random seeds may lack one by chance.
    private static let seedsForCoverage = 2_000

    /// See `Subject`.
    package let counted: [String]?
    package private(set) var seeds = 0
    package private(set) var steps = 0
    package private(set) var simulatedSeconds = 0.0
    package private(set) var calls = 0
    /// Histories whose check was given up.
    package private(set) var undecided = 0
    package private(set) var longestPeaceSeconds = 0.0
    package private(set) var coverage = Coverage()
    package private(set) var failures: [Failure] = []
    package fileprivate(set) var wallSeconds = 0.0

    fileprivate init(counted: [String]?) { self.counted = counted }

    fileprivate mutating func add(_ result: SimulationResult) {
        seeds += 1
        steps += result.steps
        simulatedSeconds += Double(result.simulated) / Double(second)
        calls += result.calls
        undecided += result.undecided
        longestPeaceSeconds = max(longestPeaceSeconds, Double(result.peace) / Double(second))
        coverage.add(result.coverage)
        if let failure = result.failure { failures.append(Failure(seed: result.seed, what: failure)) }
    }

    /// Simulated seconds in a second.
    package var ratio: Double { wallSeconds > 0 ? simulatedSeconds / wallSeconds : 0 }

    /// Faults and events that any large batch should contain, and this one does not: it proves less than it seems to.
    package var unexercised: [String] { seeds >= Self.seedsForCoverage ? absent : [] }

    /// The faults and events that did not happen, whatever the batch's size.
    package var absent: [String] {
        if let counted { return counted.filter { coverage.counts[$0] == nil } }
        return FaultKind.allCases.filter { coverage.exercised($0) == 0 }.map { "fault \($0)" }
            + CoverageEvent.allCases.filter { coverage[$0] == 0 }.map { "event \($0)" }
    }

    package var isGood: Bool { failures.isEmpty && unexercised.isEmpty }
}

/// The result of one simulated cluster.
package struct SimulationResult: Sendable {
    package var seed: UInt64
    /// The first thing that was wrong; nil if nothing was.
    package var failure: String?
    package var steps = 0
    package var simulated: Microseconds = 0
    package var peace: Microseconds = 0
    package var calls = 0
    package var undecided = 0
    package var coverage = Coverage()
    package var trace: Trace?
}

package enum Simulation {
    /// Runs a plan on the calling thread.
    package static func run(_ plan: Plan, of subject: Subject = .consensus, tracing: Bool = false) -> SimulationResult {
        run(SimulatedCluster(plan, of: subject, tracing: tracing))
    }

    fileprivate static func run(_ cluster: SimulatedCluster) -> SimulationResult {
        cluster.run()
        var result = SimulationResult(seed: cluster.plan.seed, failure: cluster.complaint)
        cluster.workload.judge(&result)
        result.steps = cluster.steps
        result.simulated = cluster.now
        result.peace = cluster.now - cluster.peaceBegan
        result.coverage = cluster.coverage
        result.trace = cluster.trace
        return result
    }

    /// Runs a plan on a thread that survives traps and has a time limit.
    package static func runGuarded(_ plan: Plan, of subject: Subject = .consensus, tracing: Bool) -> SimulationResult {
        let work = Monitor((plan: Optional(plan), result: SimulationResult?.none))
        GuardedThread.runAll(subject, jobs: 1, tracing: tracing) {
            work.withLock { work in
                defer { work.plan = nil }
                return work.plan
            }
        } done: { result in
            work.withLock { $0.result = result }
        }
        return work.withLock { $0.result! }
    }
}

/// A thread for simulations. A trap in the tested code ends only this thread, not the process: the thread is parked
/// where it is, the cluster stays as it was at that moment, and its seed is reported like any other failure.
private final class GuardedThread: @unchecked Sendable {
    /// A simulation that takes longer hangs.
    private static let limitSeconds: Int64 = 60

    /// The signal that ended the thread, or zero.
    private let signal = Atomic<Int32>(0)
    /// The cluster that the thread runs. Other threads may use it only when `signal` isn't zero.
    private nonisolated(unsafe) var cluster: SimulatedCluster?
    /// When the present simulation began; zero if there is none.
    private let began = Atomic<Int64>(0)
    private let seed = Atomic<UInt64>(0)
    private nonisolated(unsafe) var thread: DedicatedThread?

    /// Runs plans on several threads until `next` has none. Returns when all are done; a lost thread is replaced.
    static func runAll(
        _ subject: Subject, jobs: Int, tracing: Bool, next: @escaping @Sendable () -> Plan?,
        done: @escaping @Sendable (SimulationResult) -> Void
    ) {
        let finished = Monitor(0)
        func start() -> GuardedThread {
            GuardedThread { thread in
                while let plan = next() { done(thread.run(plan, of: subject, tracing: tracing)) }
                finished.update { $0 += 1 }
            }
        }
        var threads = (0..<jobs).map { _ in start() }
        while finished.wait(timeoutMilliseconds: 50, until: { $0 >= jobs ? true : nil }) == nil {
            for place in threads.indices {
                guard let loss = threads[place].loss() else { continue }
                done(loss)
                threads[place] = start()
            }
        }
        for thread in threads { thread.thread?.join() }
    }

    private init(_ body: @escaping @Sendable (GuardedThread) -> Void) {
        _ = Self.isArmed
        // The thread keeps this object alive; a parked thread keeps it forever.
        let reference = Unmanaged.passRetained(self)
        thread = DedicatedThread(name: "simulation") {
            let owner = reference.takeUnretainedValue()
            pthread_setspecific(Self.key, reference.toOpaque())
            body(owner)
            pthread_setspecific(Self.key, nil)
            reference.release()
        }
    }

    private func run(_ plan: Plan, of subject: Subject, tracing: Bool) -> SimulationResult {
        let cluster = SimulatedCluster(plan, of: subject, tracing: tracing)
        self.cluster = cluster
        seed.store(plan.seed, ordering: .relaxed)
        began.store(monotonicNanoseconds(), ordering: .releasing)
        defer {
            began.store(0, ordering: .releasing)
            self.cluster = nil
        }
        return Simulation.run(cluster)
    }

    /// The result of a simulation that has trapped or hangs. Then the thread is lost.
    private func loss() -> SimulationResult? {
        let began = began.load(ordering: .acquiring)
        let signal = signal.load(ordering: .acquiring)
        var result = SimulationResult(seed: seed.load(ordering: .relaxed))
        guard signal != 0 else {
            guard began != 0, monotonicNanoseconds() - began > Self.limitSeconds * 1_000_000_000 else { return nil }
            result.failure = "hangs: no end after \(Self.limitSeconds) s"
            return result
        }
        let name = String(cString: strsignal(signal))
        let place = cluster?.present.flatMap { position in cluster.map { "the core of \($0.nodes[position].id)" } }
        result.failure = "trap (\(name)) in \(place ?? "a state machine or the harness")"
        result.simulated = cluster?.now ?? 0
        result.trace = cluster?.trace
        result.trace?.add("VIOLATION: \(result.failure!)", at: result.simulated)
        return result
    }

    private static let key: pthread_key_t = {
        var key = pthread_key_t()
        precondition(pthread_key_create(&key, nil) == 0, "no thread-specific key")
        return key
    }()

    private static let isArmed: Bool = {
        _ = key
        // SIGBUS is left to the state's store, whose tests share the process. A simulation maps no file.
        for number in [SIGILL, SIGTRAP, SIGSEGV, SIGABRT, SIGFPE] {
            var action = sigaction()
            action.__sigaction_handler.sa_handler = { number in
                guard let slot = pthread_getspecific(GuardedThread.key) else {
                    // Another thread: as if there were no handler.
                    Glibc.signal(number, SIG_DFL)
                    raise(number)
                    return
                }
                Unmanaged<GuardedThread>.fromOpaque(slot)._withUnsafeGuaranteedRef {
                    $0.signal.store(number, ordering: .releasing)
                }
                while true { pause() }
            }
            sigaction(number, &action, nil)
        }
        return true
    }()
}
