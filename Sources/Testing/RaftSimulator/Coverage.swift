/// What should happen in any large batch, beside the planned faults.
package enum CoverageEvent: CaseIterable, Sendable {
    case election, leaderSteppedDown, heldMessage, overwrittenSuffix, compaction, segmentRotation
    case messageLost, messageDuplicated, messageReordered, linkOverflow
    case unsyncedWritesLost, tornTail, crashDuringRecovery, damageFound, logReadFromDisk
    case proposal, proposalRefused, proposalOverBound, read, forwardedRead, readRefused
    case membershipAccepted, membershipRefused, jointMembership, learnerPromoted, memberReplaced, memberRemoved
    case membershipTakenBack, transferDone, transferRefused, transferTimedOut, proposalWhileTransferring
    case snapshotWanted, snapshotSent, snapshotInstalled, snapshotFailed, logReset, crashDuringInstall,
        installFinishedAtStart
    case diskReportedStalled, diskReportedFull, writeWaitedForSpace
    case requestRetried, repeatedRequestDropped, outcomeUnknown, peerLost
}

/// How often each event and each fault has happened.
package struct Coverage: Sendable {
    private var events: [CoverageEvent: Int] = [:]
    private var planned: [FaultKind: Int] = [:]
    private var exercised: [FaultKind: Int] = [:]

    /// What a workload has counted, by name.
    package internal(set) var counts: [String: Int] = [:]

    package subscript(event: CoverageEvent) -> Int { events[event, default: 0] }
    package func planned(_ kind: FaultKind) -> Int { planned[kind, default: 0] }
    /// Faults that have had an effect.
    package func exercised(_ kind: FaultKind) -> Int { exercised[kind, default: 0] }

    mutating func saw(_ event: CoverageEvent) { events[event, default: 0] += 1 }
    mutating func plan(_ kind: FaultKind) { planned[kind, default: 0] += 1 }
    mutating func exercise(_ kind: FaultKind) { exercised[kind, default: 0] += 1 }

    mutating func add(_ other: Coverage) {
        counts.merge(other.counts, uniquingKeysWith: +)
        events.merge(other.events, uniquingKeysWith: +)
        planned.merge(other.planned, uniquingKeysWith: +)
        exercised.merge(other.exercised, uniquingKeysWith: +)
    }
}
