/// Something that the ledger promises does not hold. The first words name the promise, for the shrinker.
struct Violation: Error, CustomStringConvertible {
    let description: String
}

func require(_ condition: Bool, _ what: @autoclosure () -> String) throws(Violation) {
    if !condition { throw Violation(description: what()) }
}

/// - Parameter what: the promise, and the subject of the comparison.
func require<Value: Equatable>(_ found: Value, is expected: Value, _ what: @autoclosure () -> String) throws(Violation)
{
    try require(found == expected, "\(what()) is \(found), and must be \(expected)")
}
