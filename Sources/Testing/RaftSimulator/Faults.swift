internal import Basics
internal import Raft

/// Faults begin, take effect, and end.
extension SimulatedCluster {
    func begin(fault index: Int) {
        let fault = plan.faults[index]
        note("FAULT \(index): \(fault)")
        let time = fault.lasting
        let node = resolve(fault.target)
        switch fault.kind {
        case .kill: strike(node, index) { doom($0, .process, downFor: time) }
        case .powerLoss: strike(node, index) { doom($0, .power, downFor: time) }
        case .blackout:
            pendingBlackout = (index, time)
            scheduleBlackout(of: index, after: second)
        case .pause:
            strike(node, index) { node in
                guard node.state == .up else { return }
                node.state = .paused
                after(time) { self.resume(node) }
            }
        case .slowApply:
            node?.slowApplyUntil = now + time
            node?.slowApplyFault = index
        case .falseAlarm:
            strike(node, index) { node in
                for other in nodes where other !== node && other.isRunning && faultRandom.chance(percent: 70) {
                    reportLoss(of: node, to: other, after: faultRandom.next(below: 20_000))
                }
            }
        case .isolation, .split, .oneWay, .mute, .deaf, .bridge: cut(fault.kind, around: node, index)
        case .flapping:
            cut([.isolation, .split, .oneWay, .bridge][fault.choice % 4], around: node, index)
            flap(index, every: 1 + time / (3 + fault.choice / 4 % 28))
        case .slowNetwork:
            network.slowness = (1 + fault.choice % 2) * plan.shape.electionTimeout
            after(time) { self.network.slowness = 0 }
        case .clog:
            network.clogs.append(Network.Clog(fault: index, from: fault.from, to: fault.to, until: now + time))
            after(time) { self.network.clogs.removeAll { $0.fault == index } }
        case .loss:
            network.lossPercent = 5 + fault.choice % 66
            after(time) { self.network.lossPercent = 0 }
        case .duplication:
            network.duplicationPercent = 5 + fault.choice % 66
            after(time) { self.network.duplicationPercent = 0 }
        case .stalledDisk:
            node?.stalledUntil = now + time
            node?.stallFault = index
        case .fullDisk:
            node?.disk.isFull = true
            after(3 * second + 4 * time) { node?.disk.isFull = false }
        case .syncError:
            node?.disk.failsNextSync = true
            node?.downTime = time
        case .bitRot: if let node { rot(node, segment: fault.choice, downFor: time) }
        case .wipe: if let node { wipe(node, index, downFor: time) }
        case .snapshotRot: rotSnapshot(of: node)
        case .membershipChange: want(voters: fault.from, index)
        case .transfer:
            guard let leader else { return }
            lastTag += 1
            leader.openTransfers.insert(lastTag)
            leader.step(.transferLeadership(to: fault.target == .leader ? nil : node?.id, tag: lastTag))
        case .maintenance:
            strike(node, index) { node in
                node.isUnderMaintenance = true
                node.step(.mayLead(false))
                after(time) {
                    guard self.isHostile, node.isUnderMaintenance else { return }
                    node.isUnderMaintenance = false
                    node.step(.mayLead(true))
                }
            }
        }
    }

    private func flap(_ index: Int, every period: Microseconds) {
        after(period) {
            guard self.isHostile, self.network.cuts.contains(where: { $0.fault == index }) else { return }
            self.network.flap(fault: index)
            self.flap(index, every: period)
        }
    }

    // MARK: Coverage

    func exercised(fault index: Int) {
        guard index < wasExercised.count, !wasExercised[index] else { return }
        wasExercised[index] = true
        coverage.exercise(plan.faults[index].kind)
    }

    /// The last fault of this kind has had an effect.
    func exercised(_ kind: FaultKind) {
        guard let index = plan.faults.lastIndex(where: { $0.time <= now && $0.kind == kind }) else { return }
        exercised(fault: index)
    }

    // MARK: Nodes

    private func resolve(_ target: NodeSelector) -> Node? {
        switch target {
        case .node(let position): return nodes[position % nodes.count]
        case .leader: return leader
        case .follower(let place):
            let others = nodes.filter { $0.isRunning && $0 !== leader }
            return others.isEmpty ? nil : others[place % others.count]
        }
    }

    /// The leader of the latest term.
    var leader: Node? {
        nodes.filter { $0.core?.status.role == .leader }.max { $0.core!.term < $1.core!.term }
    }

    private func strike(_ node: Node?, _ index: Int, _ body: (Node) -> Void) {
        guard let node, node.isRunning else { return }
        exercised(fault: index)
        body(node)
    }

    /// A group commit has begun that takes this long.
    func wroteSomething(for time: Microseconds) {
        guard let pendingBlackout else { return }
        scheduleBlackout(of: pendingBlackout.fault, after: faultRandom.next(below: time))
    }

    private func scheduleBlackout(of fault: Int, after delay: Microseconds) {
        after(delay) {
            guard self.isHostile, let blackout = self.pendingBlackout, blackout.fault == fault else { return }
            self.pendingBlackout = nil
            self.exercised(fault: fault)
            for node in self.nodes where node.isRunning { self.crash(node, .power, downFor: blackout.downFor) }
        }
    }

    /// Most crashes come during a write, which a random moment would seldom hit.
    private func doom(_ node: Node, _ crash: SimulatedDisk.Crash, downFor time: Microseconds) {
        guard faultRandom.chance(percent: 75) else { return self.crash(node, crash, downFor: time) }
        node.doom = (crash, time)
        self.crash(node, crash, downFor: time, after: second)
    }

    func crash(_ node: Node, _ kind: SimulatedDisk.Crash, downFor time: Microseconds, after delay: Microseconds) {
        let run = node.run
        after(delay) {
            if self.isHostile, node.run == run, node.isRunning { self.crash(node, kind, downFor: time) }
        }
    }

    private func crash(_ node: Node, _ kind: SimulatedDisk.Crash, downFor time: Microseconds) {
        note("\(node.id) crashes (\(kind))")
        node.stop(kind)
        reportLoss(of: node)
        restart(node, after: time)
    }

    /// The process ends by itself.
    func end(_ node: Node, _ cause: Node.EndCause) {
        switch cause {
        case .read: node.stop(.process)
        case .noSpace:
            exercised(.fullDisk)
            node.stop(.process)
        case .failedSync:
            exercised(.syncError)
            node.stop(nil)
            node.disk.crashAfterFailedSync()
        }
        reportLoss(of: node)
        restart(node, after: max(node.downTime, plan.shape.electionTimeout))
    }

    func restart(_ node: Node, after time: Microseconds) {
        let run = node.run
        after(time) { if node.run == run, node.state == .down { node.start() } }
    }

    /// Unless the node has another life by then.
    func beginLife(of node: Node, after time: Microseconds) {
        let id = node.id
        after(time) {
            if self.isHostile, node.id == id, [.wiped, .refusing, .absent].contains(node.state) { node.beginLife() }
        }
    }

    /// The kernel of a dead process closes its connections, unless they are cut.
    private func reportLoss(of node: Node) {
        guard faultRandom.chance(percent: 60) else { return }
        for other in nodes where other !== node && other.isRunning && faultRandom.chance(percent: 80) {
            guard !network.isCut(from: node.position, to: other.position) else { continue }
            reportLoss(of: node, to: other, after: 100 + faultRandom.next(below: 3_000))
        }
    }

    private func reportLoss(of node: Node, to other: Node, after delay: Microseconds) {
        let id = node.id
        after(delay, on: other) {
            self.saw(.peerLost)
            other.step(.peerLost(id))
        }
    }

    func resume(_ node: Node) {
        guard node.state == .paused else { return }
        note("\(node.id) goes on")
        node.state = .up
        let backlog = node.backlog
        node.backlog = []
        for action in backlog { at(now, in: node, action) }
    }

    // MARK: Disks

    private func rot(_ node: Node, segment: Int, downFor time: Microseconds) {
        guard mayLose(node), let place = node.disk.rot(segmentAt: segment) else { return }
        note("\(node.id): a bit flips in segment \(place.sequence) at \(place.offset)")
        lostMembers.insert(node.id)
        beginLife(of: node, after: time + plan.shape.electionTimeout)
        guard node.isRunning else { return }
        node.stop(.process)
        restart(node, after: time)
    }

    private func wipe(_ node: Node, _ index: Int, downFor time: Microseconds) {
        guard mayLose(node) else { return }
        exercised(fault: index)
        note("\(node.id) loses its disk")
        lostMembers.insert(node.id)
        node.loseDisk()
        reportLoss(of: node)
        beginLife(of: node, after: time)
    }

    private func rotSnapshot(of target: Node?) {
        guard let node = nodes.first(where: { $0.incoming?.bytes.isEmpty == false }) ?? target else { return }
        if node.incoming != nil, !node.incoming!.bytes.isEmpty {
            node.incoming!.bytes[faultRandom.next(below: node.incoming!.bytes.count)] ^= 1
        } else if !node.outgoing.isEmpty {
            let place = faultRandom.next(below: node.outgoing.count)
            node.outgoing[place].bytes[faultRandom.next(below: node.outgoing[place].bytes.count)] ^= 1
        } else {
            rotsNextSnapshot = true
        }
    }

    // MARK: Connections

    private func cut(_ kind: FaultKind, around node: Node?, _ index: Int) {
        let fault = plan.faults[index]
        let target = node.map { UInt32(1) << UInt32($0.position) } ?? 0
        // For each sender the receivers that do not hear it.
        let blocked = nodes.indices.map { position -> UInt32 in
            let sender = UInt32(1) << UInt32(position)
            let otherSide = sender & fault.from != 0 ? ~fault.from : fault.from
            return switch kind {
            case .isolation: sender == target ? ~target : target
            case .oneWay: sender & fault.from != 0 ? fault.to & ~sender : 0
            case .mute: sender == target ? ~target : 0
            case .deaf: sender == target ? 0 : target
            case .bridge: sender == target ? 0 : otherSide & ~target
            default: otherSide
            }
        }
        network.begin(Network.ActiveCut(fault: index, blocked: blocked))
        after(fault.lasting) { if self.isHostile { self.network.end(fault: index) } }
        // The kernel notices a long cut at some time.
        for from in nodes.indices {
            for to in nodes.indices where blocked[from] >> UInt32(to) & 1 == 1 && faultRandom.chance(percent: 15) {
                reportLoss(of: nodes[from], to: nodes[to], after: faultRandom.next(below: fault.lasting + 1))
            }
        }
    }
}
