public import Coordinator
import KafkaIngest
public import Ledger

/// Where every payment from a client enters the node.
///
/// A payment first passes the `Intake`, which removes placeholders and card data, and adds what the node knows of its IP address. Only then is
/// its customer known, who must belong to this cluster. The payment then goes to the leader, or into Kafka's topic if the node
/// posts there. Records that the leader reads from Kafka pass the same `Intake` in `RecordDecoder`.
public struct PaymentEntrance: Sendable {
    /// Writes a submission into the topic, and returns once the brokers have it. Nil: the topic is not to be used now.
    package typealias Topic = @Sendable (Submission) async throws(BackendError) -> SubmissionReceipt?

    /// It changes when the majority of the nodes has other settings.
    public var shard: ClusterShard { currentShard() }
    private let currentShard: @Sendable () -> ClusterShard
    private let coordinator: Coordinator
    private let topic: Topic?

    package init(_ coordinator: Coordinator, shard: @escaping @Sendable () -> ClusterShard, topic: Topic?) {
        self.coordinator = coordinator
        currentShard = shard
        self.topic = topic
    }

    /// Orders, scores and commits the payments, or none of them. The submission then has them as they are stored.
    ///
    /// Throws `BackendError` or `CustomerOwners`, as the other methods do.
    public func submit(_ submission: inout Submission) async throws -> SubmissionReceipt {
        do {
            return try await pass(&submission)
        } catch let error as BackendError {
            coordinator.paymentFailures.record(error, at: coordinator.paymentProgress)
            throw error
        }
    }

    private func pass(_ submission: inout Submission) async throws -> SubmissionReceipt {
        try await admit(&submission.transactions, for: .live)
        if let receipt = try await topic?(submission) { return receipt }
        let receipt = try await coordinator.submit(submission)
        for (index, item) in receipt.items.enumerated() where item.isErased {
            let reason = "names a payment from before its customer's erasure, so it is not stored"
            let field =
                submission.transactions[index].transaction.reference == nil ? PaymentField.occurredAt : .reference
            submission.transactions[index].warnings.append(InvalidField(field: field.name, reason: reason))
        }
        return receipt
    }

    /// What the payment would get after all that is acknowledged. Stores and counts nothing.
    public func dryRun(_ payment: inout SubmittedTransaction) async throws -> ScoredDecision {
        var payments = [payment]
        try await admit(&payments, for: .dryRun)
        payment = payments[0]
        return try await coordinator.dryRun(payment)
    }

    /// The first step alone, for an import.
    public func admit(_ payments: inout [SubmittedTransaction], for purpose: IntakePurpose) async throws {
        try await coordinator.prepare(&payments, for: purpose)
        let shard = shard
        guard shard.partitioner != nil else { return }
        let owners = payments.lazy.map { shard.owner(ofCustomer: $0.transaction.userID) }
        guard let foreign = owners.first(where: { $0 != shard.number }) else { return }
        throw CustomerOwners(shard: foreign, own: shard, ofPayments: payments.count > 1 ? Array(owners) : [])
    }
}

/// Refuses customers of another cluster that shares the topic: this one would judge them without their history.
public struct CustomerOwners: Error {
    /// The shard of the first foreign customer.
    public let shard: Int
    public let own: ClusterShard
    /// For a batch: that of each payment.
    public let ofPayments: [Int]

    public init(shard: Int, own: ClusterShard, ofPayments: [Int] = []) {
        self.shard = shard
        self.own = own
        self.ofPayments = ofPayments
    }
}
