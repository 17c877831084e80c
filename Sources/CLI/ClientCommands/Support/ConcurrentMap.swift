extension Collection where Element: Sendable {
    /// Runs `work` on all elements at the same time. The results have the order of the elements.
    package func concurrentMap<Value: Sendable, Failure: Error>(
        on executor: (any TaskExecutor)? = nil, _ work: @escaping @Sendable (Element) async throws(Failure) -> Value
    ) async throws(Failure) -> [Value] {
        let results = await withTaskGroup(of: (position: Int, result: Result<Value, Failure>).self) { group in
            for (position, element) in enumerated() {
                group.addTask(executorPreference: executor) {
                    do throws(Failure) {
                        return (position, .success(try await work(element)))
                    } catch {
                        return (position, .failure(error))
                    }
                }
            }
            var results: [(position: Int, result: Result<Value, Failure>)] = []
            for await result in group { results.append(result) }
            return results.sorted { $0.position < $1.position }
        }
        return try results.map { value throws(Failure) in try value.result.get() }
    }
}
