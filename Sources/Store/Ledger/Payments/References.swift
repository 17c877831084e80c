import Basics
package import Security

/// The keyed hashes of the ids that others have given a payment: the client's reference and the provider's.
///
/// Both kinds share one name space, so the code that stores or finds them does not distinguish them. This is not an
/// array, because most payments have one reference and should not allocate for it.
public struct ReferenceKeys: Sendable, Equatable, RandomAccessCollection {
    private var one: IdempotencyKey?
    /// It is nil if `one` is nil, and otherwise differs from `one`.
    private var other: IdempotencyKey?

    public init(_ one: IdempotencyKey? = nil, _ other: IdempotencyKey? = nil) {
        self.one = one ?? other
        self.other = self.one == other ? nil : other
    }

    package init(of transaction: Transaction, _ blindIndex: BlindIndex) {
        self.init(
            transaction.reference.map { IdempotencyKey(reference: $0, blindIndex) },
            transaction.providerReference.map { IdempotencyKey(reference: $0, blindIndex) })
    }

    public var startIndex: Int { 0 }
    public var endIndex: Int { one == nil ? 0 : other == nil ? 1 : 2 }
    public subscript(index: Int) -> IdempotencyKey { index == 0 ? one! : other! }
}

extension Transaction {
    /// The reference and the provider reference, as far as it has them.
    public var references: [String] { [reference, providerReference].compactMap(\.self) }
}

/// The two highest bits of a body's length say which references follow the body.
private let hasReference: UInt32 = 1 << 31
private let hasSecondReference: UInt32 = 1 << 30

extension ByteWriter {
    mutating func write(body: [UInt8], _ references: ReferenceKeys) {
        let flags = (references.isEmpty ? 0 : hasReference) | (references.count < 2 ? 0 : hasSecondReference)
        write(UInt32(body.count) | flags)
        append(body)
        for key in references { key.encode(into: &self) }
    }
}

extension ByteReader {
    mutating func readBody() throws(MalformedBytes) -> ([UInt8], ReferenceKeys) {
        let length = try read(UInt32.self)
        let body = [UInt8](try take(Int(length & ~(hasReference | hasSecondReference))))
        let first = length & hasReference == 0 ? nil : try IdempotencyKey(from: &self)
        let second = length & hasSecondReference == 0 ? nil : try IdempotencyKey(from: &self)
        guard second == nil || (first != nil && first != second) else {
            throw MalformedBytes(offset: offset, reason: "a second reference without another one")
        }
        return (body, ReferenceKeys(first, second))
    }
}
