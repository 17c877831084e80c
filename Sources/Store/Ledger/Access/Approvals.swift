public import Basics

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

    /// From 1.
    public let id: UInt64
    public let author: String
    public let timeMicroseconds: Int64
    /// What it does, without the values of lists.
    public let summary: String
    /// Only while the request is pending. A pending one without it turns four eyes off.
    public fileprivate(set) var change: RegistryChange?
    /// The condition of the request, which must hold at the approval too.
    var precondition: Precondition?
    /// See `DetectionRegistry.basis`.
    var basis: UInt64 = 0
    public fileprivate(set) var state = State.pending
    /// Nil if no person has closed it.
    public fileprivate(set) var closedBy: String?
    public fileprivate(set) var closedAtMicroseconds: Int64?
    public fileprivate(set) var note = ""
    /// Of the rules, the list or the model after the change.
    public fileprivate(set) var version: UInt64?

    public var expiresAtMicroseconds: Int64 { timeMicroseconds &+ Approvals.lifetimeMicroseconds }
}

/// Four eyes: the setting, the changes that wait for a second person, and the history of requests.
public struct Approvals: Sendable, Equatable {
    public static let pendingKept = 100
    /// Of all pending changes together.
    public static let pendingBytes = 16 << 20
    /// Of closed requests, and as many again of emergencies: other requests can't push those out.
    public static let closedKept = 1_000
    public static let lifetimeMicroseconds: Int64 = 7 * 86_400 * 1_000_000

    public internal(set) var isRequired = false
    /// Oldest first. The only place of the state that holds changes which are not made yet.
    public private(set) var pending: [ChangeRequest] = []
    /// In the order in which they were closed.
    public private(set) var closed: [ChangeRequest] = []
    /// Since the cluster began.
    public private(set) var emergencyCount: UInt64 = 0
    private var lastID: UInt64 = 0

    public init() {}

    public subscript(id: UInt64) -> ChangeRequest? { pending.first { $0.id == id } ?? closed.last { $0.id == id } }

    /// When the next request expires.
    var firstEnd: Int64 { pending.first?.expiresAtMicroseconds ?? .max }

    /// A request that its author has made already is that request, so repetitions add none.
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
        at time: Int64, where isMeant: (ChangeRequest) -> Bool
    ) {
        let isEmergency = state == .emergency
        func isAlike(_ request: ChangeRequest) -> Bool { (request.state == .emergency) == isEmergency }
        for var request in pending.filter(isMeant) {
            pending.removeAll { $0.id == request.id }
            (request.change, request.precondition, request.basis) = (nil, nil, 0)
            (request.state, request.closedBy, request.closedAtMicroseconds) = (state, author, time)
            (request.note, request.version) = (note, version)
            closed.append(request)
            if isEmergency { emergencyCount += 1 }
            if closed.count(where: isAlike) > Self.closedKept, let oldest = closed.firstIndex(where: isAlike) {
                closed.remove(at: oldest)
            }
        }
    }

    mutating func reseal(_ resealer: Resealer) {
        for place in pending.indices { pending[place].change = pending[place].change?.resealed(by: resealer) }
    }

    /// Closes the pending requests that would put an erased user into a list.
    package mutating func erase(_ userKeys: [UInt64], at time: Int64) {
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
