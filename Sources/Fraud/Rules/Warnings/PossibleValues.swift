/// The values that an expression may have.
struct PossibleValues {
    var ranges: [ClosedRange<Double>]
    var mayBeUnknown = false
    var areWhole = false

    static let numbers = PossibleValues(ranges: [-Double.infinity...Double.infinity])
    static let unknown = PossibleValues(ranges: [], mayBeUnknown: true)

    static func among(_ values: [Double]) -> Self { Self(ranges: Set(values).sorted().map { $0...$0 }) }

    /// The values for which `value OPERATION limit` is true; nil if the operation is no comparison.
    static func that(_ operation: RuleInstruction.Operation, _ limit: Double) -> Self? {
        switch operation {
        case .less, .featureLess: Self(ranges: [-Double.infinity...limit.nextDown])
        case .lessOrEqual, .featureLessOrEqual: Self(ranges: [-Double.infinity...limit])
        case .greater, .featureGreater: Self(ranges: [limit.nextUp...Double.infinity])
        case .greaterOrEqual, .featureGreaterOrEqual: Self(ranges: [limit...Double.infinity])
        case .equal: among([limit])
        case .notEqual: among([limit]).otherNumbers
        default: nil
        }
    }

    var isEmpty: Bool { ranges.isEmpty && !mayBeUnknown }

    var otherNumbers: Self {
        var gaps: [ClosedRange<Double>] = []
        var start = -Double.infinity
        for range in ranges {
            if start < range.lowerBound { gaps.append(start...range.lowerBound.nextDown) }
            start = range.upperBound.nextUp
        }
        if start < .infinity { gaps.append(start...Double.infinity) }
        return Self(ranges: gaps)
    }

    /// The ranges of both are sorted and apart, and so are those of the result.
    func intersection(_ other: Self) -> Self {
        var common = Self(
            ranges: [], mayBeUnknown: mayBeUnknown && other.mayBeUnknown, areWhole: areWhole || other.areWhole)
        var own = ranges[...]
        var others = other.ranges[...]
        while let one = own.first, let another = others.first {
            let low = max(one.lowerBound, another.lowerBound)
            let high = min(one.upperBound, another.upperBound)
            if (common.areWhole ? low.rounded(.up) : low) <= high { common.ranges.append(low...high) }
            if one.upperBound < another.upperBound { own.removeFirst() } else { others.removeFirst() }
        }
        return common
    }
}

/// The ways in which a condition can have one result. Each way limits the values of some expressions.
struct ConditionWays {
    /// More ways than this count as "anything", which can only hide a contradiction, never invent one.
    private static let maximumCount = 16

    /// By the expressions' names.
    private let ways: [[String: PossibleValues]]

    private init(_ ways: [[String: PossibleValues]]) { self.ways = ways.count > Self.maximumCount ? [[:]] : ways }

    init(_ name: String, _ values: PossibleValues) { self.init(values.isEmpty ? [] : [[name: values]]) }

    var isImpossible: Bool { ways.isEmpty }

    func or(_ other: Self) -> Self { Self(ways + other.ways) }

    func and(_ other: Self) -> Self {
        let pairs = ways.flatMap { way in other.ways.map { way.merging($0) { $0.intersection($1) } } }
        return Self(pairs.filter { !$0.values.contains(where: \.isEmpty) })
    }
}
