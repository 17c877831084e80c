internal import Basics
internal import Glibc
package import Raft
internal import RaftLog

/// Gives events to the core, and carries out the effects in their order.
extension Node {
    package func step(_ event: Event, payloads: [[UInt8]] = []) {
        guard core != nil else { return }
        if event != .tick { cluster.note("\(id) \(TraceText.of(event))") }
        cluster.steps += 1
        var effects = self.effects
        self.effects = []
        effects.removeAll(keepingCapacity: true)
        cluster.present = position
        core!.step(event, into: &effects)
        cluster.present = nil
        for effect in effects {
            perform(effect, event: event, payloads: payloads)
            // The effect may have ended the process.
            guard cluster.isSound, core != nil else { return }
        }
        self.effects = effects
        cluster.oracle.check(record, core: core!)
    }

    private func perform(_ effect: Effect, event: Event, payloads: [[UInt8]]) {
        switch effect {
        case .persist(let ticket, let hardState, let appended):
            persist(ticket, hardState, appended, event: event, payloads: payloads)
        case .resetLog(let ticket, let hardState, let index, let term):
            resetLog(ticket, hardState, index, term)
        case .send(let message, let after):
            if after <= durable || cluster.plan.defect == .sendsEarly {
                transmit(message)
            } else {
                cluster.saw(.heldMessage)
                held.append((message, after))
            }
        case .commit(let index):
            reportedCommit = index
            machine.hear(effect)
        case .proposalAccepted, .readReady, .readRefused: machine.hear(effect)
        case .proposalRefused(let refusal):
            switch refusal {
            case .notLeader: cluster.saw(.proposalRefused)
            case .tooMuchUncommitted: cluster.saw(.proposalOverBound)
            case .transferring: cluster.saw(.proposalWhileTransferring)
            }
            machine.hear(effect)
        case .statusChanged(let status):
            cluster.note("\(id) \(TraceText.of(status))")
            if status.role == .leader, !wasLeader { cluster.saw(.election) }
            if status.role != .leader, wasLeader { cluster.saw(.leaderSteppedDown) }
            wasLeader = status.role == .leader
            machine.hear(effect)
        case .compactionFloor(let index):
            compactionFloor = index
            compact()
        case .membershipAccepted, .membershipRefused, .membershipChanged, .transferEnded:
            membershipEffect(effect)
        case .snapshotWanted(let follower):
            cluster.note("\(id) wants a snapshot for \(follower)")
            cluster.saw(.snapshotWanted)
            cluster.after(random.skewed(typical: 20 * millisecond), on: self) { self.makeSnapshot() }
        case .storeChunk(let outline, let offset, let byteCount):
            store(outline, offset: offset, payloads.first ?? [], byteCount: byteCount)
        case .installSnapshot(let outline):
            cluster.after(random.skewed(typical: 50 * millisecond), on: self) { self.install(outline) }
        }
    }

    private func membershipEffect(_ effect: Effect) {
        cluster.note("\(id) \(effect)")
        switch effect {
        case .membershipAccepted: cluster.saw(.membershipAccepted)
        case .membershipRefused: cluster.saw(.membershipRefused)
        case .membershipChanged(let membership, let index, let isCommitted):
            if index < newestMembership { cluster.saw(.membershipTakenBack) }
            newestMembership = index
            if membership.isJoint, isCommitted { cluster.saw(.jointMembership) }
        case .transferEnded(let tag, let outcome):
            guard openTransfers.remove(tag) != nil else { return cluster.fail("\(id) ends transfer \(tag) twice") }
            switch outcome {
            case .done:
                cluster.saw(.transferDone)
                cluster.exercised(.transfer)
            case .refused: cluster.saw(.transferRefused)
            case .timedOut: cluster.saw(.transferTimedOut)
            }
        default: break
        }
    }

    // MARK: Writes

    private func persist(
        _ ticket: PersistTicket, _ hardState: HardState?, _ appended: AppendedEntries?, event: Event,
        payloads: [[UInt8]]
    ) {
        let entries = appended.map { join($0, of: event, payloads: payloads) } ?? []
        if let first = appended?.first, first <= log!.lastIndex { cluster.saw(.overwrittenSuffix) }
        cluster.oracle.wrote(record, ticket: ticket, hardState: hardState, entries: entries)
        guard cluster.isSound else { return }
        var hardState = hardState
        if cluster.plan.defect == .losesVotes { hardState?.vote = nil }
        log!.persist(ticket: ticket, hardState: hardState, entries: entries)
        if cluster.plan.defect == .trustsUnsyncedWrites {
            cluster.after(1, on: self) { self.becameDurable(ticket) }
        }
        beginCommit()
    }

    private func resetLog(_ ticket: PersistTicket, _ hardState: HardState?, _ index: LogIndex, _ term: Term) {
        cluster.saw(.logReset)
        cluster.note("\(id) resets its log to \(index)")
        cluster.oracle.wroteReset(record, ticket: ticket, hardState: hardState, index: index, term: term)
        cluster.oracle.learned(record, machine.saved.membership.membership, at: index)
        guard cluster.isSound else { return }
        log!.reset(ticket: ticket, hardState: hardState, baseIndex: index, baseTerm: term)
        beginCommit()
    }

    /// Adds the payloads to the entries that the core wants written.
    private func join(_ appended: AppendedEntries, of event: Event, payloads: [[UInt8]]) -> [LogEntry] {
        var firstPayload: LogIndex?
        if case .receive(let message) = event, case .append(let previousIndex, _, _, _, _) = message.body {
            firstPayload = previousIndex.next
        } else if case .propose = event {
            firstPayload = appended.first
        }
        var entries: [LogEntry] = []
        entries.reserveCapacity(appended.outlines.count)
        for (place, outline) in appended.outlines.enumerated() {
            let index = appended.first.advanced(by: place)
            let payload: [UInt8] =
                switch outline.kind {
                case .noop: []
                case .membership: outline.membership!.encode()
                case .command: payloads[index.distance(from: firstPayload!)]
                }
            precondition(payload.count == outline.byteCount, "an entry's payload has the size that the core knows")
            entries.append(LogEntry(index: index, term: outline.term, kind: outline.kind, payload: payload))
        }
        return entries
    }

    // MARK: Network

    func transmit(_ message: Message) {
        var payloads: [[UInt8]] = []
        switch message.body {
        case .append(let previousIndex, _, let entries, _, _) where !entries.isEmpty:
            do throws(RaftLogError) {
                let through = previousIndex.advanced(by: entries.count)
                let stored = try log!.entries(from: previousIndex.next, through: through, maxBytes: .max)
                // While the message was held, the log may have been overwritten or compacted. Then the message is
                // obsolete.
                guard stored.count == entries.count, zip(stored, entries).allSatisfy({ $0.term == $1.term }) else {
                    return
                }
                payloads = stored.map(\.payload)
            } catch .compacted {
                return
            } catch {
                return readFailed(error)
            }
        case .snapshotChunk(let outline, let offset, let byteCount):
            guard let file = outgoing.first(where: { $0.outline.id == outline.id }) else { return }
            payloads = [Array(file.bytes[offset..<offset + byteCount])]
        default: break
        }
        cluster.oracle.sent(message, by: record)
        cluster.transmit(message, payloads: payloads)
    }
}

/// A node's disk: group commits that take time, and what follows from them.
extension Node {
    /// Begins a group commit if there is none, and something to write.
    func beginCommit() {
        guard let log, !log.isCommitting, !isEnding else { return }
        do throws(RaftLogError) {
            guard let ticket = try log.beginCommit() else {
                if disk.isFull, !log.hasSpare() { cluster.saw(.writeWaitedForSpace) }
                return
            }
            writing = ticket
            writingSince = cluster.now
            var delay = cluster.isHostile ? random.skewed(typical: cluster.plan.shape.syncTime) : 200
            if stalledUntil > cluster.now {
                delay = max(delay, stalledUntil - cluster.now)
                if let fault = stallFault { cluster.exercised(fault: fault) }
            }
            cluster.after(delay, on: self) { if self.writing == ticket { self.finishCommit() } }
            cluster.wroteSomething(for: delay)
            if let doom {
                cluster.crash(self, doom.crash, downFor: doom.downFor, after: random.next(below: delay))
            }
        } catch {
            cluster.note("\(id) ends: \(error)")
            switch error {
            case .system(_, _, EIO): end(.failedSync)
            case .system(_, _, ENOSPC): end(.noSpace)
            default: cluster.fail("\(id) ends for a reason that no fault explains: \(error)")
            }
        }
    }

    /// The group commit under way is durable.
    func finishCommit() {
        let ticket = writing
        guard ticket > .none else { return }
        do throws(RaftLogError) { try log!.finishCommit() } catch {
            return cluster.fail("finishing a commit: \(error)")
        }
        writing = .none
        disk.settle()
        cluster.oracle.durable(record, through: ticket)
        // The log's thread reports to the loop, which may be busy.
        cluster.after(random.next(below: 300), on: self) { self.becameDurable(ticket) }
        beginCommit()
    }

    /// The loop sends the messages that have waited for this.
    func becameDurable(_ ticket: PersistTicket) {
        guard ticket > durable else { return }
        durable = ticket
        var free = 0
        while free < held.count, held[free].after <= ticket {
            transmit(held[free].message)
            guard isRunning, cluster.isSound else { return }
            free += 1
        }
        held.removeFirst(free)
        let isWrong = cluster.plan.defect == .reportsUnaskedWrites && cluster.now > second
        step(.persisted(isWrong ? PersistTicket(ticket.rawValue + 1_000) : ticket))
    }

    /// Reports changes of the disk's health to the core, on every tick.
    func watchDisk() {
        guard let log else { return }
        var found = DiskHealth.healthy
        if !log.hasSpare() {
            found = .full
        } else if writing > .none, cluster.now - writingSince > cluster.plan.shape.electionTimeout {
            found = .stalled
        }
        if found != .full, !log.isCommitting { beginCommit() }
        guard found != health else { return }
        health = found
        switch found {
        case .full:
            cluster.saw(.diskReportedFull)
            cluster.exercised(.fullDisk)
        case .stalled: cluster.saw(.diskReportedStalled)
        case .healthy: break
        }
        step(.disk(found))
    }

    /// Drops old segments of the log, but no entry that the durable state machine lacks or that follows a snapshot in
    /// use.
    func compact() {
        guard let log, cluster.plan.defect != .skipsEntries else { return }
        var bound =
            cluster.plan.shape.sparesLaggards ? min(compactionFloor, machine.durableIndex) : machine.durableIndex
        for snapshot in core!.snapshotsInUse { bound = min(bound, snapshot.index) }
        guard bound <= reportedCommit, bound > log.firstIndex,
            bound.distance(from: log.firstIndex) >= cluster.plan.shape.compactionEntries
        else {
            return
        }
        let before = log.firstIndex.previous
        do throws(RaftLogError) { try log.compact(through: bound) } catch {
            return cluster.fail("compaction: \(error)")
        }
        let dropped = log.firstIndex.previous
        guard dropped > before else { return }
        cluster.saw(.compaction)
        cluster.note("\(id) compacts through \(dropped)")
        cluster.oracle.compacted(record, through: dropped)
        cluster.after(0, on: self) { self.step(.compacted(through: dropped)) }
    }
}
