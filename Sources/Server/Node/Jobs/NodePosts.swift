import Basics
import Coordinator
import Kafka
import KafkaIngest
import Ledger

extension StreamProducer {
    /// The gateway's way through the topic; nil with `kafka.posts: log`, where a node needs no right to write.
    /// - Parameter hasStart: whether a record that is written to the topic now will be read.
    static func forPosts(
        _ core: NodeCore, _ configuration: StreamConfiguration, hasStart: @escaping @Sendable () -> Bool
    ) throws(KafkaError) -> StreamProducer? {
        guard configuration.routing.posts == .topic else { return nil }
        let coordinator = core.coordinator
        let folded = Folded(
            nextOffset: { partition in coordinator.known { $0.streams[StreamPartition(partition)]?.nextOffset } },
            hasPayment: { coordinator.sequencer.recentPayments[$0] != nil })
        return try StreamProducer(
            configuration, sealer: coordinator.sealer, blindIndex: coordinator.blindIndex,
            direct: { submission async throws(BackendError) in try await coordinator.submit(submission) },
            folded: folded,
            hasStart: {
                // On a shared topic another cluster might get the payment. Readers rely on the times in a node's ids. And
                // without a leader only the log's refusal can say that nothing was taken.
                core.shard.count == 1 && coordinator.clock.standing != .unknown && coordinator.leadership != nil
                    && hasStart()
            }, ids: TransactionIDGenerator(coordinator.clock),
            logger: coordinator.logger)
    }
}
