import Basics

/// A server that blocks must not take one of the few threads on which its client runs.
func serve<Value: Sendable>(_ work: @escaping @Sendable () throws -> Value) -> Task<Value, any Error> {
    Task { try await onOwnThread("server", work) }
}
