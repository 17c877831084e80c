import API
import Basics
import Conversion
import Coordinator
import Dispatch
import EventLoop
import Foundation
import Identity
import Logging
import PeerTransport
import Raft
import Replica
import StateTransfer

import class EventLoop.Timer

/// Makes sure that no two processes use the same node identity. Before the core runs, it claims the boot with the other
/// nodes. Afterwards it renews the claim and answers the claims of others.
///
/// A node whose data is outdated withdraws here: it keeps its files and takes no part, until a leader says that the other
/// voters are well. Only then does it begin a new life. If all nodes had the same wrong disk, none gives up anything.
///
/// It opens the peer port. The replica takes over the connections when the core may run.
actor BootClaimDriver {
    /// The identity under which the node runs.
    struct Outcome: Sendable {
        let identity: NodeIdentity
        /// Why the node began a new life; nil if it continues the old one.
        let newLifeReason: String?
    }

    private static let tickMilliseconds = 100
    private static let ticksBetweenReports = 100

    nonisolated let loop: EventLoop
    nonisolated var unownedExecutor: UnownedSerialExecutor { loop.asUnownedSerialExecutor() }

    private let configuration: NodeConfiguration
    private let directory: DataDirectory
    private let installation: SnapshotInstallation
    private let end: ProcessEnd
    private let logger: Logger
    private let disk = DispatchQueue(label: "redoubt.identity", qos: .userInitiated)

    private var claim: BootClaim?
    private var register = BootRegister()
    private var transport: PeerTransport?
    private var ticker: Timer?
    /// How many ticks pass until the timer fires.
    private var periodTicks = 1
    private var pending: [BootClaim.Effect] = []
    private var isPerforming = false
    private var newLifeReason: String?
    /// Why this node waits for the leader's consent to a new life.
    private var withdrawal: String?
    private var mayFound = false
    private var waiter: CheckedContinuation<Outcome, any Error>?
    private var connected: Set<NodeID> = []
    /// The other members don't know where this node is now.
    private var hasMoved = false
    private var ticks = 0
    /// It is here because the members must agree on it before their replicas run.
    private(set) var roll = ConversionRoll()

    init(
        loop: EventLoop, configuration: NodeConfiguration, directory: DataDirectory,
        installation: SnapshotInstallation, end: ProcessEnd, logger: Logger
    ) {
        self.loop = loop
        self.configuration = configuration
        self.directory = directory
        self.installation = installation
        self.end = end
        self.logger = logger
    }

    // MARK: - Before the core runs

    /// Returns when the core may run.
    func settle(_ fit: DatabaseFit) async throws -> Outcome {
        let membership = directory.knownMembers
        register = try BootRegister.read(path: directory.register) ?? BootRegister()
        var identity = try readIdentity()
        let withdrawalReason = try directory.removeWithdrawal()
        if let reason = directory.givenUpReason, let old = identity {
            identity = try beginNewLife(because: reason, witnesses: old.record.witnesses)
        } else if let withdrawalReason, let identity {
            try withdraw(because: withdrawalReason)
            try open(as: identity.node, knowing: membership)
        }
        if identity == nil { mayFound = try await fit.mayFound() }
        return try await withCheckedThrowingContinuation { continuation in
            waiter = continuation
            if withdrawal == nil { begin(identity, membership: membership) }
        }
    }

    /// Nil for an empty directory. Throws if the directory is another node's, or has lost a part.
    private func readIdentity() throws -> NodeIdentity? {
        let identity: NodeIdentity?
        do {
            identity = try NodeIdentity.read(path: directory.identity)
        } catch FileError.damaged(let path, let reason) {
            throw NodeFault.identityDamaged(.damaged(path: path, reason: reason))
        }
        try identity.map(checkIsOwn)
        // A crash may have interrupted the move of an old life.
        guard directory.givenUpReason == nil else { return identity }
        if identity == nil, directory.hasLog { throw NodeFault.identityMissing(path: directory.identity) }
        if !directory.hasLog, directory.hasCheckpoint { throw NodeFault.logMissing(path: directory.log) }
        return identity
    }

    private func checkIsOwn(_ identity: NodeIdentity) throws {
        let number = configuration.nodeID.number
        guard identity.clusterID != configuration.clusterID || identity.node.number != number else { return }
        throw NodeFault.dataDirectory(
            path: directory.path,
            reason:
                "it belongs to node \(identity.node.number) of cluster \(identity.clusterID), not to node \(number) of "
                + "cluster \(configuration.clusterID). Nothing was changed. Check that setting, and which disk is mounted"
        )
    }

    private func withdraw(because reason: String) throws {
        guard !directory.isOnlyVoter(configuration) else { throw NodeFault.noOtherCopy(reason: reason) }
        withdrawal = reason
        reportWithdrawal(reason)
    }

    private func reportWithdrawal(_ reason: String) {
        let words =
            "this node changes nothing until a leader has sound copies, and then gets one. If a disk or a setting of this "
            + "node is wrong, correct that and restart it"
        logger.warning("\(words)", metadata: ["reason": "\(reason)"])
    }

    private func begin(_ identity: NodeIdentity?, membership: Membership) {
        let options = BootClaim.Options(
            askTicks: 2, patienceTicks: 50, renewalTicks: 6_000, settleTicks: 20, fallbackTicks: 30,
            randomSeed: .random(in: .min ... .max))
        if let identity {
            claim = BootClaim(
                stored: identity, membership: membership == .none ? configuration.founding : membership,
                options: options)
        } else {
            claim = BootClaim(
                unborn: configuration.nodeID.number, clusterID: configuration.clusterID,
                founding: configuration.founding, mayFound: mayFound, options: options)
        }
        // With an empty directory the identity is not known yet. The node asks under a fresh one, so that it is not
        // mistaken for an earlier life.
        let node = identity?.node ?? Self.newLife(of: configuration.nodeID)
        do {
            try open(as: node, knowing: directory.knownMembers)
        } catch {
            return fail(error)
        }
        enqueue(claim!.start())
    }

    private func open(as node: NodeID, knowing members: Membership) throws {
        transport?.stop()
        connected = []
        hasMoved = members.hasMoved(node, to: configuration.ownContact)
        if hasMoved, let before = members.contact(of: node) {
            logger.notice(
                "this node has moved, and tells the other members",
                metadata: ["before": "\(before.address)", "now": "\(configuration.ownContact.address)"])
        }
        let transport = try PeerTransport(
            loop: loop, configuration: configuration.transport(as: node, knowing: members), logger: logger
        ) { [unowned self] event in
            // The event's bytes are borrowed for this call, which stays on this thread.
            nonisolated(unsafe) let event = event
            self.assumeIsolated { $0.handle(event) }
        }
        self.transport = transport
        try transport.start()
        guard ticker == nil else { return }
        let ticker = try Timer(loop: loop) { [unowned self] in
            self.assumeIsolated { $0.tick() }
        }
        self.ticker = ticker
        restartTicker()
    }

    private func restartTicker() {
        periodTicks = claim?.dueTicks ?? 1
        ticker?.start(afterMilliseconds: periodTicks * Self.tickMilliseconds)
    }

    private func tick() {
        ticks += 1
        if waiter != nil, ticks.isMultiple(of: Self.ticksBetweenReports), let reason = claim?.waitingFor {
            logger.warning(
                "this node waits for others before it starts. If they have moved, name their new addresses under peers",
                metadata: ["reason": "\(reason)"])
        }
        if let withdrawal {
            if ticks.isMultiple(of: Self.ticksBetweenReports) { reportWithdrawal(withdrawal) }
            for node in connected { _ = transport?.send(ClusterMessage.stateIsLost.frame(), to: node, over: .control) }
        }
        for _ in 0..<periodTicks { feed(.tick) }
        restartTicker()
    }

    /// Moves the old life's log aside and stores the identity of a new life.
    private func beginNewLife(because reason: String, witnesses: [NodeID]) throws -> NodeIdentity {
        logger.warning("this node begins a new life", metadata: ["reason": "\(reason)"])
        newLifeReason = reason
        try directory.setLifeAside()
        try directory.setIncomplete(true)
        let node = Self.newLife(of: configuration.nodeID)
        let identity = NodeIdentity.newLife(
            clusterID: configuration.clusterID, number: node.number, life: node.life, witnesses: witnesses)
        try identity.write(path: directory.identity)
        try installation.expectDatabaseAhead()
        return identity
    }

    private static func newLife(of node: NodeID) -> NodeID {
        NodeID(number: node.number, life: .random(in: 1..<(1 << 48)))
    }

    private func fail(_ error: any Error) {
        waiter?.resume(throwing: error)
        waiter = nil
    }

    // MARK: - Beside the core

    /// Passes the connections to the replica, whose cluster delegate forwards the messages for this driver.
    func handOver(to core: NodeCore, cluster: any ClusterDelegate) throws {
        guard let transport else { preconditionFailure("connections are handed over while they are open") }
        // Both are confined to the same loop.
        nonisolated(unsafe) let shared = transport
        try core.replica.assumeIsolated {
            try $0.start(transport: shared, delegate: core.coordinator, snapshots: core.transfer, cluster: cluster)
        }
    }

    /// New certificates for the connections, before or after they are handed over.
    func use(_ context: TLSContext) throws { try transport?.use(context) }

    /// To be called on the loop, in the order of the changes.
    func membershipChanged(_ membership: Membership, index: LogIndex, isCommitted: Bool) {
        if isCommitted {
            let didChange = membership.members.map { register.admit($0) }.contains(true)
            if didChange { writeRegister() }
            let directory = directory
            disk.async { try? directory.remember(membership, index: index) }
        }
        feed(.membershipChanged(membership))
    }

    func stop() {
        ticker?.close()
        ticker = nil
        transport?.stop()
        transport = nil
    }

    // MARK: - The loop's events

    /// Handles events until the replica takes over.
    private func handle(_ event: PeerEvent) {
        switch event {
        case .connected(let node, .control):
            if hasMoved { _ = transport?.send(configuration.application().frame(), to: node, over: .control) }
            peerConnected(node)
        case .lost(let node, .control) where transport?.isConnected(to: node, over: .control) != true: peerLost(node)
        case .frame(let bytes, let node, _):
            switch try? PeerFrame.decode(bytes) {
            case .boot(let message): received(message, from: node)
            case .cluster(let content): received(content, from: node)
            // For the core, which does not run yet.
            case .consensus, .application, .piece, nil: break
            }
        default: break
        }
    }

    func received(_ content: [UInt8], from node: NodeID) {
        switch try? JSONDocument.decode(ClusterMessage.self, from: content) {
        // This node may need the answer of a member that has moved.
        case .application(let text, _, _, _):
            if let address = PeerAddress(text) { transport?.suggest(address, for: node) }
        case .conversionStage(let stage, let version): heard(stage, version: version, from: node)
        case .mayBeginNewLife:
            guard let reason = withdrawal.take() else { return }
            // Later, because this call comes from the transport that a new life replaces.
            enqueue([.joinAsNewLife(reason: reason, witnesses: Array(connected))])
        default: break
        }
    }

    func peerConnected(_ node: NodeID) {
        connected.insert(node)
        tellStage(to: node)
        feed(.connected(node))
    }

    func peerLost(_ node: NodeID) {
        connected.remove(node)
        roll.others[node.number] = nil
        feed(.lost(node))
    }

    func received(_ message: BootMessage, from node: NodeID) {
        switch message {
        case .answer(let answer): feed(.answered(answer, from: node))
        case .ask(let ask):
            guard let respondent = claim?.respondent else { return }
            let (answer, didChange) = register.answer(ask, as: respondent)
            if didChange {
                writeRegister { self.send(.answer(answer), to: node) }
            } else {
                send(.answer(answer), to: node)
            }
            feed(.asked(ask, from: node))
        }
    }

    private func feed(_ event: BootClaim.Event) {
        guard claim != nil else { return }
        enqueue(claim!.step(event))
        if claim!.dueTicks < periodTicks { restartTicker() }
    }

    // MARK: - The conversion

    func announce(_ stage: ConversionStage) {
        roll.own = stage
        for node in connected { tellStage(to: node) }
    }

    func heard(_ stage: ConversionStage, version: UInt8, from node: NodeID) {
        guard version == ClusterVersion.latest.rawValue else { return }
        roll.others[node.number] = stage
        guard roll.own == .current, stage != .current else { return }
        tellStage(to: node)
        if roll.mustJoin(as: configuration.nodeID.number, among: members) {
            end.convert(because: "the other members wait for a conversion, and no majority is left without them")
        }
    }

    /// As they were committed last.
    nonisolated var members: Membership {
        let known = directory.knownMembers
        return known == .none ? configuration.founding : known
    }

    private func tellStage(to node: NodeID) {
        guard let stage = roll.stage(toTell: node.number) else { return }
        let message = ClusterMessage.conversionStage(stage, version: ClusterVersion.latest.rawValue)
        _ = transport?.send(message.frame(), to: node, over: .control)
    }

    /// As `handOver`, for a replica that only agrees on a conversion.
    func handOver(to replica: Replica, _ agreement: ConversionAgreement, cluster: any ClusterDelegate) throws {
        guard let transport else { preconditionFailure("connections are handed over while they are open") }
        nonisolated(unsafe) let shared = transport
        try replica.assumeIsolated {
            try $0.start(transport: shared, delegate: agreement, snapshots: agreement, cluster: cluster)
        }
    }

    // MARK: - Effects

    /// Performs effects in order. A write delays the effects after it.
    private func enqueue(_ effects: [BootClaim.Effect]) {
        pending += effects
        guard !isPerforming, !pending.isEmpty else { return }
        isPerforming = true
        Task { await performAll() }
    }

    private func performAll() async {
        while !pending.isEmpty {
            let effect = pending.removeFirst()
            do {
                try await perform(effect)
            } catch {
                logger.critical("the node's identity can't be kept", metadata: ["error": "\(error)"])
                fail(error)
            }
        }
        isPerforming = false
    }

    private func perform(_ effect: BootClaim.Effect) async throws {
        switch effect {
        case .write(let identity): try await write(identity)
        case .ask(let node, let subject): send(.ask(BootAsk(subject: subject, records: register.all)), to: node)
        case .founded(let identity):
            logger.info("this node founds the cluster", metadata: ["members": "\(identity.founding)"])
            try directory.setIncomplete(true)
            for peer in connected { feed(.lost(peer)) }
            try open(as: identity.node, knowing: identity.founding)
        case .mayRun(let identity):
            waiter?.resume(returning: Outcome(identity: identity, newLifeReason: newLifeReason))
            waiter = nil
        case .stale(let evidence):
            let reason = "the data directory \(directory.path) is an older copy: \(evidence)"
            // A running core is ended by restarting the process, so that nothing more is sent under this identity.
            guard waiter != nil else { end.withdraw(because: reason) }
            try withdraw(because: reason)
        case .joinAsNewLife(let reason, let witnesses): try join(because: reason, witnesses: witnesses)
        }
    }

    private func join(because reason: String, witnesses: [NodeID]) throws {
        begin(try beginNewLife(because: reason, witnesses: witnesses), membership: .none)
    }

    private func write(_ identity: NodeIdentity) async throws {
        let path = directory.identity
        try await withCheckedThrowingContinuation { (continuation: CheckedContinuation<Void, any Error>) in
            disk.async { continuation.resume(with: Result { try identity.write(path: path) }) }
        }
    }

    private func writeRegister(then next: (@Sendable () -> Void)? = nil) {
        let register = register
        let path = directory.register
        disk.async { [self] in
            do {
                try register.write(path: path)
            } catch {
                // The answer must wait until the register is durable. The other node asks again.
                return logger.error("the register can't be kept", metadata: ["error": "\(error)"])
            }
            if let next { loop.execute(next) }
        }
    }

    private nonisolated func send(_ message: BootMessage, to node: NodeID) {
        let frame = PeerFrame.encode(message)
        loop.execute { [self] in
            assumeIsolated { _ = $0.transport?.send(frame, to: node, over: .control) }
        }
    }
}
