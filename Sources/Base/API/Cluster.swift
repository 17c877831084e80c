import Basics

/// A node that is to join the cluster.
public struct MemberAddition: Codable, Equatable, Sendable {
    public var number: UInt64
    public var peerAddress: String
    public var url: String
    /// Whether the node gets a vote once it has caught up. Otherwise it remains a learner.
    public var promote: Bool

    public init(number: UInt64, peerAddress: String, url: String, promote: Bool = true) {
        self.number = number
        self.peerAddress = peerAddress
        self.url = url
        self.promote = promote
    }
}

/// The members after a committed change.
public struct MembershipReceipt: Codable, Equatable, Sendable {
    public var index: UInt64
    public var voters, learners: [UInt64]
    /// False while a learner is catching up or a joint membership is being left.
    public var isFinal: Bool

    public init(index: UInt64, voters: [UInt64], learners: [UInt64], isFinal: Bool) {
        self.index = index
        self.voters = voters
        self.learners = learners
        self.isFinal = isFinal
    }

    private enum CodingKeys: String, CodingKey {
        case index, voters, learners
        case isFinal = "final"
    }
}

/// The result of a leadership transfer.
public struct TransferReceipt: Codable, Equatable, Sendable {
    public var from, to: UInt64
    /// The new leader's term.
    public var term: UInt64
    /// The time from the last write of the old leader to the first possible write of the new one.
    public var pauseMs: Double

    public init(from: UInt64, to: UInt64, term: UInt64, pauseMs: Double) {
        self.from = from
        self.to = to
        self.term = term
        self.pauseMs = pauseMs
    }
}

/// The cluster's version before and after an upgrade was finished; equal if there was nothing to finish.
public struct UpgradeReceipt: Codable, Equatable, Sendable {
    public var from, to: String
    /// From this log entry on the new one counts.
    public var index: UInt64?
    /// What `ClusterStatus.upgradeChanges` said before the finish.
    public var changes: [String]?

    public init(from: String, to: String, index: UInt64?) {
        self.from = from
        self.to = to
        self.index = index
    }
}

public struct MaintenanceReceipt: Codable, Equatable, Sendable {
    public var maintenance: Bool
    /// The leader after the change; nil if none is known.
    public var leader: UInt64?

    public init(maintenance: Bool, leader: UInt64?) {
        self.maintenance = maintenance
        self.leader = leader
    }
}

/// How far the repair of a node's tables is.
public struct RepairStatus: Codable, Equatable, Sendable {
    public enum State: String, Codable, Sendable { case running, done, failed }

    public private(set) var state = State.running
    /// The table that it is at, or has failed at.
    public var table: String?
    public var comparedPieces = 0
    public var replacedPieces = 0
    /// How many fewer payments the node has than it has stored, after a repair from a named node.
    public var missingPayments: Int?
    public private(set) var failure: String?

    public init() {}

    public mutating func end(failure: String?) {
        (state, self.failure) = (failure == nil ? .done : .failed, failure)
        if failure == nil { table = nil }
    }
}

/// The events of the cluster that one node saw, newest first.
public struct ClusterHistory: Codable, Equatable, Sendable {
    public var events: [HistoryEvent]

    public init(events: [HistoryEvent]) { self.events = events }
}

/// Nodes also store these on disk with plain encoders, whose names for properties of several words would differ.
public struct HistoryEvent: Codable, Equatable, Sendable {
    public enum Kind: String, Codable, Sendable {
        case leader, membership, identity, snapshot, maintenance, upgrade, learning, content
    }

    public var time: String
    public var kind: Kind
    public var term: UInt64
    public var index: UInt64?
    public var detail: String

    public init(microseconds: Int64, kind: Kind, term: UInt64, index: UInt64?, detail: String) {
        time = RFC3339.text(microseconds)
        self.kind = kind
        self.term = term
        self.index = index
        self.detail = detail
    }
}
