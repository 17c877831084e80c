public import Basics
public import Events
import RecordStore
import Rules

/// How far a new counter has been filled with the payments that were stored before it.
///
/// A new counter counts new events at once, but lacks the earlier ones of its window. It gets them in steps, the newest
/// payments first. Each `FillStep` names the `Filling` from which it starts, and only counters at exactly that point
/// apply it. So a step that is applied twice counts once.
public struct Filling: Sendable, Equatable {
    /// A position in the order of the payments' times and ids.
    public struct Position: Sendable, Equatable {
        public let occurredAtMicroseconds: Int64
        public let id: UInt128

        public static let top = Position(occurredAtMicroseconds: PaymentEvent.occurredAtRange.upperBound, id: .max)

        public init(occurredAtMicroseconds: Int64, id: UInt128) {
            self.occurredAtMicroseconds = occurredAtMicroseconds
            self.id = id
        }
    }

    /// The revision of the change of the registry that added the counter.
    public let revision: UInt64
    /// The payments from this position on are counted.
    public fileprivate(set) var reached = Position.top
    /// The time at which the first step ended. The counter needs its window and its grace before that.
    fileprivate var startMicroseconds: Int64?

    public init(revision: UInt64) { self.revision = revision }
}

/// The stored payments of a range of time, for all counters that are filled down to its upper end.
public struct FillStep: Sendable, Equatable {
    public let from: Filling
    /// The oldest payment of the range; nil if the range goes back to the beginning of the history.
    public let through: Filling.Position?

    public init(from: Filling, through: Filling.Position?) {
        self.from = from
        self.through = through
    }
}

/// What a step adds to one counter.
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

/// The counters that wait for the same range of the history.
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
    /// The next counters to fill, or nil if no counter lacks stored history.
    public var nextFill: FillOrder? { entries.lazy.compactMap(\.filling).first.map(order) }

    public func order(at filling: Filling) -> FillOrder {
        let waiting = zip(entries, definitions).compactMap { entry, definition in
            entry.filling == filling ? definition : nil
        }
        return FillOrder(filling: filling, definitions: waiting)
    }

    /// Skips the counters that are not at the start of the step, so that a step counts once.
    mutating func fill(_ step: FillStep, with parts: [FillPart], in records: inout Records) {
        for part in parts {
            guard let index = entries.firstIndex(where: { $0.identity == part.identity && $0.filling == step.from })
            else { continue }
            let kind = definitions[index].ownerKind
            records.prefetch(part.contributions.map { RecordKey(kind, $0.cellKey.owner) })
            for event in part.contributions { entries[index].counter.add(event, isLive: false, to: &records) }
            entries[index].advance(through: step.through)
        }
    }
}

extension Counters.Entry {
    fileprivate mutating func advance(through oldest: Filling.Position?) {
        guard var next = filling.take(), let oldest else { return }
        let time = oldest.occurredAtMicroseconds
        let start = next.startMicroseconds ?? time
        let needed = start - counter.shape.windowMicroseconds - CounterShape.graceMicroseconds
        // The filling ends once it reaches events that the counter does not need, or that would expire at once.
        if time < max(needed, counter.missingThroughMicroseconds) {
            counter.missingThroughMicroseconds = max(counter.missingThroughMicroseconds, time)
        } else {
            next.reached = oldest
            next.startMicroseconds = start
            filling = next
        }
    }
}

// MARK: - Bytes

extension Filling.Position: ByteCodable {
    public func encode(into writer: inout ByteWriter) { writer.put(occurredAtMicroseconds, id) }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        occurredAtMicroseconds = try reader.readTime()
        id = try reader.next()
    }
}

extension Filling: ByteCodable {
    public func encode(into writer: inout ByteWriter) { writer.put(revision, reached, startMicroseconds) }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        revision = try reader.next()
        reached = try reader.next()
        startMicroseconds = try Bool(from: &reader) ? reader.readTime() : nil
    }
}

extension FillStep: ByteCodable {
    public func encode(into writer: inout ByteWriter) { writer.put(from, through) }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        from = try reader.next()
        through = try reader.readOptional()
    }
}

extension FillPart: ByteCodable {
    public func encode(into writer: inout ByteWriter) { writer.put(identity, contributions) }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        identity = try reader.next()
        contributions = try reader.next()
    }
}
