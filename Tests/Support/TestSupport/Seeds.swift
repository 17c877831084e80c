import Glibc

/// Seeds for a test of random inputs. They begin at `REDOUBT_TEST_SEED`, which `cluster/test` takes from the commit.
package func seeds<Seed: BinaryInteger>(_ count: Int) -> [Seed] {
    let first = getenv("REDOUBT_TEST_SEED").map { Int(String(cString: $0)) } ?? 1
    guard let first else { preconditionFailure("REDOUBT_TEST_SEED is not a number") }
    return (first..<first + count).map { Seed($0) }
}
