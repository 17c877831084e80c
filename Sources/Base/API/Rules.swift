/// Something in a text of rules that compiles and is probably not meant.
public struct RuleWarning: Codable, Equatable, Sendable {
    public var line: Int
    public var column: Int?
    public var detail: String

    public init(line: Int, column: Int?, detail: String) {
        self.line = line
        self.column = column
        self.detail = detail
    }

    /// For a warning that belongs to no line. The API demands one, so it gets the first.
    public init(aboutWholeChange detail: String) { self.init(line: 1, column: nil, detail: detail) }
}

/// A version of the rules.
public struct RuleVersion: Codable, Equatable, Sendable {
    /// How often a rule has fired since its version was activated.
    public struct Hits: Codable, Equatable, Sendable {
        public var rule: String
        public var shadow: Bool
        public var hits: UInt64

        public init(rule: String, shadow: Bool, hits: UInt64) {
            self.rule = rule
            self.shadow = shadow
            self.hits = hits
        }
    }

    /// 0 for the built-in rules, which have neither a time nor an index.
    public var version: UInt64
    public var active: Bool
    public var author, comment: String
    public var createdAt: String?
    /// Nil also if the version is too old to be remembered.
    public var logIndex: UInt64?
    public var restores: UInt64?
    /// The YAML text; nil in lists of versions.
    public var rules: String?
    /// Each rule's values by their keys, as the text has them; nil in lists of versions.
    public var definitions: [[String: String]]?
    /// The hits of the active version.
    public var hits: [Hits]?
    /// Nil in lists of versions.
    public var warnings: [RuleWarning]?

    public init(
        version: UInt64, active: Bool, author: String, comment: String, createdAt: String?, logIndex: UInt64?,
        restores: UInt64?, rules: String?, hits: [Hits]? = nil
    ) {
        self.version = version
        self.active = active
        self.author = author
        self.comment = comment
        self.createdAt = createdAt
        self.logIndex = logIndex
        self.restores = restores
        self.rules = rules
        self.hits = hits
    }
}

/// Newest first.
public struct RuleHistory: Codable, Equatable, Sendable {
    public var versions: [RuleVersion]

    public init(versions: [RuleVersion]) { self.versions = versions }
}

/// The result of validating a rule set.
public struct RuleValidation: Codable, Equatable, Sendable {
    public var valid = true
    /// The fields, counters, lists and tables of the rules.
    public var declared: [Vocabulary.Word] = []
    public var warnings: [RuleWarning]?
    /// The ids of the active rules that this text lacks.
    public var removedRules: [String]?
    /// The text with the edit that the request had; nil without one.
    public var text: String?
    public var rules, live, shadow: Int
    public var fingerprint: String

    public init(rules: Int, live: Int, shadow: Int, fingerprint: String) {
        self.rules = rules
        self.live = live
        self.shadow = shadow
        self.fingerprint = fingerprint
    }
}

/// A committed change of rules, lists or models. It is in effect on every node from the log index on.
public struct ChangeReceipt: Codable, Equatable, Sendable {
    /// The version of the changed object.
    public var version: UInt64
    /// False if nothing changed.
    public var changed: Bool
    public var logIndex: UInt64
    /// The model that was changed.
    public var model: String?
    /// The change is not made: this request waits for a second person. Clients get a `PendingChange` then.
    public var approval: UInt64?
    /// For rules, rates, models and lists. A list's entries count as its lines.
    public var warnings: [RuleWarning]?
    public var removedRules: [String]?
    /// Nil if the change was confirmed, or could not alter a decision.
    public var trial: ChangeTrial?

    public init(version: UInt64, changed: Bool, logIndex: UInt64, model: String? = nil) {
        self.version = version
        self.changed = changed
        self.logIndex = logIndex
        self.model = model
    }
}

/// A backtest of rules. Only the node that runs it knows it.
public struct BacktestStatus: Codable, Equatable, Sendable {
    public enum State: String, Codable, Sendable { case running, finished, cancelled, failed }

    public var id: String
    public var state = State.running
    /// Why the backtest failed.
    public var reason: String?
    public var startedAt: String
    /// The number of payments so far. It includes those before the requested time, which are needed for the profiles.
    public var processed: UInt64 = 0
    public var total: UInt64 = 0
    /// 0...1.
    public var progress = 0.0
    public var throughIndex: UInt64 = 0
    /// Nil until the backtest is finished, and in lists of backtests.
    public var report: Report?

    public init(id: String, startedAt: String) {
        self.id = id
        self.startedAt = startedAt
    }

    public struct Report: Codable, Equatable, Sendable {
        public struct Rule: Codable, Equatable, Sendable {
            public var id, mode: String
            public var hits: UInt64

            public init(id: String, mode: String, hits: UInt64) {
                self.id = id
                self.mode = mode
                self.hits = hits
            }
        }

        public struct Day: Codable, Equatable, Sendable {
            /// "2026-11-22", UTC.
            public var day: String
            public var payments: UInt64
            /// The candidate's payments by decision and its hits by rule. Rules without hits are left out.
            public var decisions, hits: [String: UInt64]

            public init(day: String, payments: UInt64, decisions: [String: UInt64], hits: [String: UInt64]) {
                self.day = day
                self.payments = payments
                self.decisions = decisions
                self.hits = hits
            }
        }

        /// A payment with a different decision by the candidate.
        public struct Example: Codable, Equatable, Sendable {
            public var transactionID, stored, candidate: String
            public var fired: [String]

            public init(transactionID: String, stored: String, candidate: String, fired: [String]) {
                self.transactionID = transactionID
                self.stored = stored
                self.candidate = candidate
                self.fired = fired
            }
        }

        public var fingerprint: String
        /// The number of payments, and of those with a different decision by the candidate.
        public var payments, changed: UInt64
        /// The number of payments by stored decision, then by the candidate's decision.
        public var overlap: [String: [String: UInt64]]
        public var rules: [Rule]
        public var days: [Day]
        public var examples: [Example]
        public var impact: BacktestImpact
        /// What the backtest could not try, in sentences.
        public var notTried: [String] = []

        public init(
            fingerprint: String, payments: UInt64, changed: UInt64, overlap: [String: [String: UInt64]],
            rules: [Rule], days: [Day], examples: [Example], impact: BacktestImpact
        ) {
            self.fingerprint = fingerprint
            self.payments = payments
            self.changed = changed
            self.overlap = overlap
            self.rules = rules
            self.days = days
            self.examples = examples
            self.impact = impact
        }
    }
}

/// The backtests that a node remembers, newest first.
public struct BacktestList: Codable, Equatable, Sendable {
    public var backtests: [BacktestStatus]

    public init(backtests: [BacktestStatus]) { self.backtests = backtests }
}
