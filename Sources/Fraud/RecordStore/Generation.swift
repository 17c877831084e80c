import CScoring

/// A key of a `Generation`. Only a few keys may have the same bits.
public protocol MapKey: Equatable, Sendable {
    var bits: UInt128 { get }
}

extension UInt64: MapKey {
    @inlinable public var bits: UInt128 { UInt128(self) }
}

/// A hash table that keeps the order of insertion, and removes only its newest entry.
///
/// Every node looks up several keys for each payment, in tables larger than the processor's caches. Unlike a general
/// dictionary this one hashes with two multiplications, reads one place of memory for a key that it lacks, and can fetch
/// that place in advance.
public struct Generation<Key: MapKey, Value: Sendable>: Sendable {
    @usableFromInline package var keys: [Key]
    @usableFromInline package var values: [Value]
    /// Linear probing, at most half full. Zero is free. Else the bits of `mask` are the entry's position plus one, and
    /// the others are those of its hash.
    @usableFromInline var slots: [UInt32]

    @inlinable
    package init(reserving count: Int = 0) {
        keys = []
        values = []
        keys.reserveCapacity(count)
        values.reserveCapacity(count)
        slots = [UInt32](repeating: 0, count: 2 << (Int.bitWidth - max(count, 1).leadingZeroBitCount))
    }

    @inlinable package var count: Int { keys.count }
    @inlinable var mask: UInt32 { UInt32(truncatingIfNeeded: slots.count &- 1) }

    @inlinable
    package func hash(_ key: Key) -> UInt32 { UInt32(truncatingIfNeeded: seededHash(of: key.bits)) }

    /// The key's slot and position, or the free slot where it belongs.
    @inlinable
    package func find(_ key: Key) -> (slot: Int, position: Int?) {
        let (hash, mask) = (hash(key), mask)
        var slot = Int(hash & mask)
        while slots[slot] != 0 {
            let position = Int(slots[slot] & mask) - 1
            if (slots[slot] ^ hash) & ~mask == 0, keys[position] == key { return (slot, position) }
            slot = (slot &+ 1) & Int(mask)
        }
        return (slot, nil)
    }

    @inlinable
    package subscript(key: Key) -> Value? { find(key).position.map { values[$0] } }

    @inlinable
    package func prefetch(_ key: Key) {
        slots.withUnsafeBufferPointer { prefetchMemory(at: $0.baseAddress! + Int(hash(key) & mask)) }
    }

    /// The key must be new.
    @inlinable
    package mutating func append(_ key: Key, _ value: consuming Value) {
        if 2 * count >= slots.count {
            slots = [UInt32](repeating: 0, count: 2 * slots.count)
            for position in keys.indices {
                prefetch(keys[min(position + 16, count - 1)])
                enter(keys[position], at: position)
            }
        }
        enter(key, at: count)
        keys.append(key)
        values.append(value)
    }

    @inlinable
    mutating func enter(_ key: Key, at position: Int) {
        slots[find(key).slot] = hash(key) & ~mask | UInt32(position + 1)
    }

    /// No other entry came later, so no search has to pass its slot.
    @inlinable
    package mutating func removeLast() {
        slots[find(keys[count - 1]).slot] = 0
        keys.removeLast()
        values.removeLast()
    }
}

/// Clients choose ids, so they must not know which collide. Content and order don't depend on the seed.
@usableFromInline let hashSeed = UInt128.random(in: 0...(.max))

@inlinable
func seededHash(of key: UInt128) -> UInt64 {
    func mixed(_ one: UInt64, _ other: UInt64) -> UInt64 {
        let product = one.multipliedFullWidth(by: other)
        return product.high ^ product.low
    }
    let bits = key ^ hashSeed
    return mixed(mixed(UInt64(truncatingIfNeeded: bits), UInt64(truncatingIfNeeded: bits >> 64)), 0x9E37_79B9_7F4A_7C15)
}

@usableFromInline
package func prefetchMemory(at start: UnsafeRawPointer, bytes: Int = 1) { redoubt_prefetch(start, bytes) }
