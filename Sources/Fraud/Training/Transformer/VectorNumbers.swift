/// e^x for x up to 87, by basic IEEE 754 operations: the nearest power of two times a polynomial of the rest. Relative
/// error below 3e-7. Values below -87 count as -87.
@inline(__always)
func exponential(_ x: SIMD16<Float>) -> SIMD16<Float> {
    let scaled = pointwiseMax(x, SIMD16(repeating: -87)) * 1.442695041
    // Adding 1.5·2^23 leaves the nearest integer in the lowest bits.
    let shifted = scaled + SIMD16(repeating: 12_582_912)
    let rest = scaled - (shifted - 12_582_912)
    var power = rest * 0.0013333558 + 0.0096181291
    power = power * rest + 0.0555041087
    power = power * rest + 0.2402265070
    power = power * rest + 0.6931471806
    power = power * rest + 1
    let whole = unsafeBitCast(shifted, to: SIMD16<Int32>.self) &- 0x4B40_0000
    return power * unsafeBitCast((whole &+ 127) &<< 23, to: SIMD16<Float>.self)
}

func exponential(_ x: Float) -> Float { exponential(SIMD16(repeating: x))[0] }

extension UnsafePointer<Float> {
    @inline(__always)
    func eight(_ offset: Int) -> SIMD8<Float> {
        UnsafeRawPointer(self + offset).loadUnaligned(as: SIMD8<Float>.self)
    }

    @inline(__always)
    func sixteen(_ offset: Int) -> SIMD16<Float> {
        UnsafeRawPointer(self + offset).loadUnaligned(as: SIMD16<Float>.self)
    }
}

extension UnsafeMutablePointer<Float> {
    @inline(__always)
    func eight(_ offset: Int) -> SIMD8<Float> { UnsafePointer(self).eight(offset) }

    @inline(__always)
    func store(_ eight: SIMD8<Float>, _ offset: Int) {
        UnsafeMutableRawPointer(self + offset).storeBytes(of: eight, as: SIMD8<Float>.self)
    }
}
