/// The leader's side of replication.
extension Raft {
    mutating func propose(byteCounts: [Int], term: Term) {
        precondition(!byteCounts.isEmpty, "a proposal holds at least one entry")
        guard role == .leader, term == hardState.term else {
            return effects.append(.proposalRefused(.notLeader(leader: leader)))
        }
        // More entries would only keep the successor from catching up.
        guard transfer == nil else { return effects.append(.proposalRefused(.transferring)) }
        let uncommitted = log.byteCount(after: commitIndex, through: log.lastIndex)
        let bytes = byteCounts.reduce(0) { $0 + $1 + LogOutline.entryOverheadBytes }
        guard uncommitted == 0 || uncommitted + bytes <= configuration.maxUncommittedBytes else {
            return effects.append(.proposalRefused(.tooMuchUncommitted))
        }
        let first = log.lastIndex.next
        for byteCount in byteCounts {
            log.append(EntryOutline(term: hardState.term, kind: .command, byteCount: byteCount))
        }
        effects.append(.proposalAccepted(first: first, count: byteCounts.count, term: hardState.term))
        persist(entriesFrom: first)
    }

    /// Sends each follower what it lacks and may be sent.
    mutating func serveFollowers() {
        for position in members.others {
            while leadership!.progress[position].maySend, leadership!.progress[position].next <= log.lastIndex {
                sendAppend(to: position)
            }
            if leadership!.progress[position].state == .snapshot { serveSnapshot(to: position) }
        }
    }

    /// One append from the follower's next entry on, empty if there is none.
    private mutating func sendAppend(to position: Int) {
        let next = leadership!.progress[position].next
        let previous = next.previous
        guard let previousTerm = log.term(at: previous) else {
            preconditionFailure("a follower is never sent what is compacted away")
        }
        let last =
            next <= log.lastIndex ? log.lastIndex(from: next, fitting: configuration.maxAppendBytes) : previous
        send(
            .append(
                previousIndex: previous, previousTerm: previousTerm,
                entries: log.outlines(from: next, through: last), commit: commitIndex,
                compactionFloor: compactionFloor),
            to: members.ids[position])
        leadership!.progress[position].sent(
            through: last, byteCount: log.byteCount(after: previous, through: last), commit: commitIndex)
    }

    mutating func appendAccepted(matchIndex: LogIndex, from position: Int) {
        guard role == .leader else { return }
        precondition(matchIndex <= log.lastIndex, "a follower matches only what its leader has")
        leadership!.progress[position].accepted(through: matchIndex, base: log.baseIndex)
    }

    mutating func appendRejected(
        previousIndex: LogIndex, hintIndex: LogIndex, hintTerm: Term, from position: Int
    ) {
        guard role == .leader else { return }
        let hint = log.lastEntry(atOrBefore: hintIndex, termAtMost: hintTerm).index
        let rejection = leadership!.progress[position].rejected(
            previous: previousIndex, hint: hint, base: log.baseIndex)
        if rejection == .triesEarlier { sendAppend(to: position) }
    }

    /// Commits what a quorum has on disk, if the last of it is of this term: entries of earlier terms are committed by
    /// an entry that follows them, never by counting (§3.6.2). The leader's own disk is counted like any other.
    ///
    /// The quorum is that of the newest membership, though its entry may not be committed: it took effect when it was
    /// appended. A leader that is leaving is no voter there, and does not count its own disk (B49).
    mutating func advanceCommit() {
        let reached = members.quorum.reachedIndex { position in
            position == members.own ? durableIndex : leadership!.progress[position].match
        }
        guard reached > commitIndex, log.term(at: reached) == hardState.term else { return }
        commitIndex = reached
    }

    mutating func raiseCompactionFloor() {
        let lowest = members.lowestIndex { position in
            position == members.own ? durableIndex : leadership!.progress[position].match
        }
        compactionFloor = max(compactionFloor, min(lowest, commitIndex))
    }

    // MARK: Heartbeats

    mutating func sendHeartbeats() {
        for position in members.others { sendHeartbeat(to: position) }
    }

    /// Tells the followers that do not know it yet what is committed. Under load the next append says it; if there is
    /// none within a tick, this does.
    mutating func announceCommit() {
        for position in members.others {
            let known = min(leadership!.progress[position].match, commitIndex)
            if known > leadership!.progress[position].toldCommit { sendHeartbeat(to: position) }
        }
    }

    /// Announces no more of the commit index than the follower is known to have.
    private mutating func sendHeartbeat(to position: Int) {
        let commit = min(leadership!.progress[position].match, commitIndex)
        leadership!.progress[position].told(commit: commit)
        send(
            .heartbeat(commit: commit, round: leadership!.quorumCheck.round, compactionFloor: compactionFloor),
            to: members.ids[position])
    }

    /// The follower is alive. If everything that was sent to it was lost, it is sent again from its last known match.
    mutating func heartbeatAnswered(round: UInt64, mayLead: Bool, from position: Int) {
        guard role == .leader else { return }
        leadership!.progress[position].activity.mayLead = mayLead
        if leadership!.progress[position].shouldProbe(base: log.baseIndex) { sendAppend(to: position) }
        askAboutSnapshot(position)
        confirmReads(round: round, from: position)
    }
}

// MARK: - Follower

/// The follower's side of replication.
extension Raft {
    mutating func append(
        _ entries: [EntryOutline], after previousIndex: LogIndex, previousTerm: Term, commit: LogIndex
    ) {
        // While the state machine is being replaced, committed entries could not be applied. The leader asks again.
        guard !isInstalling else { return }
        let through = previousIndex.advanced(by: entries.count)
        if previousIndex >= commitIndex {
            guard log.term(at: previousIndex) == previousTerm else { return reject(after: previousIndex, previousTerm) }
        } else {
            checkCommitted(entries, after: previousIndex)
        }
        // The leader has all that is committed here, so only later entries matter. Earlier ones may be compacted.
        let known = max(previousIndex, commitIndex)
        let unknown = entries.dropFirst(known.distance(from: previousIndex))
        guard take(unknown, after: known) else { return }
        let matched = max(through, known)
        matchedIndex = max(matchedIndex, matched)
        commitIndex = max(commitIndex, min(commit, matched))
        // What is not durable yet is acknowledged when it is.
        if durableIndex >= through { acknowledge() }
    }

    /// Writes those of `entries` that the log does not have, in the place of any that disagree, all in one write: a
    /// crash between a truncation and its append would lose entries that are acknowledged.
    ///
    /// False if there is no room for them; then none is taken, nothing is answered, and the leader will ask again.
    private mutating func take(_ entries: ArraySlice<EntryOutline>, after known: LogIndex) -> Bool {
        var index = known
        for position in entries.indices {
            index = index.next
            if log.term(at: index) == entries[position].term { continue }
            precondition(index > commitIndex, "a committed entry is never replaced")
            precondition(index > matchedIndex, "a leader never replaces an entry of its own log")
            guard disk != .full else { return false }
            log.truncate(from: index)
            for outline in entries[position...] { log.append(outline) }
            persist(entriesFrom: index)
            followMembership()
            return true
        }
        return true
    }

    private func checkCommitted(_ entries: [EntryOutline], after previousIndex: LogIndex) {
        let last = min(previousIndex.advanced(by: entries.count), commitIndex)
        guard last > previousIndex, let term = log.term(at: last) else { return }
        precondition(
            entries[last.distance(from: previousIndex) - 1].term == term,
            "an append agrees with all that is committed")
    }

    private mutating func reject(after previousIndex: LogIndex, _ previousTerm: Term) {
        let hint = log.lastEntry(atOrBefore: previousIndex, termAtMost: previousTerm)
        send(
            .appendRejected(previousIndex: previousIndex, hintIndex: hint.index, hintTerm: hint.term),
            to: leader!)
    }

    /// A heartbeat announces what is committed, but never more than this node has acknowledged.
    mutating func heartbeat(commit: LogIndex, round: UInt64) {
        // This is no precondition, because a release build would not print its message.
        guard commit <= log.lastIndex else {
            fatalError("the log ends at \(log.lastIndex), but had acknowledged \(commit): this disk has lost entries")
        }
        commitIndex = max(commitIndex, commit)
        send(.heartbeatResponse(round: round, mayLead: isFitToLead), to: leader!)
    }

    /// More of the log has become durable.
    mutating func acknowledgeDurable() {
        guard leader != nil, min(durableIndex, matchedIndex) > acknowledgedIndex else { return }
        acknowledge()
    }

    mutating func acknowledge() {
        acknowledgedIndex = min(durableIndex, matchedIndex)
        send(.appendAccepted(matchIndex: acknowledgedIndex), to: leader!)
    }
}
