public import Basics
public import Events
import RecordStore
import Rules

/// How far a new counter has been filled with the payments that were stored before it. The newest come first.
public struct Filling: Sendable, Equatable {
    /// A place in the order of the payments' times and ids.
    public struct Place: Sendable, Equatable {
        public let occurredAtMicroseconds: Int64
        public let id: UInt128

        public static let top = Place(occurredAtMicroseconds: PaymentEvent.occurredAtRange.upperBound, id: .max)

        public init(occurredAtMicroseconds: Int64, id: UInt128) {
            (self.occurredAtMicroseconds, self.id) = (occurredAtMicroseconds, id)
        }
    }

    /// That of the change of the registry which brought the counter.
    public let revision: UInt64
    /// The payments from here on are counted.
    public fileprivate(set) var reached = Place.top
    /// The time at which the first step ended. The counter needs its window and its grace before that.
    fileprivate var startMicroseconds: Int64?

    public init(revision: UInt64) { self.revision = revision }
}

/// The stored payments of a stretch of time, for all counters that stand at its upper end.
public struct FillStep: Sendable, Equatable {
    public let from: Filling
    /// The oldest payment of the stretch; nil if it goes to the beginning of the history.
    public let through: Filling.Place?

    public init(from: Filling, through: Filling.Place?) { (self.from, self.through) = (from, through) }
}

/// What a step brings one counter.
public struct FillPart: Sendable, Equatable {
    let identity: UInt64
    public let contributions: [Contribution]

}

/// A stored event with all that was known of it when a counter began.
public struct SettledEvent: Sendable {
    fileprivate let context: RuleContext

    public init(_ event: PaymentEvent, _ ruling: Ruling, label: Verdict?) {
        context = RuleContext(PaymentFacts(event, ruling, verdict: label))
    }
}

/// The counters that wait for the same stretch of the history.
public struct FillOrder: Sendable {
    public let filling: Filling
    fileprivate let definitions: [CounterDefinition]

    public var counterCount: Int { definitions.count }

    public func parts(of events: [SettledEvent]) -> [FillPart] {
        let plan = CounterPlan(definitions)
        var contributions = [[Contribution]](repeating: [], count: definitions.count)
        for event in events {
            let terms = plan.evaluate(event.context)
            for (index, step) in plan.steps.enumerated() {
                guard let own = terms.contribution(step) else { continue }
                contributions[index].append(own)
            }
        }
        return zip(definitions, contributions).map { FillPart(identity: $0.identity, contributions: $1) }
    }
}

extension Counters {
    /// Nil if no counter lacks stored history.
    public var nextFill: FillOrder? { entries.lazy.compactMap(\.filling).first.map(order) }

    public func order(at filling: Filling) -> FillOrder {
        FillOrder(
            filling: filling, definitions: zip(entries, definitions).filter { $0.0.filling == filling }.map(\.1))
    }

    /// Leaves out counters that stand elsewhere, so a step counts once.
    mutating func fill(_ step: FillStep, with parts: [FillPart], in records: inout Records) {
        for part in parts {
            guard let place = entries.firstIndex(where: { $0.identity == part.identity && $0.filling == step.from })
            else { continue }
            let kind = definitions[place].ownerKind
            records.prefetch(part.contributions.map { RecordKey(kind, $0.cellKey.owner) })
            for event in part.contributions { entries[place].counter.add(event, isNews: false, to: &records) }
            entries[place].advance(through: step.through)
        }
    }
}

extension Counters.Entry {
    fileprivate mutating func advance(through place: Filling.Place?) {
        guard var next = filling.take(), let place else { return }
        let time = place.occurredAtMicroseconds
        let start = next.startMicroseconds ?? time
        let needed = start - counter.shape.windowMicroseconds - CounterShape.graceMicroseconds
        // A counter that is full would drop older events at once.
        if time < max(needed, counter.missingThroughMicroseconds) {
            counter.missingThroughMicroseconds = max(counter.missingThroughMicroseconds, time)
        } else {
            (next.reached, next.startMicroseconds) = (place, start)
            filling = next
        }
    }
}

// MARK: - Bytes

extension Filling.Place: ByteCodable {
    public func encode(into writer: inout ByteWriter) { writer.put(occurredAtMicroseconds, id) }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        (occurredAtMicroseconds, id) = try (reader.readTime(), reader.next())
    }
}

extension Filling: ByteCodable {
    public func encode(into writer: inout ByteWriter) { writer.put(revision, reached, startMicroseconds) }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        (revision, reached) = try (reader.next(), reader.next())
        startMicroseconds = try Bool(from: &reader) ? reader.readTime() : nil
    }
}

extension FillStep: ByteCodable {
    public func encode(into writer: inout ByteWriter) { writer.put(from, through) }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        (from, through) = try (reader.next(), reader.readOptional())
    }
}

extension FillPart: ByteCodable {
    public func encode(into writer: inout ByteWriter) { writer.put(identity, contributions) }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        (identity, contributions) = try (reader.next(), reader.next())
    }
}
