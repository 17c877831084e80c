import Basics
internal import DequeModule
internal import Logging

/// Prepares the next segment and removes old ones on its own thread, so that no write waits for either.
///
/// A lack of space for the next segment is known long before that segment is needed: `isSpaceShort`. The keeper tries
/// again from time to time, and after each removal.
final class SegmentKeeper: SegmentSupply {
    private struct Jobs: Sendable {
        /// The segment to be prepared.
        var wanted: UInt64?
        var failed: (sequence: UInt64, error: RaftLogError)?
        var isPreparing = false
        var spare: SegmentFile?
        var isSpaceShort = false
        /// Whether `take` waits for space; otherwise it throws.
        var isPatient = false
        /// In this order, because a gap would make the directory unreadable.
        var removals = Deque<UInt64>()
        /// A removal has failed. The later ones must not overtake it, so they wait until the directory is opened again.
        var isRemovalBlocked = false
        var isStopping = false

        mutating func retry() {
            wanted = wanted ?? failed?.sequence
            failed = nil
        }

        mutating func nextJob() -> Job? {
            if let sequence = wanted {
                wanted = nil
                failed = nil
                isPreparing = true
                return .prepare(sequence)
            }
            if !isRemovalBlocked, let sequence = removals.popFirst() { return .remove(sequence) }
            return isStopping ? .stop : nil
        }
    }

    private enum Job {
        case prepare(UInt64)
        case remove(UInt64)
        case stop
    }

    private let directory: LogDirectory
    private let options: RaftLogOptions
    private let jobs: Monitor<Jobs>
    private let thread: DedicatedThread

    init(directory: LogDirectory, options: RaftLogOptions, spare: SegmentFile?) {
        let jobs = Monitor(Jobs(spare: spare))
        self.directory = directory
        self.options = options
        self.jobs = jobs
        thread = DedicatedThread(name: "redoubt-segment") {
            Self.work(jobs, directory: directory, options: options)
        }
    }

    var spareBytes: Int { jobs.withLock { $0.spare?.byteCount ?? 0 } }

    /// Whether a segment could not be made for lack of space, and none has been made since.
    var isSpaceShort: Bool { jobs.withLock { $0.isSpaceShort } }

    /// Whether `take` waits for space.
    func setPatient(_ isPatient: Bool) { jobs.update { $0.isPatient = isPatient } }

    func prepare(_ sequence: UInt64) {
        jobs.update { if $0.spare?.sequence != sequence { $0.wanted = sequence } }
    }

    func take(_ sequence: UInt64, minimumBytes: Int) throws(RaftLogError) -> SegmentFile {
        let prepared: Result<SegmentFile, RaftLogError> = jobs.wait { jobs in
            guard jobs.wanted == nil, !jobs.isPreparing else { return nil }
            if let spare = jobs.spare, spare.sequence == sequence {
                jobs.spare = nil
                return .success(spare)
            }
            precondition(jobs.failed?.sequence == sequence, "the next segment was asked for ahead of its use")
            guard let error = jobs.failed?.error else { return nil }
            return error.isLackOfSpace && jobs.isPatient ? nil : .failure(error)
        }
        let file = try prepared.get()
        return file.byteCount >= minimumBytes ? file : try grow(file, to: minimumBytes)
    }

    private func grow(_ file: SegmentFile, to byteCount: Int) throws(RaftLogError) -> SegmentFile {
        while true {
            do throws(RaftLogError) {
                let grown = try file.grown(to: byteCount)
                jobs.withLock { $0.isSpaceShort = false }
                return grown
            } catch {
                guard error.isLackOfSpace else { throw error }
                let isOver: Void? = jobs.wait(timeoutMilliseconds: options.segmentRetryMilliseconds) { jobs in
                    jobs.isSpaceShort = true
                    return jobs.isPatient ? nil : ()
                }
                if isOver != nil { throw error }
            }
        }
    }

    func remove(_ sequences: [UInt64]) {
        if !sequences.isEmpty { jobs.update { $0.removals.append(contentsOf: sequences) } }
    }

    /// Finishes all jobs and ends the thread.
    func stop() {
        jobs.update { $0.isStopping = true }
        thread.join()
    }

    private static func work(_ jobs: Monitor<Jobs>, directory: LogDirectory, options: RaftLogOptions) {
        while true {
            let job: Job
            if jobs.withLock({ $0.failed != nil && !$0.isStopping }) {
                guard
                    let next = jobs.wait(timeoutMilliseconds: options.segmentRetryMilliseconds, until: { $0.nextJob() })
                else {
                    jobs.withLock { $0.retry() }
                    continue
                }
                job = next
            } else {
                job = jobs.wait { $0.nextJob() }
            }
            switch job {
            case .prepare(let sequence): prepare(sequence, jobs, directory, options)
            case .remove(let sequence): remove(sequence, jobs, directory, options.logger)
            case .stop: return
            }
        }
    }

    private static func prepare(
        _ sequence: UInt64, _ jobs: Monitor<Jobs>, _ directory: LogDirectory, _ options: RaftLogOptions
    ) {
        let outcome = Result { () throws(RaftLogError) in
            try directory.createSegment(sequence, byteCount: options.segmentBytes, block: [])
        }
        let wasShort = jobs.update { jobs in
            defer {
                jobs.isPreparing = false
                switch outcome {
                case .success(let file):
                    jobs.spare = file
                    jobs.isSpaceShort = false
                case .failure(let error):
                    jobs.failed = (sequence, error)
                    jobs.isSpaceShort = error.isLackOfSpace
                }
            }
            return jobs.isSpaceShort
        }
        switch outcome {
        case .success:
            if wasShort { options.logger.notice("there is space for the next log segment again") }
        case .failure(let error):
            // One line is enough while the disk stays full.
            guard !wasShort || !error.isLackOfSpace else { return }
            options.logger.warning("the next log segment could not be prepared", metadata: ["error": "\(error)"])
        }
    }

    private static func remove(
        _ sequence: UInt64, _ jobs: Monitor<Jobs>, _ directory: LogDirectory, _ logger: Logger
    ) {
        do throws(RaftLogError) {
            try directory.removeSegment(sequence)
            jobs.withLock { $0.retry() }
        } catch {
            jobs.withLock { $0.isRemovalBlocked = true }
            logger.error("a compacted log segment could not be removed", metadata: ["error": "\(error)"])
        }
    }
}
