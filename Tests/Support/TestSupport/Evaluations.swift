import Glibc

/// Whether to run the tests that judge a model on months of generated payments. Without `--full`, `cluster/test` leaves
/// these few out and says so: they take long, and measure the quality of detection rather than the logic of a module.
package let runsEvaluations: Bool = getenv("REDOUBT_TEST_SHORT") == nil
