package import Security

/// The key file of all simulated nodes.
package enum Keys {
    /// The later keys are random, which changes sealed bytes but no size and no decision.
    package static let ring: KeyRing = {
        var ring = KeyRing(SealingKey(bytes: [UInt8](repeating: 7, count: SealingKey.byteCount)))
        for _ in 0..<2 { _ = ring.addKey() }
        return ring
    }()

    package static let blindIndex = BlindIndex(ring)
}
