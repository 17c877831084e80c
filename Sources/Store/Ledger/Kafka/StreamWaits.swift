public import Basics

/// How a range changes which records of its partition wait.
///
/// An outcome or a label may come before its payment, and must not hold up the records behind it. So the partition's
/// offset passes it, and the ledger keeps its offset until it has taken effect or become a dead letter. The content stays
/// in the topic, where the next leader reads it again: the state has nothing to erase or to reseal.
public struct StreamWaits: Sendable, Equatable {
    /// The offsets that begin to wait. They rise, and lie within the range.
    public var begun: [Int64]
    /// The offsets whose wait ends. They rise, and lie before the range. The ledger refuses the range unless all of
    /// them wait, so each wait ends once.
    public var ended: [Int64]

    public init(begun: [Int64] = [], ended: [Int64] = []) {
        self.begun = begun
        self.ended = ended
    }

    public var isEmpty: Bool { begun.isEmpty && ended.isEmpty }

    /// The rising offsets that wait afterwards. Nil if one is to end that does not wait.
    public func applied(to waiting: [Int64]) -> [Int64]? {
        guard !isEmpty else { return waiting }
        var ending = ended[...]
        let remaining = waiting.filter { offset in
            guard offset == ending.first else { return true }
            ending.removeFirst()
            return false
        }
        return ending.isEmpty ? remaining + begun : nil
    }
}

extension StreamWaits: ByteCodable {
    public func encode(into writer: inout ByteWriter) { writer.put(begun, ended) }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        try self.init(begun: reader.readArray(), ended: reader.readArray())
    }
}

extension Sequence<Int64> {
    /// Whether the offsets rise strictly and lie between these two.
    func areAscending(from first: Int64, through last: Int64) -> Bool {
        var previous = first - 1
        for offset in self {
            guard offset > previous else { return false }
            previous = offset
        }
        return previous <= last
    }
}
