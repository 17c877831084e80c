import API
import Basics
import Coordinator
import HTTPTypes
import Ledger
import NIOHTTP1
import Security
import Services

extension Route {
    static let access: [Route] = [
        Route(.GET, "/approvals", .analyst, query: ["state", "limit", "consistency"]) { try await $0.approvals($1) },
        Route(.PUT, "/approvals/setting", .operator, body: .json(4096)) { try await $0.putApprovalSetting($1) },
        Route(.GET, "/approvals/{id}", .analyst, query: ["consistency"]) { try await $0.approval($1) },
        Route(.POST, "/approvals/{id}/approve", .supervisor, body: .json(8192)) {
            try await $0.closeApproval(.approve, $1)
        },
        Route(.POST, "/approvals/{id}/reject", .supervisor, body: .json(8192)) {
            try await $0.closeApproval(.reject, $1)
        },
        Route(.POST, "/approvals/{id}/withdraw", .supervisor, body: .json(8192)) {
            try await $0.closeApproval(.withdraw, $1)
        },
        Route(.POST, "/approvals/{id}/emergency", .operator, body: .json(8192)) {
            try await $0.closeApproval(.emergency, $1)
        },
        Route(.GET, "/revocations", .supervisor, query: ["consistency"]) { try await $0.revocations($1) },
        Route(.POST, "/revocations", .operator, body: .json(64 << 10)) { try await $0.revoke($1) },
        Route(.DELETE, "/revocations/tokens/{id}", .operator) { try await $0.liftRevocation(.token, $1) },
        Route(.DELETE, "/revocations/subjects/{name}", .operator) { try await $0.liftRevocation(.subject, $1) },
    ]
}

/// Routes of four eyes.
extension Responder {
    func approvals(_ request: Request) async throws -> Reply {
        let states = ChangeRequest.State.allCases
        let fault = "must be one of \(states.map { "\($0)" }.joined(separator: ", "))"
        let state = try request.query.value("state", fault) { name in states.first { "\($0)" == name } }
        return try .json(
            try await services.access.approvals(
                in: state, limit: try request.query.limit(), consistency: try request.query.consistency()))
    }

    func approval(_ request: Request) async throws -> Reply {
        var found = try await services.access.approval(
            try request.approvalID(), consistency: try request.query.consistency())
        if let details = found.details {
            request.notes?.name(entries: (details.entries ?? []) + (details.removed ?? []), of: details.kind)
        }
        await addTrial(to: &found)
        return try .json(found)
    }

    func putApprovalSetting(_ request: Request) async throws -> Reply {
        try request.checkPreconditionWithoutTag()
        var fields = try DocumentFields(request.body)
        let isRequired = fields.boolean("required") ?? false
        try fields.finish()
        let summary = "turn four eyes \(isRequired ? "on" : "off")"
        note(summary, request)
        let receipt = try await services.access.changeAccess(
            isRequired ? .requireApprovals : .request(nil, if: nil, summary: summary), author: request.author)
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
        _ = try await services.access.changeAccess(.close(request: id, action, note: reason), author: request.author)
        // Other errors would say that nothing was changed.
        guard let closed = try? await services.access.approval(id, consistency: .linearizable) else {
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

/// Routes that revoke tokens.
extension Responder {
    func revocations(_ request: Request) async throws -> Reply {
        try .json(try await services.access.revocations(consistency: try request.query.consistency()))
    }

    func revoke(_ request: Request) async throws -> Reply {
        let now = nowMicroseconds
        var fields = try DocumentFields(request.body)
        let token = fields.optionalString("token")?.filter { !$0.isWhitespace }
        let named = [fields.target(.token, "token_id"), fields.target(.subject, "subject")].compactMap { $0 }
        let reason = fields.optionalString("reason", maxLength: AccessChange.maximumNoteLength) ?? ""
        var until = fields.optionalTime("until")
        if let until, token != nil || until <= now {
            fields.note("until", token != nil ? "is the token's own end; leave it out" : "must be later than now")
        }
        if fields.allFaults.isEmpty, named.count + (token == nil ? 0 : 1) != 1 {
            fields.note("token", "or token_id or subject must be given; one of them")
        }
        try fields.finish()
        let principal = try token.map(principal(toRevoke:))
        if let end = principal?.validUntilSeconds, end < RFC3339.maxMicroseconds / 1_000_000 { until = end * 1_000_000 }
        // A login of the console could be renewed after the end of its token.
        if let token, let login = verifier.logins?.login(in: token) { until = login.endSeconds * 1_000_000 }
        let target = principal.map { Revocation.Target(.token, $0.tokenID) } ?? named[0]
        note("revoke \(target)", request)
        let revocation = Revocation(
            target, holder: principal?.subject, author: request.subject, reason: reason, timeMicroseconds: now,
            untilMicroseconds: until ?? .max)
        return try await change(.revoke(revocation), of: target, request)
    }

    func liftRevocation(_ kind: Revocation.Target.Kind, _ request: Request) async throws -> Reply {
        try request.checkPreconditionWithoutTag()
        let target = Revocation.Target(kind, try request.name())
        guard target.name.utf8.count <= Revocation.Target.maximumNameBytes else {
            throw Problem(.notFound, "ids and subjects have at most \(Revocation.Target.maximumNameBytes) bytes")
        }
        note("lift the revocation of \(target)", request)
        return try await change(.lift(target), of: target, request)
    }

    private func principal(toRevoke token: String) throws(Problem) -> Principal {
        do {
            return try verifier.verify(bearer: token)
        } catch {
            throw Problem([InvalidField(field: "token", reason: "is not accepted at present: \(error)")])
        }
    }

    private func change(_ change: AccessChange, of target: Revocation.Target, _ request: Request) async throws -> Reply
    {
        var receipt = try await services.access.changeAccess(change, author: request.author)
        if target.kind == .token { receipt.tokenID = target.name } else { receipt.subject = target.name }
        return try .json(receipt)
    }
}

extension DocumentFields {
    fileprivate mutating func target(_ kind: Revocation.Target.Kind, _ field: String) -> Revocation.Target? {
        guard let name = optionalString(field) else { return nil }
        guard 1...Revocation.Target.maximumNameBytes ~= name.utf8.count else {
            return fault(field, "must have 1 to \(Revocation.Target.maximumNameBytes) bytes")
        }
        return Revocation.Target(kind, name)
    }
}
