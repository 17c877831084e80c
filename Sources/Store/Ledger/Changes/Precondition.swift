public import Basics

/// What must hold of a resource when it is changed, or the change is refused: the fields `If-Match` and `If-None-Match`
/// of a request. The leader compares them in the same step as it makes the change. They are not part of the entry.
public struct Precondition: Sendable, Equatable {
    /// Versions of the resource.
    public enum Versions: Sendable, Equatable {
        /// Any version, if the resource exists.
        case any
        case these([UInt64])
    }

    /// If it is set, the resource must have one of these versions.
    public var match: Versions?
    /// If it is set, the resource must have none of these versions.
    public var noneMatch: Versions?
    /// Whether the change was sent before. The condition may then fail only because of the change's own effect.
    var isRepeated = false
    /// Only the precondition of an allowance has a basis.
    package private(set) var basis: AllowanceBasis?

    package init(_ basis: AllowanceBasis) { self.basis = basis }

    public init(match: Versions? = nil, noneMatch: Versions? = nil) {
        self.match = match
        self.noneMatch = noneMatch
    }

    /// Marks a change that a node sends once more because it has no answer.
    package var repeated: Precondition {
        var repeated = self
        repeated.isRepeated = true
        return repeated
    }

    /// - Parameter version: nil if the resource does not exist.
    public func holds(for version: UInt64?) -> Bool { holds(for: version, exists: version != nil) }

    public func holds(for version: UInt64?, exists: Bool) -> Bool {
        func isAmong(_ versions: Versions) -> Bool {
            switch versions {
            case .any: exists
            case .these(let versions): version.map(versions.contains) ?? false
            }
        }
        return (match.map(isAmong) ?? true) && !(noneMatch.map(isAmong) ?? false)
    }
}

extension Precondition {
    /// Whether a condition that does not hold refuses a change that would otherwise have this outcome. A fault of the
    /// request itself comes first, and a repeated change may have been made already.
    func decides(over outcome: RegistryOutcome, _ change: RegistryChange) -> Bool {
        switch (outcome, change) {
        case (.changed, _): true
        // There is nothing to delete.
        case (.refused, _), (.unchanged, .deleteList), (.unchanged, .removeModel): false
        case (.unchanged, _): !isRepeated
        }
    }
}

extension Precondition: ByteCodable {
    public static let minimumByteCount = 3

    private static let repeatedFlag: UInt8 = 1
    private static let basisFlag: UInt8 = 2

    public func encode(into writer: inout ByteWriter) {
        let flags = (isRepeated ? Self.repeatedFlag : 0) | (basis == nil ? 0 : Self.basisFlag)
        writer.put(match, noneMatch, flags)
        basis?.encode(into: &writer)
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        match = try reader.readOptional()
        noneMatch = try reader.readOptional()
        let flags = try reader.read(UInt8.self)
        guard flags <= Self.repeatedFlag | Self.basisFlag else {
            throw MalformedBytes(offset: reader.offset, reason: "a precondition with the flags \(flags)")
        }
        isRepeated = flags & Self.repeatedFlag != 0
        if flags & Self.basisFlag != 0 { basis = try AllowanceBasis(from: &reader) }
    }
}

extension Precondition.Versions: ByteCodable {
    public func encode(into writer: inout ByteWriter) {
        switch self {
        case .any: true.encode(into: &writer)
        case .these(let versions): writer.put(false, versions)
        }
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        self = try Bool(from: &reader) ? .any : .these(try reader.readArray())
    }
}
