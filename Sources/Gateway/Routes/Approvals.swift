public import API
public import Coordinator
import HTTPTypes
public import Ledger
import NIOCore
public import Security

/// The coordinator's revocations and approvals. Any node performs them.
public protocol AccessBackend: Sendable {
    /// Every request with a token asks this, so it must be cheap.
    func isRevoked(_ principal: Principal) -> Bool
    func revocations(consistency: ReadConsistency) async throws(BackendError) -> Revocations
    func changeAccess(_ change: AccessChange, author: String) async throws(BackendError) -> AccessReceipt
    func approvals(in state: ChangeRequest.State?, limit: Int, consistency: ReadConsistency)
        async throws(BackendError) -> ApprovalCollection
    func approval(_ id: UInt64, consistency: ReadConsistency) async throws(BackendError) -> ApprovalRequest
}

extension Coordinator: AccessBackend {}

/// Routes of four eyes.
extension Responder {
    func approvals(_ request: Request) async throws -> Reply {
        let states = ChangeRequest.State.allCases
        let fault = "must be one of \(states.map { "\($0)" }.joined(separator: ", "))"
        let state = try request.query.value("state", fault) { name in states.first { "\($0)" == name } }
        return try .json(
            try await backend.access.approvals(
                in: state, limit: try request.query.limit(), consistency: try request.query.consistency()))
    }

    func approval(_ request: Request) async throws -> Reply {
        let found = try await backend.access.approval(
            try request.approvalID(), consistency: try request.query.consistency())
        if let details = found.details {
            request.notes?.name(entries: (details.entries ?? []) + (details.removed ?? []), of: details.kind)
        }
        return try .json(found)
    }

    func putApprovalSetting(_ request: Request) async throws -> Reply {
        try request.checkPreconditionWithoutTag()
        var fields = try DocumentFields(request.body)
        let isRequired = fields.boolean("required") ?? false
        try fields.finish()
        let summary = "turn four eyes \(isRequired ? "on" : "off")"
        note(summary, request)
        let receipt = try await backend.access.changeAccess(
            isRequired ? .requireApprovals : .request(nil, if: nil, summary: summary), author: request.subject)
        if let id = receipt.approval { return try .pending(id) }
        return try .json(receipt)
    }

    func closeApproval(_ action: ApprovalAction, _ request: Request) async throws -> Reply {
        let id = try request.approvalID()
        try request.checkPreconditionWithoutTag()
        var fields = try DocumentFields(request.body, isOptional: true)
        let reason = fields.optionalString("reason", maxLength: AccessChange.maximumNoteLength) ?? ""
        if action == .emergency, fields.allFaults.isEmpty, reason.allSatisfy(\.isWhitespace) {
            fields.note("reason", "must say why no second person can approve the change")
        }
        try fields.finish()
        note("\(action): request \(id)", request)
        _ = try await backend.access.changeAccess(.close(request: id, action, note: reason), author: request.subject)
        // Other errors would say that nothing was changed.
        guard let closed = try? await backend.access.approval(id, consistency: .linearizable) else {
            throw BackendError.deadlineExceeded
        }
        return try .json(closed)
    }
}

extension Reply {
    /// The answer to a change that waits for a second person.
    static func pending(_ id: UInt64) throws -> Reply {
        var reply = try Reply.json(PendingChange(approval: id), .accepted)
        reply.fields[.location] = "/approvals/\(id)"
        return reply
    }
}

extension Request {
    fileprivate func approvalID() throws(Problem) -> UInt64 {
        guard let id = QueryParameters.digits(parameter) else { throw Problem(.notFound, "a request's id is a number") }
        return id
    }
}
