import Glibc

/// Whether to run the tests that judge a model on months of generated payments. `cluster/test --quick` leaves these few out
/// and says so: they take a sixth of its time, and measure the quality of detection rather than the logic of a module.
package let runsEvaluations: Bool = getenv("REDOUBT_TEST_QUICK") == nil
