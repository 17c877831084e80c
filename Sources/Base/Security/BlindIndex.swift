/// Maps names to numbers that can be compared but not reversed. Equal names give equal numbers on every node with the
/// same key. Without the key the numbers reveal nothing about the names.
///
/// Each domain has its own key, so a user and a merchant with the same name get different numbers.
public struct BlindIndex: Sendable {
    public enum Domain: String, Sendable, CaseIterable {
        case user, merchant, device, address, idempotencyKey, content, field, amountMask
    }

    private let user: SipHash
    private let merchant: SipHash
    private let device: SipHash
    private let address: SipHash
    private let idempotencyKey: SipHash
    private let content: SipHash
    private let amountMask: SipHash
    /// For what counters and lists read of a payment's texts.
    package let field: SipHash

    public init(key: SealingKey) { self.init(KeyRing(key)) }

    public init(_ ring: KeyRing) {
        func hash(_ domain: Domain) -> SipHash {
            SipHash(key: KeyDerivation.expand(ring.indexKey.bytes, info: "redoubt blind index v1 \(domain.rawValue)"))
        }
        user = hash(.user)
        merchant = hash(.merchant)
        device = hash(.device)
        address = hash(.address)
        idempotencyKey = hash(.idempotencyKey)
        content = hash(.content)
        amountMask = hash(.amountMask)
        field = hash(.field)
    }

    /// Never zero, because zero means "unknown" for optional keys.
    public func index(_ bytes: UnsafeRawBufferPointer, in domain: Domain) -> UInt64 {
        max(1, hash(domain).hash64(bytes))
    }

    /// Like `index(_:in:)` for the string's UTF-8.
    public func index(_ string: String, in domain: Domain) -> UInt64 {
        var string = string
        return string.withUTF8 { index(UnsafeRawBufferPointer($0), in: domain) }
    }

    /// Twice as wide, for keys where a collision would lose a request.
    public func index128(_ bytes: UnsafeRawBufferPointer, in domain: Domain) -> UInt128 { hash(domain).hash128(bytes) }

    /// Like `index128(_:in:)` for the string's UTF-8.
    public func index128(_ string: String, in domain: Domain) -> UInt128 {
        var string = string
        return string.withUTF8 { index128(UnsafeRawBufferPointer($0), in: domain) }
    }

    private func hash(_ domain: Domain) -> SipHash {
        switch domain {
        case .user: user
        case .merchant: merchant
        case .device: device
        case .address: address
        case .idempotencyKey: idempotencyKey
        case .content: content
        case .field: field
        case .amountMask: amountMask
        }
    }
}
