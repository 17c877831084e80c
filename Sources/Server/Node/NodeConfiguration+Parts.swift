import Basics
import Coordinator
import Deliveries
import Gateway
package import Ledger
import PeerTransport
import Raft
import RaftLog
import Replica
import StateTransfer

/// The options of the node's parts, derived from the configuration file.
extension NodeConfiguration {
    private static let tickMilliseconds = 10

    var capacities: LedgerConfiguration {
        LedgerConfiguration(
            transactionIDs: limits.transactionIDsRemembered, idempotencyKeys: limits.idempotencyKeysRemembered,
            users: limits.usersRemembered, merchants: limits.merchantsRemembered,
            labels: limits.labelsRemembered)
    }

    /// What a busy node needs beside its caches of the state: requests, the log's tail, batches for PostgreSQL, models.
    private static let workingBytes = 512 << 20

    /// A seventh of the rest is left for the secondary state of a backtest or a snapshot.
    package var stateStorage: StateStorage {
        StateStorage(
            directory: DataDirectory.state(in: dataDirectory), configuration: capacities,
            cacheBytes: (limits.memoryBytes - Self.workingBytes) / 7 * 6)
    }

    var transferLimits: TransferLimits {
        TransferLimits(
            scrubRestSeconds: limits.scrubRestSeconds, scrubBytesPerSecond: limits.scrubBytesPerSecond,
            backgroundBytesPerSecond: limits.backgroundBytesPerSecond)
    }

    func coordinatorOptions(as node: NodeID) -> Coordinator.Options {
        var options = Coordinator.Options(
            node: node, logBytesMaximum: limits.logBytes, logBytesRetained: limits.logBytesRetained,
            idsRemembered: min(limits.transactionIDsRemembered, limits.idempotencyKeysRemembered),
            requestMilliseconds: limits.requestDeadlineMilliseconds)
        options.logBytesForBackup = backup?.logBytes ?? 0
        options.trainsModels = learning.isEnabled
        return options
    }

    /// How this node is reached, as its own configuration says.
    var ownContact: MemberContact {
        MemberContact(address: peers[nodeID]!, url: gateway.advertisedURLs[nodeID] ?? "")
    }

    /// The founding members, if this node's configuration has all of them.
    var founding: Membership {
        let voters = peers.keys.sorted()
        let contacts = peers.map { number, address in
            (number, MemberContact(address: address, url: gateway.advertisedURLs[number] ?? "").encode())
        }
        return Membership(voters: voters, contacts: Dictionary(uniqueKeysWithValues: contacts))
    }

    func replicaOptions(as node: NodeID, in directory: DataDirectory, pace: Pace) -> Replica.Options {
        let raft = RaftConfiguration(
            id: node,
            electionTicks: max(2, consensus.electionMilliseconds / Self.tickMilliseconds),
            heartbeatTicks: max(1, consensus.heartbeatMilliseconds / Self.tickMilliseconds),
            commitPatienceTicks: max(2_000, 4 * consensus.electionMilliseconds) / Self.tickMilliseconds,
            peerLostStaggerTicks: 5, maxInflightMessages: 64, maxInflightBytes: 32 << 20, maxAppendBytes: 4 << 20,
            maxUncommittedBytes: 128 << 20, snapshotLingerTicks: 30_000 / Self.tickMilliseconds,
            randomSeed: .random(in: .min ... .max))
        return Replica.Options(
            raft: raft, tickMilliseconds: Self.tickMilliseconds, snapshotDirectory: directory.snapshots,
            introducers: peers.filter { $0.key != nodeID }, pace: pace)
    }

    func transport(as node: NodeID, knowing members: Membership) -> PeerTransportConfiguration {
        let own = peers[nodeID]!
        var others = peers.filter { $0.key != nodeID }
        var elsewhere: [NodeID: [PeerAddress]] = [:]
        for (member, contact) in members.contacts where member.number != nodeID.number {
            guard let contact = MemberContact(decoding: contact) else { continue }
            others[member] = contact.address
            // The member may have moved while this node did not run, or since this file was written.
            if let named = peers[NodeID(number: member.number)], named != contact.address {
                elsewhere[member] = [named]
            }
        }
        var configuration = PeerTransportConfiguration(
            clusterID: clusterID, nodeID: node, listenHost: own.host, listenPort: own.port,
            peers: others, certificatePath: tls.certificatePath,
            keyPath: tls.privateKeyPath, authorityPath: tls.authorityPath)
        configuration.otherAddresses = elsewhere
        configuration.guestAddress = own
        // The largest entry is a batch of 8 MiB and 10,000 lines: each adds at most 131 bytes by its sealing and ids,
        // and 1.5 KiB of reasons. That is 24 MiB, within the log's own bound too.
        configuration.maxFrameBytes = RaftLog.maximumPayloadBytes + (1 << 20)
        return configuration
    }

    var gatewayConfiguration: GatewayConfiguration {
        var configuration = GatewayConfiguration(
            host: gateway.listenHost, port: gateway.listenPort, certificateChainPath: gateway.certificatePath,
            privateKeyPath: gateway.privateKeyPath)
        configuration.healthAddress = gateway.health.map { ($0.host, $0.port) }
        configuration.maxConnections = gateway.maxConnections
        configuration.idleTimeoutMilliseconds = Int64(gateway.idleTimeoutMilliseconds)
        configuration.deadlineMilliseconds = limits.requestDeadlineMilliseconds
        configuration.overloadMilliseconds = limits.overloadMilliseconds
        configuration.clientLimits = clientLimits
        configuration.webhookTargets = deliveries.webhooks.policy
        return configuration
    }
}
