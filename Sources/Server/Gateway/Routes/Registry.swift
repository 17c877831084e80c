import API
import Coordinator
import Ledger
import Services
import Synchronization

extension Route {
    /// The query of a route whose change can be tried first.
    static let trial: Set<String> = ["dry_run"]
}

extension Responder {
    private static let mostTrials = 2

    /// Performs an operator's change of rules, lists or models, if the request's preconditions hold.
    func change(_ change: DetectionChange, _ request: Request) async throws -> Reply {
        try await perform(change, if: try request.precondition(), request) { try .json($0) }
    }

    /// Performs a change of what has a version of its own.
    func changeVersion(_ change: DetectionChange, _ request: Request) async throws -> Reply {
        try await perform(change, if: try request.precondition(), request) { try .json($0).tagged($0.version) }
    }

    /// - Parameter reply: the answer, unless the change has to wait for a second person.
    func perform(
        _ change: DetectionChange, if precondition: Precondition?, _ request: Request,
        reply: (ChangeReceipt) throws -> Reply
    ) async throws -> Reply {
        if try request.query.isDryRun() { return try await trial(of: change, request) }
        note(change, request)
        let isRepeatable = change.isRepeatable || precondition?.match != nil
        let receipt = try await write(request, isRepeatable: isRepeatable) { () async throws(BackendError) in
            try await services.registry.change(change, if: precondition, author: request.author)
        }
        if let id = receipt.approval { return try .pending(id) }
        return try reply(receipt)
    }

    private func trial(of change: DetectionChange, _ request: Request) async throws -> Reply {
        request.notes?.describe(change)
        request.notes?.describe("only try to \(change)")
        let inWork = trialsInFlight.wrappingAdd(1, ordering: .relaxed).newValue
        defer { trialsInFlight.wrappingSubtract(1, ordering: .relaxed) }
        guard inWork <= Self.mostTrials else {
            throw Problem(.overloaded, "this node is trying \(Self.mostTrials) other changes", retryAfterSeconds: 1)
        }
        return try .json(try await services.registry.trial(of: change))
    }
}

extension DetectionChange {
    /// It changes nothing more when it is made once more.
    fileprivate var isRepeatable: Bool {
        switch self {
        case .rollBackRules(to: nil), .rollBackModel: false
        default: true
        }
    }
}
