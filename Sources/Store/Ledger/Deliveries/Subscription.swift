public import Basics
public import Detection

/// The kinds of events that leave the cluster. No log entry has both kinds, so a position names one event.
public enum DeliveryEvent: UInt8, Sendable, CaseIterable, ByteCodable {
    case alert
    /// An analyst's verdict, or a reported label.
    case label

    /// The name in the API.
    public var name: String { self == .alert ? "alert" : "label" }
}

/// The events that a receiver gets.
public struct Subscription: Sendable, Hashable {
    /// For each subscribed kind, the position after which its events are delivered.
    private var starts: [DeliveryEvent: EntryPosition] = [:]
    public var filter = DeliveryFilter()
    public var format = DeliveryFormat.json

    public static let standard = Subscription([.alert])

    public init(_ events: some Sequence<DeliveryEvent>) { setEvents(events, from: .start) }

    public var events: [DeliveryEvent] { DeliveryEvent.allCases.filter { starts[$0] != nil } }

    /// Nil if the kind is not wanted.
    public func start(of event: DeliveryEvent) -> EntryPosition? { starts[event] }

    /// A kind that is added starts at `position`, because the channel's cursor may be months old.
    mutating func setEvents(_ events: some Sequence<DeliveryEvent>, from position: EntryPosition) {
        starts = events.reduce(into: [:]) { $0[$1] = starts[$1] ?? position }
    }
}

/// Conditions on the transaction of an event. All must hold. A list needs one match, and an empty one is no condition.
public struct DeliveryFilter: Sendable, Hashable {
    public static let maximumValues = 64

    public var decisions: [Decision] = []
    public var kinds: [EventKind] = []
    /// The codes of reasons.
    public var rules: [String] = []
    public var minimumScore: Float?
    /// This condition does not apply to alerts.
    public var labels: [Verdict] = []

    public init() {}

    /// - Parameter label: nil for an alert.
    public func admits(
        _ decision: Decision, score: Float, kind: EventKind, label: Verdict?, reasons: @autoclosure () -> [String]
    ) -> Bool {
        if let minimumScore, score < minimumScore { return false }
        if let label, !labels.isEmpty, !labels.contains(label) { return false }
        guard decisions.isEmpty || decisions.contains(decision), kinds.isEmpty || kinds.contains(kind) else {
            return false
        }
        return rules.isEmpty || reasons().contains { rules.contains($0) }
    }
}

/// A change of a `Subscription`. A property that is nil stays as it is.
public struct SubscriptionChange: Sendable, Equatable {
    public let events: [DeliveryEvent]?
    public let filter: DeliveryFilter?
    public let format: DeliveryFormat?

    /// Fails if all three are nil.
    public init?(events: [DeliveryEvent]?, filter: DeliveryFilter?, format: DeliveryFormat? = nil) {
        guard events != nil || filter != nil || format != nil else { return nil }
        self.format = format
        self.events = events
        self.filter = filter
    }
}

extension Subscription: ByteCodable {
    public func encode(into writer: inout ByteWriter) {
        if format != .json { format.write(into: &writer) }
        writer.put(starts[.alert], starts[.label], filter)
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        format = try DeliveryFormat.read(from: &reader) ?? .json
        starts[.alert] = try reader.readOptional(EntryPosition.self)
        starts[.label] = try reader.readOptional(EntryPosition.self)
        filter = try reader.next()
    }
}

extension DeliveryFilter: ByteCodable {
    public func encode(into writer: inout ByteWriter) {
        writer.put(decisions, kinds, rules, minimumScore?.bitPattern, labels)
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        decisions = try reader.readArray(atMost: Self.maximumValues)
        kinds = try reader.readArray(atMost: Self.maximumValues)
        rules = try reader.readArray(atMost: Self.maximumValues)
        minimumScore = try reader.readOptional(UInt32.self).map(Float.init(bitPattern:))
        if let minimumScore, !(0...1).contains(minimumScore) {
            throw MalformedBytes(offset: reader.offset, reason: "a score outside its range")
        }
        labels = try reader.readArray(atMost: Self.maximumValues)
    }
}

extension SubscriptionChange: ByteCodable {
    public func encode(into writer: inout ByteWriter) {
        format?.write(into: &writer)
        writer.put(events, filter)
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        format = try DeliveryFormat.read(from: &reader)
        events = try reader.readOptional([DeliveryEvent].self)
        filter = try reader.readOptional(DeliveryFilter.self)
    }
}
