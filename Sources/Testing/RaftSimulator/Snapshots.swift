internal import Basics
internal import Raft
internal import RaftLog

/// A snapshot, or the part of it that has arrived.
struct SimulatedSnapshot {
    var outline: SnapshotOutline
    var bytes: [UInt8]
}

/// A node's snapshots: made when the core wants one, received in pieces, installed as a whole.
extension Node {
    // MARK: Sending

    func makeSnapshot() {
        let using = core!.snapshotsInUse.map(\.id)
        outgoing.removeAll { !using.contains($0.outline.id) }
        let saved = machine.saved
        // Nothing is durable yet, or the log begins after it.
        guard saved.index > .zero, saved.index.next >= log!.firstIndex, var bytes = machine.snapshot() else {
            return step(.snapshotUnavailable)
        }
        let outline = SnapshotOutline(
            id: random.next(), index: saved.index, term: saved.term, membership: saved.membership.membership,
            byteCount: bytes.count)
        cluster.note("\(id) makes snapshot \(TraceText.name(outline.id)) of \(outline.index)")
        cluster.saw(.snapshotSent)
        if cluster.rotsNextSnapshot {
            cluster.rotsNextSnapshot = false
            bytes[random.next(below: bytes.count)] ^= 1
        }
        outgoing.append(SimulatedSnapshot(outline: outline, bytes: bytes))
        step(.snapshotReady(outline))
    }

    // MARK: Receiving

    func store(_ outline: SnapshotOutline, offset: Int, _ piece: [UInt8], byteCount: Int) {
        precondition(piece.count == byteCount, "a chunk has the bytes that it names")
        if incoming?.outline.id != outline.id {
            incoming = SimulatedSnapshot(outline: outline, bytes: [])
            incomingDurable = 0
        }
        let end = incoming!.bytes.count
        if offset <= end, offset + byteCount > end {
            incoming!.bytes.append(contentsOf: piece[(end - offset)...])
        }
        let delay = max(random.skewed(typical: cluster.plan.shape.syncTime), stalledUntil - cluster.now)
        let through = incoming!.bytes.count
        cluster.after(delay, on: self) { self.chunkStored(outline.id, through: through) }
    }

    func chunkStored(_ snapshot: UInt64, through: Int) {
        guard let incoming, incoming.outline.id == snapshot, incoming.bytes.count >= through else { return }
        incomingDurable = max(incomingDurable, through)
        step(.chunkStored(id: snapshot, through: incomingDurable))
    }

    func install(_ outline: SnapshotOutline) {
        guard let file = incoming, file.outline.id == outline.id, core!.incomingSnapshot?.id == outline.id else {
            return
        }
        incoming = nil
        guard file.bytes.count == outline.byteCount, machine.install(file.bytes, outline) else {
            cluster.note("\(id) finds snapshot \(TraceText.name(outline.id)) damaged")
            cluster.saw(.snapshotFailed)
            cluster.exercised(.snapshotRot)
            return step(.snapshotFailed(id: outline.id))
        }
        cluster.saw(.snapshotInstalled)
        cluster.note("\(id) installs snapshot \(TraceText.name(outline.id)) of \(outline.index)")
        if core!.membershipIndex < outline.index, core!.incomingSnapshot != nil {
            cluster.oracle.learned(record, outline.membership, at: outline.index)
        }
        guard cluster.isSound else { return }
        if cluster.isHostile, random.chance(percent: 15) {
            // The crash comes before the log is reset to the snapshot.
            cluster.saw(.crashDuringInstall)
            let time = random.within(1...2) * cluster.plan.shape.electionTimeout
            cluster.crash(self, .power, downFor: time, after: 0)
        }
        step(.snapshotInstalled(id: outline.id))
    }
}
