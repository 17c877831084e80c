import Basics
import Glibc
import LedgerStore
import Testing

@Suite struct `A wait for the store` {
    @Test func `ends if it is cancelled just as its value comes`() async throws {
        let observed = Observed(0, waiterLimit: 1)
        let looks = Monitor(0)
        let task = Task {
            try await observed.wait(deadline: .now + .seconds(600), lateness: { _ in .closed }) { value in
                looks.update { $0 += 1 }
                return value > 0 ? .success(value) : nil
            }
        }
        try await onOwnThread("update") {
            // The second look is under the lock, so the update finds the task waiting.
            _ = looks.wait { $0 >= 2 ? true : nil }
            usleep(50_000)
            observed.update { value in
                _ = DedicatedThread(name: "cancel") { task.cancel() }
                usleep(50_000)
                value = 7
            }
        }
        #expect(try await task.value == 7)
    }
}
