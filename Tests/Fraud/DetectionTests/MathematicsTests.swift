import Basics
import Detection
import Foundation
import Testing

@Suite struct MathematicsTests {
    private func expectClose(_ value: Double, _ expected: Double, relative: Double = 0, absolute: Double = 0) {
        #expect(abs(value - expected) <= absolute + relative * abs(expected))
    }

    @Test func theLogarithmIsAsExactAsStated() {
        var random = SeededRandom(1)
        for _ in 0..<20_000 {
            let x = Foundation.exp(random.nextUnit() * 1000 - 500)
            expectClose(Mathematics.log2(x), Foundation.log2(x), relative: 1e-15, absolute: 2e-9)
        }
        #expect(Mathematics.log2(1.0) == 0)
        #expect(Mathematics.log2(Float(8)) == 3)
        #expect(Mathematics.log2(0.0) == -1022)
    }

    @Test func thePowersAreAsExactAsStated() {
        var random = SeededRandom(2)
        for _ in 0..<20_000 {
            let x = random.nextUnit() * 200 - 100
            expectClose(Mathematics.exp2(x), Foundation.exp2(x), relative: 2e-9)
            expectClose(Double(Mathematics.exp2(Float(x))), Foundation.exp2(Double(Float(x))), relative: 3e-7)
        }
        #expect(Mathematics.exp2(Float(-1000)) > 0 && Mathematics.exp2(Float(1000)).isFinite)
        #expect(Mathematics.exp2(-1e300) > 0 && Mathematics.exp2(1e300).isFinite)
    }

    @Test func theSigmoidIsAsExactAsStated() {
        var random = SeededRandom(3)
        for _ in 0..<20_000 {
            let x = random.nextUnit() * 60 - 30
            expectClose(
                Double(Mathematics.sigmoid(Float(x))), 1 / (1 + Foundation.exp(-Double(Float(x)))), absolute: 1e-6)
        }
        #expect(Mathematics.sigmoid(Float(-1e9)) >= 0 && Mathematics.sigmoid(Float(1e9)) == 1)
    }
}
