import API
import Coordinator
import Foundation
import Gateway
import Identity
import Ledger
import LedgerStore
import Logging
import Raft
import Replica
import StateTransfer
import Synchronization

/// Handles operators' requests, at any node. The leader performs operations on the cluster, this node those on itself.
final class ClusterAdministrator: NodePart {
    /// The time limit of a request; elections count.
    private static let deadline: Duration = .seconds(10)

    private typealias Waiter = CheckedContinuation<ClusterResponse, Never>

    let core: NodeCore
    private let membershipManager: MembershipManager
    let upgrade: Upgrade
    private let waiters = Mutex<(last: UInt64, open: [UInt64: Waiter])>((UInt64.random(in: 0...(.max / 2)), [:]))
    private let isInMaintenance: Mutex<Bool>

    init(_ core: NodeCore, membershipManager: MembershipManager, upgrade: Upgrade) {
        self.core = core
        self.membershipManager = membershipManager
        self.upgrade = upgrade
        isInMaintenance = Mutex(core.directory.isInMaintenance)
    }

    var maintenance: Bool { isInMaintenance.withLock { $0 } }

    /// A node that stopped in maintenance starts in maintenance.
    func start() async { if maintenance { await replica.setMayLead(false) } }

    func perform(_ operation: ClusterOperation) async throws(BackendError) -> ClusterReceipt {
        switch operation {
        case .add, .remove, .replace, .transfer, .finishUpgrade: try await carry(operation)
        case .maintenance(let isOn): .maintenance(try await setMaintenance(isOn))
        case .repair(let source): .repair(try await core.transfer.repair.begin(from: source))
        }
    }

    // MARK: Operations on the cluster

    /// Waits for a leader and sends it the operation once. The answer is final.
    private func carry(_ operation: ClusterOperation) async throws(BackendError) -> ClusterReceipt {
        try coordinator.checkWrites()
        let deadline = ContinuousClock.now + Self.deadline
        while ContinuousClock.now < deadline {
            let status = replica.overview.status
            if status.leader == node, status.established { return try await lead(operation) }
            if let leader = status.leader, leader != node { return try await ask(leader, operation).receipt() }
            try? await Task.sleep(for: .milliseconds(10))
        }
        throw .unavailable(reason: "no leader is known", retryAfterSeconds: 1)
    }

    private func lead(_ operation: ClusterOperation) async throws(BackendError) -> ClusterReceipt {
        if case .finishUpgrade(let author) = operation { return .upgrade(try await upgrade.finish(author: author)) }
        return try await membershipManager.perform(operation)
    }

    private func ask(_ leader: NodeID, _ operation: ClusterOperation) async -> ClusterResponse {
        await withCheckedContinuation { continuation in
            let id = waiters.withLock { waiters in
                waiters.last += 1
                waiters.open[waiters.last] = continuation
                return waiters.last
            }
            replica.send(ClusterMessage.request(id: id, operation).frame(), to: leader) { [self] isSent in
                if !isSent { answered(id, .unavailable(reason: "the leader can't be reached")) }
            }
            Task { [self] in
                try? await Task.sleep(for: Self.deadline)
                answered(id, .unknown)
            }
        }
    }

    /// Called with the leader's answer.
    func answered(_ id: UInt64, _ response: ClusterResponse) {
        waiters.withLock { $0.open.removeValue(forKey: id) }?.resume(returning: response)
    }

    /// Performs an operation that another node has forwarded.
    func perform(_ operation: ClusterOperation, id: UInt64, for asking: NodeID) async {
        let response = await ClusterResponse { () throws(BackendError) in
            let status = replica.overview.status
            guard status.leader == node, status.established else {
                throw .unavailable(reason: "the leader has changed", retryAfterSeconds: 1)
            }
            return try await lead(operation)
        }
        replica.send(ClusterMessage.response(id: id, response).frame(), to: asking)
    }

    // MARK: Operations on this node

    private func setMaintenance(_ isOn: Bool) async throws(BackendError) -> MaintenanceReceipt {
        do {
            try directory.setMaintenance(isOn)
        } catch {
            throw .internal("maintenance can't be noted: \(error)")
        }
        let didChange = isInMaintenance.withLock { isInMaintenance in
            defer { isInMaintenance = isOn }
            return isInMaintenance != isOn
        }
        await replica.setMayLead(!isOn)
        let status = replica.overview.status
        if didChange { history.record(.maintenance, term: status.term, index: nil, isOn ? "begun" : "ended") }
        if isOn { await waitForAnotherLeader() }
        return MaintenanceReceipt(maintenance: isOn, leader: replica.overview.status.leader?.number)
    }

    private func waitForAnotherLeader() async {
        let deadline = ContinuousClock.now + .seconds(3)
        while ContinuousClock.now < deadline {
            if let leader = replica.overview.status.leader, leader != node { return }
            try? await Task.sleep(for: .milliseconds(10))
        }
    }
}
