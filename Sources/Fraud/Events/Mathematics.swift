/// Elementary functions that use only IEEE 754 additions, multiplications and divisions, in a fixed order.
///
/// The C library's functions may differ in the last bit between versions and processors, but replicated state must be
/// the same everywhere. The compiler does not fuse these operations. A test checks the accuracies against the C
/// library.
public enum Mathematics {
    /// For finite `x` > 0. Error at most 2e-9 + 1e-15 · |result|. Subnormal numbers count as the smallest normal one.
    @inlinable
    public static func log2(_ x: Double) -> Double {
        let x = max(x, Double.leastNormalMagnitude)
        // x = m · 2^e with m in [sqrt(1/2), sqrt(2)).
        var bits = x.bitPattern
        let shift = (bits &- 0x3FE6_A09E_667F_3BCD) >> 52
        let exponent = Int64(bitPattern: shift << 52) >> 52
        bits = bits &- UInt64(bitPattern: exponent << 52)
        let m = Double(bitPattern: bits)
        // ln m = 2 artanh s, s = (m - 1) / (m + 1), |s| <= 0.1716.
        let s = (m - 1) / (m + 1)
        let q = s * s
        let series = 1 + q * (1.0 / 3 + q * (1.0 / 5 + q * (1.0 / 7 + q * (1.0 / 9 + q * (1.0 / 11)))))
        return Double(exponent) + 2.885_390_081_777_926_8 * s * series
    }

    /// The result for doubles, rounded.
    @inlinable
    public static func log2(_ x: Float) -> Float { Float(log2(Double(x))) }

    /// Relative error at most 2e-9. `x` is clamped to -1020...1020.
    public static func exp2(_ x: Double) -> Double {
        let x = min(max(x, -1020), 1020)
        let whole = x.rounded()
        // 2^f = e^t, |t| <= 0.3466.
        let t = (x - whole) * 0.693_147_180_559_945_3
        let lower = 1 + t * (1 + t * (0.5 + t * (1.0 / 6 + t * (1.0 / 24))))
        let power = t * t * t * t * t
        let upper = 1.0 / 120 + t * (1.0 / 720 + t * (1.0 / 5040 + t * (1.0 / 40320)))
        return (lower + power * upper) * Double(sign: .plus, exponent: Int(whole), significand: 1)
    }

    /// Relative error at most 3e-7. `x` is clamped to -125...125.
    @inlinable @inline(__always)
    public static func exp2(_ x: Float) -> Float {
        let x = min(max(x, -125), 125)
        // The sum's last bits are the nearest whole number, ties to even.
        let shifted = x + 0x1.8p23
        let t = (x - (shifted - 0x1.8p23)) * 0.693_147_18
        var series = t * 0.001_388_889 + 0.008_333_334
        series = t * series + 0.041_666_668
        series = t * series + 0.166_666_67
        series = t * series + 0.5
        series = t * series + 1
        series = t * series + 1
        return series * Float(bitPattern: (shifted.bitPattern &- 0x4B40_0000 &+ 127) &<< 23)
    }

    /// The distance on a sphere of the earth's size between latitudes and longitudes in degrees, to the metre. NaN if one
    /// is not on the earth.
    public static func kilometres(from one: (Double, Double), to other: (Double, Double)) -> Double {
        guard abs(one.0) <= 90, abs(other.0) <= 90, abs(one.1) <= 180, abs(other.1) <= 180 else { return .nan }
        func sine(_ degrees: Double) -> Double {
            let x = degrees * .pi / 180
            var series = 1.0
            for n in stride(from: 26.0, to: 0, by: -2) { series = 1 - series * x * x / (n * (n + 1)) }
            return x * series
        }
        let (north, east) = (sine((other.0 - one.0) / 2), sine((other.1 - one.1) / 2))
        let haversine = min(max(north * north + sine(90 - one.0) * sine(90 - other.0) * east * east, 0), 1)
        // The tangent of a quarter of the angle, then of a 64th, where a short series is exact enough.
        var t = haversine.squareRoot() / (1 + (1 - haversine).squareRoot())
        for _ in 0..<4 { t /= 1 + (1 + t * t).squareRoot() }
        let q = t * t
        let series: Double = 1.0 / 3 - q * (0.2 - q / 7)
        let angle: Double = 64 * t * (1 - q * series)
        return (6_371_009 * angle).rounded() / 1_000
    }

    /// The finaliser of SplitMix64, after an addition because 0 would stay 0.
    @inlinable
    package static func mixed(_ word: UInt64) -> UInt64 {
        var word = word &+ 0x9E37_79B9_7F4A_7C15
        word = (word ^ word >> 30) &* 0xBF58_476D_1CE4_E5B9
        word = (word ^ word >> 27) &* 0x94D0_49BB_1331_11EB
        return word ^ word >> 31
    }

    /// 1 / (1 + e^-x), within 0...1. Error at most 1e-6.
    @inlinable @inline(__always)
    public static func sigmoid(_ x: Float) -> Float { 1 / (1 + exp2(-x * 1.442_695)) }
}
