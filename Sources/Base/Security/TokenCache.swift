import Synchronization

/// The principals of recently verified tokens, keyed by the whole token.
///
/// It has two generations of half the capacity each. When the young one is full, it replaces the old one. So the size
/// is limited without tracking each use.
final class TokenCache: Sendable {
    private struct Entry {
        let principal: Principal
        let validUntilSeconds: Int64
    }

    private struct Generations {
        var young: [String: Entry] = [:]
        var old: [String: Entry] = [:]
        var epoch = 0
    }

    private let generationCapacity: Int
    private let generations = Mutex(Generations())

    init(capacity: Int) {
        precondition(capacity >= 2, "the token cache holds at least two tokens")
        generationCapacity = capacity / 2
    }

    var count: Int { generations.withLock { $0.young.count + $0.old.count } }

    func principal(for token: String, nowSeconds: Int64) -> Principal? {
        generations.withLock { generations in
            guard let entry = generations.young[token] ?? generations.old[token] else { return nil }
            return nowSeconds < entry.validUntilSeconds ? entry.principal : nil
        }
    }

    /// The number of times that it was emptied.
    var epoch: Int { generations.withLock { $0.epoch } }

    func removeAll() { generations.withLock { $0 = Generations(epoch: $0.epoch + 1) } }

    /// - Parameter epoch: from before the token's check. The key may have been withdrawn during it.
    func insert(_ principal: Principal, for token: String, validUntilSeconds: Int64, epoch: Int) {
        generations.withLock { generations in
            guard generations.epoch == epoch else { return }
            if generations.young.count >= generationCapacity {
                generations.old = generations.young
                generations.young = [:]
            }
            generations.young[token] = Entry(principal: principal, validUntilSeconds: validUntilSeconds)
        }
    }
}
