import API
import Basics
import Coordinator
import Ledger
import NIOCore
import Security

/// Routes that revoke tokens.
extension Responder {
    func revocations(_ request: Request) async throws -> Reply {
        let all = try await backend.access.revocations(consistency: try request.query.consistency()).all
        let entries = all.map { entry in
            let isToken = entry.target.kind == .token
            return RevocationCollection.Entry(
                tokenID: isToken ? entry.target.name : nil, subject: isToken ? entry.holder : entry.target.name,
                revokedBy: entry.author, revokedAt: RFC3339.text(entry.timeMicroseconds),
                until: entry.untilMicroseconds == .max ? nil : RFC3339.text(entry.untilMicroseconds),
                reason: entry.reason.isEmpty ? nil : entry.reason)
        }
        return try .json(RevocationCollection(revocations: entries))
    }

    func revoke(_ request: Request) async throws -> Reply {
        let now = backend.nowMicroseconds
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
        var receipt = try await backend.access.changeAccess(change, author: request.subject)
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
