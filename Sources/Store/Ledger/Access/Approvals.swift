public import Basics
import Detection

/// A change that somebody has asked for while four eyes were on, and what became of it.
public struct ChangeRequest: Sendable, Equatable {
    public enum State: UInt8, ByteCodable, Sendable, CaseIterable {
        case pending, approved
        /// An operator has made the change without a second person.
        case emergency
        case rejected, withdrawn, expired
        /// The cluster has closed it. The note says why.
        case dropped
    }

    /// The first request has the id 1.
    public let id: UInt64
    public let author: String
    public let timeMicroseconds: Int64
    /// What the change does, in words and without the values of lists.
    public let summary: String
    /// The change is kept only while the request is pending. A pending request without one turns four eyes off.
    public fileprivate(set) var change: RegistryChange?
    /// The condition of the request, which must hold at the approval too.
    var precondition: Precondition?
    /// A hash of what the change would overwrite, from when it was requested: see `DetectionRegistry.basis`.
    var basis: UInt64 = 0
    public fileprivate(set) var state = State.pending
    /// Nil if no person has closed it.
    public fileprivate(set) var closedBy: String?
    public fileprivate(set) var closedAtMicroseconds: Int64?
    public fileprivate(set) var note = ""
    /// The version of the rules, the list or the model after the change.
    public fileprivate(set) var version: UInt64?

    public var expiresAtMicroseconds: Int64 { timeMicroseconds &+ Approvals.lifetimeMicroseconds }
}

/// Four eyes: the setting, the changes that wait for a second person, and the history of requests.
///
/// While the setting is on, the leader turns a `RegistryChange` that can alter decisions into a request. The entry that
/// approves the request also applies the change. It is refused if what the change would overwrite has changed since the
/// request, so the second person approves what the first one saw.
public struct Approvals: Sendable, Equatable {
    public static let pendingKept = 100
    /// The most bytes of all pending changes together.
    public static let pendingBytes = 16 << 20
    /// The history has so many closed requests, and as many emergencies again, so other requests can't push those out.
    public static let closedKept = 1_000
    /// A request expires after a week.
    public static let lifetimeMicroseconds: Int64 = 7 * Limits.dayMicroseconds

    public internal(set) var isRequired = false
    /// Oldest first. No other part of the state holds changes that are not applied yet.
    public private(set) var pending: [ChangeRequest] = []
    /// In the order in which they were closed.
    public private(set) var closed: [ChangeRequest] = []
    /// The number of emergencies since the cluster began.
    public private(set) var emergencyCount: UInt64 = 0
    private var lastID: UInt64 = 0

    public init() {}

    public subscript(id: UInt64) -> ChangeRequest? { pending.first { $0.id == id } ?? closed.last { $0.id == id } }

    /// When the next request expires. All have the same lifetime, so the oldest one does.
    var firstEnd: Int64 { pending.first?.expiresAtMicroseconds ?? .max }

    /// Adds a pending request. If its author has made the same one already, the outcome names that one instead.
    mutating func hold(
        _ change: RegistryChange?, if precondition: Precondition?, basis: UInt64, summary: String, author: String,
        at time: Int64
    ) -> AccessOutcome {
        var precondition = precondition
        precondition?.isRepeated = false
        let content = change?.withoutSealedTexts
        let same = pending.first {
            $0.author == author && $0.basis == basis && $0.precondition == precondition
                && $0.change?.withoutSealedTexts == content
        }
        if let same { return .held(request: same.id, isNew: false) }
        guard pending.count < Self.pendingKept else {
            return .refused(.tooManyRequests, "\(Self.pendingKept) requests wait")
        }
        let bytes = pending.reduce(change?.byteCount ?? 0) { $0 + ($1.change?.byteCount ?? 0) }
        guard bytes <= Self.pendingBytes else {
            return .refused(.tooManyRequests, "the changes that wait may have \(Self.pendingBytes) bytes in all")
        }
        lastID += 1
        pending.append(
            ChangeRequest(
                id: lastID, author: author, timeMicroseconds: time, summary: summary, change: change,
                precondition: precondition, basis: basis))
        return .held(request: lastID, isNew: true)
    }

    /// Moves pending requests into the history, which does not keep their changes.
    mutating func close(
        as state: ChangeRequest.State, by author: String? = nil, note: String = "", version: UInt64? = nil,
        at time: Int64, where isSelected: (ChangeRequest) -> Bool
    ) {
        let isEmergency = state == .emergency
        func isAlike(_ request: ChangeRequest) -> Bool { (request.state == .emergency) == isEmergency }
        for var request in pending.filter(isSelected) {
            pending.removeAll { $0.id == request.id }
            request.change = nil
            request.precondition = nil
            request.basis = 0
            request.state = state
            request.closedBy = author
            request.closedAtMicroseconds = time
            request.note = note
            request.version = version
            closed.append(request)
            if isEmergency { emergencyCount += 1 }
            if closed.count(where: isAlike) > Self.closedKept, let oldest = closed.firstIndex(where: isAlike) {
                closed.remove(at: oldest)
            }
        }
    }

    mutating func reseal(_ resealer: Resealer) {
        for index in pending.indices { pending[index].change = pending[index].change?.resealed(by: resealer) }
    }

    mutating func replaceTexts(_ replace: TextReplacement) {
        for index in pending.indices { pending[index].change = pending[index].change?.replacingTexts(replace) }
    }

    /// Converts the texts of rules that wait, as the registry converts those that it has: see `RuleConversion`.
    mutating func convertRules() {
        for index in pending.indices {
            guard case .putRules(let text, let comment, let restores, let expecting)? = pending[index].change else {
                continue
            }
            pending[index].change = .putRules(
                text: RuleConversion(text).text, comment: comment, restores: restores, expecting: expecting)
        }
    }

    /// Closes the pending requests that would put an erased user's value into a list, and erases the reasons that name
    /// the user from the others.
    package mutating func erase(_ userKeys: [UInt64], at time: Int64) {
        let userKeys = Set(userKeys)
        replaceTexts { sealed, key in userKeys.contains(key) ? [] : sealed }
        close(as: .dropped, note: "it names a customer who was erased", at: time) { request in
            request.change?.listedValues.contains { userKeys.contains($0.key) } ?? false
        }
    }
}

// MARK: - Bytes

extension Approvals: ByteCodable {
    public func encode(into writer: inout ByteWriter) {
        writer.put(isRequired, lastID, emergencyCount, pending, closed)
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        isRequired = try Bool(from: &reader)
        lastID = try reader.read()
        emergencyCount = try reader.read()
        pending = try reader.readArray(atMost: Self.pendingKept)
        // Emergencies and other requests each have their own `closedKept`.
        closed = try reader.readArray(atMost: 2 * Self.closedKept)
    }
}

extension ChangeRequest: ByteCodable {
    public static let minimumByteCount = 36

    public func encode(into writer: inout ByteWriter) {
        writer.put(
            id, author, timeMicroseconds, summary, change, precondition, basis, state, closedBy, closedAtMicroseconds,
            note, version)
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        id = try reader.read()
        author = try reader.readString()
        timeMicroseconds = try reader.read()
        summary = try reader.readString()
        change = try reader.readOptional()
        precondition = try reader.readOptional()
        basis = try reader.read()
        state = try State(from: &reader)
        closedBy = try reader.readOptional()
        closedAtMicroseconds = try reader.readOptional()
        note = try reader.readString()
        version = try reader.readOptional()
    }
}
