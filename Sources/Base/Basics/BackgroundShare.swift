import Glibc
import Synchronization

/// Makes a node's background work give way to decisions.
///
/// Priorities can't do that, because much of the work happens in PostgreSQL. So every job works in pieces of a few
/// milliseconds, and calls `giveWay` after each. While decisions flow it then rests, so long that all jobs together keep
/// to about their share of the processors. Jobs that rest at the same time get equal parts of it, whatever the size of
/// their pieces. Payments in batches and from Kafka count as decisions. Without any, no job rests.
///
/// A resting job must hold no connection of a pool, no `ApplyHold`, and nothing that the sequencer waits for.
package final class BackgroundShare: Sendable {
    /// Decisions flow for one period after so many requests have come within one period. Entries would not do: while jobs
    /// take the processors, many requests share each of a few slow entries.
    private static let requestsOfFlow = 10
    /// The same for payments in batches.
    private static let paymentsOfFlow = 200
    private static let periodNanoseconds: Int64 = 2_000_000_000
    /// Threads work so long between two rests.
    private static let piece = Duration.milliseconds(2)
    /// A server that has hung for minutes is no reason to rest for an hour. This also bounds the wait for a job to stop.
    private static let longestRest = Duration.seconds(1)

    /// A share whose jobs never rest.
    package static let unlimited = BackgroundShare(cores: .infinity)

    private struct Jobs {
        /// The work of threads that is less than a piece so far.
        var unpaid = Duration.zero
        /// When the current rests end.
        var restEnds: [Int64] = []
    }

    /// Whether something comes often.
    private struct Flow: ~Copyable {
        /// Only the sequencer takes this lock, so it never waits for a job.
        private let period = Mutex((count: 0, since: Int64(0)))
        let until = Atomic(Int64.min)

        func note(_ count: Int, ofAtLeast least: Int, at time: Int64) {
            period.withLock { period in
                if time - period.since > periodNanoseconds { period = (count: 0, since: time) }
                period.count += count
                guard period.count >= least else { return }
                period = (count: 0, since: time)
                until.store(time + periodNanoseconds, ordering: .relaxed)
            }
        }
    }

    /// What a share has in common with its `withoutBatches`.
    private final class Load: Sendable {
        let jobs = Mutex(Jobs())
        let requests = Flow()
        let batches = Flow()
    }

    private let cores: Double
    private let now: @Sendable () -> Int64
    private let onRest: @Sendable (Duration) -> Void
    private let load: Load
    private let yieldsToBatches: Bool

    /// - Parameters:
    ///   - cores: how many the jobs may keep busy while decisions flow, such as 0.1.
    ///   - now: a monotonic clock, in nanoseconds.
    package init(
        cores: Double, now: @escaping @Sendable () -> Int64 = { monotonicNanoseconds() },
        onRest: @escaping @Sendable (Duration) -> Void = { _ in }
    ) {
        precondition(cores > 0, "a job without a share never ends")
        self.cores = cores
        self.now = now
        self.onRest = onRest
        load = Load()
        yieldsToBatches = true
    }

    private init(withoutBatches other: BackgroundShare) {
        cores = other.cores
        now = other.now
        onRest = other.onRest
        load = other.load
        yieldsToBatches = false
    }

    /// The same share for the writes and merges of the state. They grow with the payments, so batches would wait for them.
    package var withoutBatches: BackgroundShare { BackgroundShare(withoutBatches: self) }

    // MARK: Decisions

    /// To be called for each log entry, with the number of its requests whose clients wait for decisions.
    package func countDecisions(ofRequests count: Int = 1) {
        guard cores.isFinite, count > 0 else { return }
        load.requests.note(count, ofAtLeast: Self.requestsOfFlow, at: now())
    }

    /// To be called for each log entry too, with the number of its other payments.
    package func countBatches(ofPayments count: Int) {
        guard cores.isFinite, count > 0 else { return }
        load.batches.note(count, ofAtLeast: Self.paymentsOfFlow, at: now())
    }

    /// Whether decisions flow. Jobs that prefer large pieces then take small ones.
    package var isGivingWay: Bool {
        let time = now()
        return time < load.requests.until.load(ordering: .relaxed)
            || yieldsToBatches && time < load.batches.until.load(ordering: .relaxed)
    }

    // MARK: Jobs

    /// For a job on a thread that may block. It costs a system call, and counts the thread's processor time since the
    /// last call. Waiting for a disk or a backup's target therefore causes no rest.
    ///
    /// - Parameters:
    ///   - serverTime: what PostgreSQL has spent on the job meanwhile.
    ///   - isAwaited: for a job that decisions may come to wait for. True ends its rest, and its further work does not
    ///     count, not for the thread's next job either.
    package func giveWay(serverTime: Duration = .zero, unless isAwaited: Monitor<Bool>? = nil) {
        guard isGivingWay else { return }
        let work = ThreadTime.sinceLastCall() + serverTime
        if isAwaited?.withLock({ $0 }) == true { return }
        let due = load.jobs.withLock { jobs in
            jobs.unpaid += work
            return jobs.unpaid < Self.piece ? Duration.zero : exchange(&jobs.unpaid, with: .zero)
        }
        guard due > .zero else { return }
        let rest = beginRest(after: due)
        guard let isAwaited else { return blockThread(for: rest) }
        _ = isAwaited.wait(timeoutMilliseconds: Int(rest / .milliseconds(1))) { $0 ? true : nil }
    }

    /// For a task, whose piece counts with all the time since its `start`.
    ///
    /// - Parameter period: the least time from one start to the next, for a job that also has a rate.
    package func giveWay(since start: ContinuousClock.Instant, period: Duration = .zero) async throws {
        try Task.checkCancellation()
        let work = ContinuousClock.now - start
        let rest = max(beginRest(after: work), period - work)
        if rest > .zero { try await Task.sleep(for: rest) }
    }

    /// Returns how long to rest, for a job that has its own way to wait.
    package func beginRest(after work: Duration) -> Duration {
        guard isGivingWay else { return .zero }
        let time = now()
        let rest = load.jobs.withLock { jobs in
            jobs.restEnds.removeAll { $0 <= time }
            let ownCores = min(1, cores / Double(jobs.restEnds.count + 1))
            let rest = min(work * (1 / ownCores - 1), Self.longestRest)
            jobs.restEnds.append(time + rest.nanoseconds)
            return rest
        }
        onRest(rest)
        return rest
    }
}

/// The processor time of the calling thread.
private enum ThreadTime {
    /// Each thread keeps its last reading here, in the place of a pointer.
    private static let key: pthread_key_t = {
        var key = pthread_key_t()
        let status = pthread_key_create(&key, nil)
        precondition(status == 0, "no key for the threads' times")
        return key
    }()

    static func sinceLastCall() -> Duration {
        var time = timespec()
        clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time)
        let nanoseconds = time.tv_sec * 1_000_000_000 + time.tv_nsec
        let last = Int(bitPattern: pthread_getspecific(key))
        pthread_setspecific(key, UnsafeRawPointer(bitPattern: nanoseconds))
        return .nanoseconds(nanoseconds - last)
    }
}
