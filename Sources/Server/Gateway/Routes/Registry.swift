import API
import Coordinator
import Ledger
import Services

extension Responder {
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
        if try request.query.isDryRun() { return try await onlyTry(change, request) }
        note(change, request)
        let trial = try await tryUnlessConfirmed(change, request)
        let isRepeatable = change.isRepeatable || precondition?.match != nil
        var receipt = try await write(request, isRepeatable: isRepeatable) { () async throws(BackendError) in
            try await services.registry.change(change, if: precondition, author: request.author)
        }
        if let id = receipt.approval { return try .pending(id) }
        receipt.trial = trial
        return try reply(receipt)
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
