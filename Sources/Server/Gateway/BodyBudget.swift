import Synchronization

/// Bounds the memory that the bodies of all requests take together.
final class BodyBudget: Sendable {
    /// Bodies of at most this size may use an eighth more than the limit, so that batches never keep single payments out.
    private static let smallBytes = 65_536

    private let limit: Int
    private let taken = Atomic<Int>(0)

    /// - Parameter limit: in bytes.
    init(limit: Int) {
        self.limit = limit
    }

    /// The bytes that requests have reserved.
    var reserved: Int { taken.load(ordering: .relaxed) }

    fileprivate func take(_ bytes: Int, for bodyBytes: Int) throws(Problem) {
        let limit = bodyBytes <= Self.smallBytes ? limit + limit / 8 : limit
        guard taken.wrappingAdd(bytes, ordering: .relaxed).newValue > limit else { return }
        give(bytes)
        throw Problem(
            .overloaded, "the bodies of other requests take the \(limit) bytes that this node has for them",
            retryAfterSeconds: 1)
    }

    fileprivate func give(_ bytes: Int) { taken.wrappingSubtract(bytes, ordering: .relaxed) }
}

/// What one request has reserved of the budget. It is released with the last copy of the request.
final class BodyReservation: Sendable {
    private let budget: BodyBudget
    private let bytes = Atomic<Int>(0)

    init(_ budget: BodyBudget) {
        self.budget = budget
    }

    deinit { budget.give(bytes.load(ordering: .relaxed)) }

    /// Throws status 429 if the budget is used up.
    func add(_ more: Int) throws(Problem) {
        try budget.take(more, for: bytes.load(ordering: .relaxed) + more)
        bytes.wrappingAdd(more, ordering: .relaxed)
    }
}
