import API
import Basics
import Ledger
import Security

extension RevocationCollection {
    init(_ revocations: Revocations, _ uses: TokenUses) {
        self.init(
            revocations: revocations.all.map(Entry.init), subjects: uses.all.map { Subject($0, revocations) },
            droppedSubjects: uses.dropped == 0 ? nil : uses.dropped)
    }
}

extension RevocationCollection.Entry {
    fileprivate init(_ entry: Revocation) {
        let isToken = entry.target.kind == .token
        self.init(
            tokenID: isToken ? entry.target.name : nil, subject: isToken ? entry.holder : entry.target.name,
            revokedBy: entry.author, revokedAt: RFC3339.text(entry.timeMicroseconds),
            until: entry.untilMicroseconds == .max ? nil : RFC3339.text(entry.untilMicroseconds),
            reason: entry.reason.isEmpty ? nil : entry.reason)
    }
}

extension RevocationCollection.Subject {
    fileprivate init(_ use: TokenUse, _ revocations: Revocations) {
        self.init(
            subject: use.holder.subject, roles: use.holder.roles.map(\.rawValue),
            lastUsedAt: RFC3339.text(use.timeMicroseconds),
            revoked: revocations.covers(subject: use.holder.subject, issuedAtSeconds: use.issuedAtSeconds))
    }
}
