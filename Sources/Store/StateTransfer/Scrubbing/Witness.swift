import Basics
package import Coordinator
import LedgerStore
package import Raft
import Replica
import Synchronization

/// Computes the digest that another node's full backup must have, from this node's own tables and state.
final class Witness: Sendable {
    private struct Job {
        let index: LogIndex
        var answer = ScrubAnswer.working
        var task: Task<Void, Never>?
    }

    private let coordinator: Coordinator
    private let job = Mutex<Job?>(nil)

    init(coordinator: Coordinator) { self.coordinator = coordinator }

    /// Gives up the digest before it: one node makes the backups, one after the other.
    func begin(at index: LogIndex, bytesPerSecond: Int) async throws {
        let earlier = job.withLock { $0.take()?.task }
        earlier?.cancel()
        let point = try await coordinator.backupPoint(at: index)
        job.withLock { job in
            job = Job(index: index)
            job?.task = Task { [self] in
                let answer: ScrubAnswer
                do {
                    await earlier?.value
                    try await point.reach(within: ScrubExchange.reachTime)
                    let pace = Pace(bytesPerSecond: max(1, bytesPerSecond), share: coordinator.store.backgroundShare)
                    answer = .digest(try await coordinator.digest(of: point, pace: pace))
                } catch {
                    answer = .unable(reason: "\(error)")
                }
                self.job.withLock { if !Task.isCancelled { $0?.answer = answer } }
            }
        }
    }

    func answer(at index: LogIndex) -> ScrubAnswer {
        job.withLock { $0?.index == index ? $0?.answer : nil } ?? .missed
    }
}

extension ScrubExchange {
    /// Finds an entry at which this node and another voter stand still, and has the other one begin its digest. Without
    /// such a voter the point is wherever this node's database is.
    ///
    /// - Parameter dissenter: had another digest the last time, and is asked last.
    package func witnessedPoint(
        bytesPerSecond: Int, dissenter: NodeID?
    ) async throws -> (BackupPoint, witness: NodeID?) {
        let overview = replica.overview.current
        let voters = others.filter(overview.membership.isVoter)
        // The leader has enough to do.
        func rank(_ voter: NodeID) -> Int { voter == dissenter ? 2 : voter == overview.status.leader ? 1 : 0 }
        let source = installation.uncomparedSource
        for voter in voters.sorted(by: { rank($0) < rank($1) }) where voter.number != source {
            for attempt in Self.attempts {
                let index = try await upcomingIndex(attempt: attempt)
                guard let point = try? await coordinator.backupPoint(at: index) else { continue }
                // This node's applier stands still meanwhile.
                let answer = await ask(
                    voter, .witness(index: index.rawValue, bytesPerSecond: bytesPerSecond), within: .seconds(1))
                if case .unable = answer { break }
                if answer == .working, (try? await point.reach(within: Self.reachTime)) != nil { return (point, voter) }
            }
        }
        return (try await coordinator.backupPoint(at: nil), nil)
    }

    /// Nil if the witness has lost its digest, or has none by the deadline.
    package func digest(of witness: NodeID, at index: LogIndex, deadline: ContinuousClock.Instant) async throws
        -> String?
    {
        while .now < deadline {
            let answer = await ask(witness, .witnessed(index: index.rawValue))
            guard answer == .working else { return answer.digest }
            try await Task.sleep(for: .milliseconds(100))
        }
        return nil
    }
}
