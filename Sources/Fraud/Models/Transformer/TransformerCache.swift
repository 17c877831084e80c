import CScoring
public import Events

/// Caches users' states, so that the next payment needs one step instead of the whole history.
///
/// It holds at most `capacity` users with `Configuration.stateCount` floats each (8 KB at the default shape) and about
/// 60 bytes of bookkeeping. A full cache evicts a user without recent payments. A cached state is used only if its
/// digest matches the user's history; otherwise it is rebuilt. For one thread.
public final class TransformerCache {
    public let capacity: Int
    /// How often a cached state was built from the history.
    public private(set) var rebuilds = 0

    /// Those of the transformer that computed the states.
    private var parameters: [Float] = []
    private var places: [UInt64: Int] = [:]
    private var entries: [Entry] = []
    /// Pages of `pageLength` states, allocated when needed.
    private var pages: [UnsafeMutablePointer<Float>] = []
    private var hand = 0
    /// The state of a user who is not cached.
    private var scratch: [Float] = []

    /// Shorter histories take no place: to compute them costs little more than to fetch a state from memory.
    private static let leastHistory = 12
    private static let pageLength = 64

    private struct Entry {
        var user: UInt64
        /// The digest before the last token. The state is valid for it too, because the next token overwrites the last
        /// one's slot.
        var before: UInt64
        var after: UInt64
        /// Used since the clock's hand last passed.
        var isRecent = true
    }

    /// `capacity`: users, at least 1.
    public init(capacity: Int) {
        precondition(capacity >= 1, "a cache has room for at least one user")
        self.capacity = capacity
    }

    deinit { for page in pages { page.deallocate() } }

    /// Cached users.
    public var count: Int { entries.count }

    /// The logit of fraud for `token` after `history`, as from `Transformer.step`. A different transformer than last
    /// time empties the cache.
    public func logit(
        for user: UInt64, history: TokenSequence, token: SIMD16<Int8>, by transformer: borrowing Transformer
    ) -> Float {
        if !serves(transformer) { begin(copy transformer) }
        guard history.length >= Self.leastHistory else {
            return transformer.step(token, afterFirst: history.length, of: history, &scratch)
        }
        let (place, isNew) = place(of: user)
        let size = transformer.configuration.stateCount
        let numbers = pages[place / Self.pageLength] + place % Self.pageLength * size
        let digest = history.digest
        redoubt_prefetch(numbers, transformer.configuration.stateByteCount)
        let isValid = !isNew && (entries[place].after == digest || entries[place].before == digest)
        entries[place].before = digest
        entries[place].after = TokenSequence.digest(digest, appending: token)
        entries[place].isRecent = true
        guard isValid else {
            rebuilds += 1
            return transformer.step(token, afterFirst: history.length, of: history, numbers)
        }
        return transformer.step(
            token, position: history.count, filled: min(history.length, Transformer.Configuration.window - 1), numbers)
    }

    /// Compares the addresses of the parameters, not their values.
    private func serves(_ other: borrowing Transformer) -> Bool {
        parameters.withUnsafeBufferPointer { held in
            other.parameters.withUnsafeBufferPointer { $0.baseAddress == held.baseAddress }
        }
    }

    private func begin(_ transformer: Transformer) {
        parameters = transformer.parameters
        scratch = transformer.emptyState().numbers
        places.removeAll()
        entries.removeAll()
        for page in pages { page.deallocate() }
        pages.removeAll()
        hand = 0
    }

    private func place(of user: UInt64) -> (place: Int, isNew: Bool) {
        if let place = places[user] { return (place, false) }
        let place = entries.count < capacity ? grow() : evict()
        entries[place].user = user
        places[user] = place
        return (place, true)
    }

    private func grow() -> Int {
        if entries.count == pages.count * Self.pageLength {
            let count = Self.pageLength * scratch.count
            let page = UnsafeMutablePointer<Float>.allocate(capacity: count)
            page.initialize(repeating: 0, count: count)
            pages.append(page)
        }
        entries.append(Entry(user: 0, before: 0, after: 0))
        return entries.count - 1
    }

    /// Evicts the first user that was not used since the clock's hand last passed.
    private func evict() -> Int {
        while entries[hand].isRecent {
            entries[hand].isRecent = false
            hand = (hand + 1) % capacity
        }
        defer { hand = (hand + 1) % capacity }
        places[entries[hand].user] = nil
        return hand
    }
}
