public import Basics
import Detection

/// The switch for trying Redoubt beside a live checkout.
///
/// Payments are judged and stored as always. Each gets the note `Ruling.Note.observed`, so its answer approves, and it
/// counts as gone through whenever it is read later.
public struct Observing: Sendable, Equatable {
    public internal(set) var isOn = false
    /// The last change of the switch; nil if there was none.
    public internal(set) var mark: ChangeMark?

    public var version: UInt64 { mark?.revision ?? 0 }
    /// The mode of payments that arrive now.
    var mode: Ruling.Mode { isOn ? .observed : .enforced }

    /// The change in words, for approvals and the audit log.
    package static func summary(turningOn isOn: Bool) -> String {
        isOn ? "only observe: every answer approves" : "enforce decisions"
    }
}

extension Observing: ByteCodable {
    public func encode(into writer: inout ByteWriter) { writer.put(isOn, mark) }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        isOn = try reader.next()
        mark = try reader.readOptional()
    }
}
