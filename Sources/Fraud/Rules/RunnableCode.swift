import Events

/// What the `RuleMachine` needs of a `RuleCode` that is complete. It is an object, because a call would otherwise copy the
/// code's dozen references for each expression.
final class RunnableCode: Sendable {
    private static var usualStackDepth: Int { 64 }

    let lists: [RuleCode.ListReference]
    let tests: [TextTest]
    let zones: [RuleTimeZone]
    private let instructions: [RuleInstruction]
    private let constants: [Double]
    private let tables: [RuleCode.AmountTable]
    private let amounts: [RuleCode.Amount]
    private let stackDepth: Int

    init(_ code: RuleCode) {
        lists = code.lists
        tests = code.tests
        zones = code.zones.map(\.zone)
        instructions = code.instructions
        constants = code.constants
        tables = code.tables
        amounts = code.amounts
        stackDepth = code.stackDepth
    }

    /// For an expression that reads no feature.
    @inline(never)
    func value(of expression: Range<Int>, _ context: borrowing RuleContext, _ lists: borrowing ValueLists) -> Double {
        withMachine(UnsafeBufferPointer(start: nil, count: 0)) {
            $0.value(from: expression.lowerBound, to: expression.upperBound, self, context, lists)
        }
    }

    /// The machine uses the thread's stack.
    ///
    /// Only for a stack of constant size does the compiler inline `body`. Otherwise it copies all that `body` uses, such as
    /// a context with its features.
    @inline(__always)
    func withMachine<Result>(_ features: UnsafeBufferPointer<Float>, _ body: (RuleMachine) -> Result) -> Result {
        withUnsafeTemporaryAllocation(of: Double.self, capacity: Self.usualStackDepth) { usual in
            let isDeep = stackDepth >= usual.count
            let stack = isDeep ? .allocate(capacity: stackDepth + 1) : usual.baseAddress!
            defer { if isDeep { stack.deallocate() } }
            return instructions.withUnsafeBufferPointer { instructions in
                constants.withUnsafeBufferPointer { constants in
                    body(
                        RuleMachine(instructions: instructions, constants: constants, features: features, stack: stack))
                }
            }
        }
    }

    /// In major units; NaN if the table has no amount for the currency.
    func amount(inTable table: Int, for currency: CurrencyTag) -> Double {
        let table = tables[table]
        var low = table.start
        var high = table.start + table.count
        while low < high {
            let middle = (low + high) / 2
            if amounts[middle].currency < currency.rawValue { low = middle + 1 } else { high = middle }
        }
        guard low < table.start + table.count, amounts[low].currency == currency.rawValue else { return table.other }
        return amounts[low].majorUnits
    }
}
