import DequeModule
import Ledger
import Security

extension Sequencer {
    /// Puts what waits under the active key. So no entry after an activation has an earlier key, even if it comes from a
    /// node that lags, or from a Kafka record that was written before.
    func resealWaiting() throws {
        guard let key = state.rotation?.key else { return }
        let loaded = sealer.ring.keyIDs
        guard loaded.count > 1 else { return }
        let resealer = try Resealer(sealer, to: key, from: loaded)
        for place in waiting.indices where waiting[place].sealingKey != key {
            var queued = waiting[place]
            queued.sealingKey = key
            queued.proposal = queued.proposal.resealed(by: resealer)
            for (id, payment) in queued.payments?.payments ?? [:] {
                queued.payments?.payments[id]?.body = resealer.body(payment.body, of: id)
            }
            waiting[place] = queued
        }
    }
}

extension Proposal {
    fileprivate func resealed(by resealer: Resealer) -> Proposal {
        switch self {
        case .groups(let groups): return .groups(groups.map(resealer.group))
        case .import(var batch):
            batch.records = resealer.group(ProposedGroup(records: batch.records, mayBeKnown: true)).records
            return .import(batch)
        case .reviews(var reviews):
            for (place, review) in reviews.enumerated() {
                reviews[place].note = review.note.map { resealer.note($0, of: review.number) }
            }
            return .reviews(reviews)
        case .change(let author, let change, let precondition):
            return .change(author: author, change.resealed(by: resealer), if: precondition)
        case .labels, .outcomes, .audit, .verification, .answer, .numbered: return self
        }
    }
}
