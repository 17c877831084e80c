public import Basics

/// The uses of tokens that one node has seen since its last report.
public struct TokenUseReport: Change {
    public static let kind = ChangeKind("uses of tokens", tag: 40, since: .v0_6)
    public static let maximumUses = 500

    public let uses: [TokenUse]

    public init(_ uses: [TokenUse]) {
        precondition(uses.count <= Self.maximumUses, "other nodes refuse a longer report")
        self.uses = uses
    }

    public var byteCount: Int { encoded.count }

    public func resealed(by resealer: Resealer) -> Self { self }

    public func apply(to state: inout ControlState, _ entry: ChangeEntry) -> ChangeEffect {
        var effect = ChangeEffect.unchanged
        for use in uses {
            // A time in the future, from a node with a wrong clock, would hide all later uses.
            let time = min(use.timeMicroseconds, entry.timeMicroseconds)
            let dated = TokenUse(use.holder, timeMicroseconds: time, issuedAtSeconds: use.issuedAtSeconds)
            if state.tokenUses.record(dated) { effect = .changed }
        }
        return effect
    }

    public func encode(into writer: inout ByteWriter) { writer.writeArray(uses) }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        uses = try reader.readArray(of: TokenUse.self, atMost: Self.maximumUses)
    }
}
