import Basics

/// How far the cluster's backups have come.
public struct BackupStatus: Codable, Equatable, Sendable {
    public struct Job: Codable, Equatable, Sendable {
        /// The last entry that its last success includes, and when that was.
        @Nullable public var index: UInt64?
        @Nullable public var time: String?
        /// Why its last attempt failed.
        @Nullable public var failure: String?

        public init(index: UInt64?, microseconds: Int64?, failure: String?) {
            self.index = index
            time = microseconds.map(RFC3339.text)
            self.failure = failure
        }
    }

    public var target: String
    /// The node that makes full backups and tests.
    @Nullable public var node: UInt64?
    public var log: Job
    public var full: Job
    public var test: Job
    /// Why old files were not deleted or renewed the last time.
    public var pruneFailure: String?
    /// Nil until the cluster is founded.
    public var timeline: String?
    /// Since then no second node has confirmed a full backup.
    public var unconfirmedSince: String?

    public init(target: String, node: UInt64?, log: Job, full: Job, test: Job, pruneFailure: String? = nil) {
        self.pruneFailure = pruneFailure
        self.target = target
        self.node = node
        self.log = log
        self.full = full
        self.test = test
    }
}

/// A full backup was asked for.
public struct BackupReceipt: Codable, Equatable, Sendable {
    /// It is done when `BackupStatus.full` has this entry or a later one.
    public var index: UInt64

    public init(index: UInt64) { self.index = index }
}

/// A restored cluster uses its webhooks and topics.
public struct ResumeReceipt: Codable, Equatable, Sendable {
    /// False if it did before.
    public var changed: Bool

    public init(changed: Bool) { self.changed = changed }
}
