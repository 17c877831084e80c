public import Basics

/// Whether analysts may block, as supervisors always may.
public struct BlockSetting: Change {
    public static let kind = ChangeKind("settings of blocks", tag: 24)

    public let analystsMayBlock: Bool

    public init(analystsMayBlock: Bool) { self.analystsMayBlock = analystsMayBlock }

    public func resealed(by resealer: Resealer) -> Self { self }

    public func apply(to state: inout ControlState, _ entry: ChangeEntry) -> ChangeEffect {
        exchange(&state.analystsMayBlock, with: analystsMayBlock) == analystsMayBlock ? .unchanged : .changed
    }

    public func encode(into writer: inout ByteWriter) { analystsMayBlock.encode(into: &writer) }

    public init(from reader: inout ByteReader) throws(MalformedBytes) { analystsMayBlock = try Bool(from: &reader) }
}
