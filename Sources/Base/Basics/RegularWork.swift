/// Sleeps until the monotonic clock shows a multiple of the period; false if the task is cancelled. All regular work thus
/// falls together. To wake costs an idle node more than the work does.
package func sleepUntilNext(_ period: Duration) async -> Bool {
    let rest = period.nanoseconds - monotonicNanoseconds() % period.nanoseconds
    return (try? await Task.sleep(for: .nanoseconds(rest))) != nil
}
