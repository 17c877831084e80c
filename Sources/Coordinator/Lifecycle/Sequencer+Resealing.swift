import DequeModule
import Ledger
import Security

extension Sequencer {
    /// Puts what waits under the active key. So no entry after an activation has an earlier key, even if it comes from a
    /// node that lags, or from a Kafka record that was written before.
    func resealWaiting() throws {
        guard let key = state.lifecycle.rotation?.key else { return }
        let loaded = sealer.ring.keyIDs
        guard loaded.count > 1 else { return }
        let resealer = try Resealer(sealer, to: key, from: loaded)
        for place in waiting.indices where waiting[place].sealingKey != key {
            var queued = waiting[place]
            queued.sealingKey = key
            queued.proposal = queued.proposal.resealed(by: resealer)
            for (id, payment) in queued.payments?.payments ?? [:] {
                queued.payments?.payments[id] = KnownPayment(
                    userKey: payment.userKey, body: resealer.body(payment.body, of: id), judged: payment.judged,
                    verdict: payment.verdict, alert: payment.alert)
            }
            waiting[place] = queued
        }
    }
}

extension Proposal {
    fileprivate func resealed(by resealer: Resealer) -> Proposal {
        switch self {
        case .groups(let groups): return .groups(groups.map(resealer.group))
        case .past(var past):
            past.records = resealer.group(ProposedGroup(records: past.records, mayBeKnown: true)).records
            return .past(past)
        case .reviews(let reviews):
            return .reviews(
                reviews.map { review in
                    ProposedReview(
                        number: review.number, id: review.id, author: review.author, action: review.action,
                        expecting: review.expecting, note: review.note.map { resealer.note($0, of: review.number) })
                })
        case .change(let author, let change, let precondition):
            return .change(author: author, resealer.change(change), if: precondition)
        case .outbox(let author, let changes, let precondition):
            let changes = changes.map { change -> OutboxChange in
                guard case .putWebhook(let name, let url, let secret, let next, let isEnabled, let from) = change else {
                    return change
                }
                return .putWebhook(
                    name: name, url: url, secret: secret.map { resealer.secret($0, of: name) },
                    nextSecret: next.map { resealer.secret($0, of: name) }, isEnabled: isEnabled, from: from)
            }
            return .outbox(author: author, changes, if: precondition)
        case .lifecycle(let author, .hold(let keys, let sealedUser, let reason)):
            return .lifecycle(
                author: author,
                .hold(userKeys: keys, sealedUser: resealer.text(sealedUser, key: keys[0]), reason: reason))
        case .labels, .access, .audit, .lifecycle, .stream, .upgrade, .verification: return self
        }
    }
}
