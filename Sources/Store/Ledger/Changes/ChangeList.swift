public import Basics

/// One of several small changes that share an entry. Its requirements are those of `Change`.
public protocol ListedChange: ByteCodable, Sendable, Equatable {
    associatedtype Outcome: ChangeOutcome

    static var kind: ChangeKind { get }
    var byteCount: Int { get }
    func resealed(by resealer: Resealer) -> Self
    /// Returns the answer if the precondition keeps the change from being made.
    func refusal(in state: ControlState, if precondition: Precondition) -> Outcome?
    /// Changes nothing unless the outcome says so.
    func apply(to state: inout ControlState, _ entry: ChangeEntry) -> Outcome
}

/// Several changes in one entry, which are made one by one. A request with a precondition has only one.
public struct ChangeList<Element: ListedChange>: Change {
    public struct Outcome: ChangeOutcome {
        public let all: [Element.Outcome]

        package init(_ all: [Element.Outcome]) { self.all = all }

        public var effect: ChangeEffect {
            all.contains { $0.effect == .changed } ? .changed : all.first?.effect ?? .unchanged
        }

        public func encode(into writer: inout ByteWriter) { writer.writeArray(all) }
        public init(from reader: inout ByteReader) throws(MalformedBytes) { all = try reader.readArray() }
    }

    /// The estimate in bytes for a list without its elements.
    private static var emptyByteCount: Int { 256 }

    public let all: [Element]

    public init(_ all: [Element]) { self.all = all }

    public static var kind: ChangeKind { Element.kind }
    public var byteCount: Int { all.reduce(Self.emptyByteCount) { $0 + $1.byteCount } }

    public func resealed(by resealer: Resealer) -> Self { Self(all.map { $0.resealed(by: resealer) }) }

    public func prepare(for state: ControlState, by leader: LeaderView) -> Outcome? {
        leader.precondition.flatMap { all.first?.refusal(in: state, if: $0) }.map { Outcome([$0]) }
    }

    public func apply(to state: inout ControlState, _ entry: ChangeEntry) -> Outcome {
        Outcome(all.map { $0.apply(to: &state, entry) })
    }

    public func effectivePart(given outcome: Outcome) -> Self {
        Self(zip(all, outcome.all).filter { _, outcome in outcome.effect == .changed }.map { element, _ in element })
    }

    public func encode(into writer: inout ByteWriter) { writer.writeArray(all) }
    public init(from reader: inout ByteReader) throws(MalformedBytes) { all = try reader.readArray() }
}
