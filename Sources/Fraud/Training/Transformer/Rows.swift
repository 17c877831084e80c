internal import COpenBLAS
import Detection

/// Operations on matrices of floats, stored row by row, for the transformer's training.
enum Rows {
    // MARK: - Products, by OpenBLAS

    /// Products of this size gain nothing from more threads, and a training is repeatable only with a fixed order of
    /// additions. Use this once before the first product.
    static let singleThreaded: Void = openblas_set_num_threads(1)

    /// c = a·b (+ c): a is rows × inner, b is inner × columns. If b is transposed, c = a·bᵀ and b is columns × inner.
    static func multiply(
        _ a: UnsafePointer<Float>, _ b: UnsafePointer<Float>, transposed: Bool = false,
        into c: UnsafeMutablePointer<Float>, rows: Int, inner: Int, columns: Int, adding: Bool = false
    ) {
        guard rows > 0 else { return }
        cblas_sgemm(
            CblasRowMajor, CblasNoTrans, transposed ? CblasTrans : CblasNoTrans, Int32(rows), Int32(columns),
            Int32(inner), 1, a, Int32(inner), b, Int32(transposed ? inner : columns), adding ? 1 : 0, c, Int32(columns))
    }

    /// c += aᵀ·b: a is inner × rows, b is inner × columns. The gradient of a weight.
    static func addGradient(
        _ a: UnsafePointer<Float>, _ b: UnsafePointer<Float>, into c: UnsafeMutablePointer<Float>,
        rows: Int, inner: Int, columns: Int
    ) {
        guard inner > 0 else { return }
        cblas_sgemm(
            CblasRowMajor, CblasTrans, CblasNoTrans, Int32(rows), Int32(columns), Int32(inner), 1,
            a, Int32(rows), b, Int32(columns), 1, c, Int32(columns))
    }

    // MARK: - The root-mean-square norm and its gradient

    /// y = x · gain · inverse with inverse = 1 ÷ √(mean x² + 1e-5), row by row.
    static func norm(
        _ x: UnsafePointer<Float>, _ gain: UnsafePointer<Float>, rows: Int, width: Int,
        into y: UnsafeMutablePointer<Float>, inverses: UnsafeMutablePointer<Float>
    ) {
        for row in 0..<rows {
            let (x, y) = (x + row * width, y + row * width)
            var squares = SIMD8<Float>.zero
            for column in stride(from: 0, to: width, by: 8) { squares += x.eight(column) * x.eight(column) }
            let inverse = 1 / (squares.sum() / Float(width) + 1e-5).squareRoot()
            inverses[row] = inverse
            for column in stride(from: 0, to: width, by: 8) {
                y.store(x.eight(column) * inverse * gain.eight(column), column)
            }
        }
    }

    /// Adds the gradients of the norm's input and gain to `dx` and `gainGradient`; `dy` is the gradient of its result.
    static func addNormGradient(
        _ dy: UnsafePointer<Float>, _ x: UnsafePointer<Float>, _ inverses: UnsafePointer<Float>,
        _ gain: UnsafePointer<Float>, rows: Int, width: Int,
        into dx: UnsafeMutablePointer<Float>, gainGradient: UnsafeMutablePointer<Float>
    ) {
        for row in 0..<rows {
            let (dy, x, dx) = (dy + row * width, x + row * width, dx + row * width)
            let inverse = inverses[row]
            var product = SIMD8<Float>.zero
            for column in stride(from: 0, to: width, by: 8) {
                let scaled = dy.eight(column) * x.eight(column)
                product += scaled * gain.eight(column)
                gainGradient.store(gainGradient.eight(column) + scaled * inverse, column)
            }
            let pull = product.sum() * inverse * inverse / Float(width)
            for column in stride(from: 0, to: width, by: 8) {
                let straight = dy.eight(column) * gain.eight(column)
                dx.store(dx.eight(column) + inverse * (straight - x.eight(column) * pull), column)
            }
        }
    }

    // MARK: - Between levels: the rows of a level are the last ones of each window in the level below

    static func gather(
        _ source: UnsafePointer<Float>, from sources: [WindowBatch.Span], into target: UnsafeMutablePointer<Float>,
        to targets: [WindowBatch.Span], width: Int
    ) {
        for (from, to) in zip(sources, targets) {
            let start = from.start + from.count - to.count
            (target + to.start * width).update(from: source + start * width, count: to.count * width)
        }
    }

    static func scatter(
        _ source: UnsafePointer<Float>, from sources: [WindowBatch.Span],
        addingInto target: UnsafeMutablePointer<Float>, to targets: [WindowBatch.Span], width: Int
    ) {
        for (from, to) in zip(sources, targets) {
            let target = target + (to.start + to.count - from.count) * width
            let source = source + from.start * width
            for number in stride(from: 0, to: from.count * width, by: 8) {
                target.store(target.eight(number) + source.eight(number), number)
            }
        }
    }

    /// Copies `row` to each of the rows.
    static func fill(
        _ target: UnsafeMutablePointer<Float>, with row: UnsafePointer<Float>, rows: Int, width: Int
    ) {
        for index in 0..<rows { (target + index * width).update(from: row, count: width) }
    }

    /// Adds the sum of the rows to `sums`.
    static func addSums(
        _ source: UnsafePointer<Float>, rows: Int, width: Int, into sums: UnsafeMutablePointer<Float>
    ) {
        for row in 0..<rows {
            for column in stride(from: 0, to: width, by: 8) {
                sums.store(sums.eight(column) + source.eight(row * width + column), column)
            }
        }
    }
}

/// Memory that is reused from batch to batch and grows if necessary.
final class FloatBuffer {
    private(set) var base = UnsafeMutablePointer<Float>.allocate(capacity: 0)
    private var capacity = 0

    /// Memory for `count` floats with undefined content.
    func room(_ count: Int) -> UnsafeMutablePointer<Float> {
        if count > capacity {
            base.deallocate()
            capacity = count + count / 4
            base = .allocate(capacity: capacity)
            base.initialize(repeating: 0, count: capacity)
        }
        return base
    }

    func zeroed(_ count: Int) -> UnsafeMutablePointer<Float> {
        let base = room(count)
        base.update(repeating: 0, count: count)
        return base
    }

    deinit { base.deallocate() }
}
