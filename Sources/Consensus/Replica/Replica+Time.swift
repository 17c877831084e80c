import Basics
import EventLoop
import Logging
import Raft
import RaftLog

/// Gives the core its ticks.
///
/// To wake for every tick is most of what an idle node would cost. So a node that has seen nothing but heartbeats for a
/// while sleeps through several ticks and counts them afterwards: a leader until its next heartbeats, a follower until it
/// gets them or has missed them. Any other event ends the sleep. Timeouts stay the same.
extension Replica {
    struct Sleep {
        let ticks: Int
        let startNanoseconds = monotonicNanoseconds()
    }

    /// After this time no election, read or handover is under way.
    private var isIdle: Bool { idleTicks >= 3 * options.raft.electionTicks }

    /// An idle leader sends up to three heartbeats together, and at least one in each third of an election timeout.
    private var idlePeriod: Int {
        let heartbeat = options.raft.heartbeatTicks
        return max(heartbeat, min(3 * heartbeat, options.raft.electionTicks / 3))
    }

    func timerFired() {
        let slept = sleep.take()
        pass(ticks: slept?.ticks ?? 1)
        if isIdle, core.status.role == .leader {
            fallAsleep(ticks: idlePeriod)
        } else if slept != nil {
            idleTicks = 0
            tickSteadily()
        }
    }

    /// To be called before the core gets the event.
    func keepTime(before event: Event) {
        var isHeartbeat = false
        switch event {
        case .tick, .compacted: return
        case .receive(let message):
            if case .heartbeatResponse = message.body { return }
            if case .heartbeat = message.body { isHeartbeat = message.from == core.status.leader }
        default: break
        }
        if !isHeartbeat { idleTicks = 0 }
        if let slept = sleep.take() {
            let milliseconds = Int(monotonicNanoseconds() - slept.startNanoseconds) / 1_000_000
            // No more than planned: a process that stood still must first read what has arrived.
            pass(ticks: min(slept.ticks, milliseconds / options.tickMilliseconds))
            tickSteadily()
        }
        if isIdle { fallAsleep(ticks: idlePeriod + options.raft.heartbeatTicks) }
    }

    func tickSteadily() {
        ticker?.start(afterMilliseconds: options.tickMilliseconds, everyMilliseconds: options.tickMilliseconds)
    }

    private func fallAsleep(ticks: Int) {
        sleep = Sleep(ticks: ticks)
        ticker?.start(afterMilliseconds: ticks * options.tickMilliseconds)
    }

    private func pass(ticks: Int) {
        let health = log.health(stallMilliseconds: options.diskStallMilliseconds)
        if health != diskHealth {
            logger.warning("the log's disk is \(health.rawValue)")
            diskHealth = health
            step(.disk(health))
        }
        for _ in 0..<ticks { step(.tick) }
        delegate?.timePassed()
        idleTicks += ticks
        if !isIdle || idleTicks % options.raft.electionTicks < ticks { renewOverview() }
    }
}
