/// The answer to a change that waits for a second person. Nothing has changed yet.
public struct PendingChange: Codable, Equatable, Sendable {
    public var status = "pending"
    /// The id of the request.
    public var approval: UInt64

    public init(approval: UInt64) { self.approval = approval }
}

/// A change that was asked for while four eyes were on.
public struct ApprovalRequest: Codable, Equatable, Sendable {
    /// All that a pending request changes, as far as its summary does not say it.
    public struct Details: Codable, Equatable, Sendable {
        /// The new YAML, and the one that it replaces.
        public var rules, activeRules, comment: String?
        /// Of a list.
        public var kind, description: String?
        /// The entries that the list has afterwards by this change, and those that it loses.
        public var entries, removed: [String]?
        /// Of `entries`. The end is a time or "never".
        public var reason, until: String?

        public init() {}
    }

    public var id: UInt64
    /// pending, approved, emergency, rejected, withdrawn, expired or dropped.
    public var state: String
    public var summary, requestedBy, requestedAt: String
    /// While it is pending.
    public var expiresAt: String?
    /// Why a pending request can't be approved any more.
    public var stale: String?
    /// What a pending change would do to the latest payments, or why that is not known.
    public var trial: ChangeTrial?
    public var trialFailure: String?
    public var closedBy, closedAt, reason: String?
    /// Of what was changed.
    public var version: UInt64?
    public var details: Details?

    public init(id: UInt64, state: String, summary: String, requestedBy: String, requestedAt: String) {
        self.id = id
        self.state = state
        self.summary = summary
        self.requestedBy = requestedBy
        self.requestedAt = requestedAt
    }
}

public struct ApprovalCollection: Codable, Equatable, Sendable {
    /// Whether four eyes are on.
    public var required: Bool
    /// The pending ones first, then the others. Each newest first, and without details.
    public var requests: [ApprovalRequest]

    public init(required: Bool, requests: [ApprovalRequest]) {
        self.required = required
        self.requests = requests
    }
}

/// A committed change of the revocations, or of the setting of four eyes.
public struct AccessReceipt: Codable, Equatable, Sendable {
    /// False if it was so already.
    public var changed: Bool
    public var logIndex: UInt64
    /// What was revoked: one of the two.
    public var tokenID, subject: String?
    /// The request that waits for a second person instead.
    public var approval: UInt64?

    public init(changed: Bool, logIndex: UInt64) {
        self.changed = changed
        self.logIndex = logIndex
    }
}

public struct RevocationCollection: Codable, Equatable, Sendable {
    public struct Entry: Codable, Equatable, Sendable {
        /// Nil: all tokens of the subject that were issued until `revokedAt`.
        public var tokenID: String?
        public var subject: String?
        public var revokedBy, revokedAt: String
        public var until, reason: String?

        public init(
            tokenID: String?, subject: String?, revokedBy: String, revokedAt: String, until: String?, reason: String?
        ) {
            self.tokenID = tokenID
            self.subject = subject
            self.revokedBy = revokedBy
            self.revokedAt = revokedAt
            self.until = until
            self.reason = reason
        }
    }

    /// A subject that has used the cluster with these roles.
    public struct Subject: Codable, Equatable, Sendable {
        public var subject: String
        public var roles: [String]
        public var lastUsedAt: String
        /// Whether a revocation of the subject covers all tokens that it has used with these roles.
        public var revoked: Bool

        public init(subject: String, roles: [String], lastUsedAt: String, revoked: Bool) {
            self.subject = subject
            self.roles = roles
            self.lastUsedAt = lastUsedAt
            self.revoked = revoked
        }
    }

    /// Oldest first.
    public var revocations: [Entry]
    /// The latest use first. Nil from a node of version 0.5.
    public var subjects: [Subject]?
    /// The number of entries that `subjects` has lost to make room; nil for none.
    public var droppedSubjects: UInt64?

    public init(revocations: [Entry], subjects: [Subject], droppedSubjects: UInt64?) {
        self.revocations = revocations
        self.subjects = subjects
        self.droppedSubjects = droppedSubjects
    }
}
