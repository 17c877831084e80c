import API
import Coordinator
import Ledger
import Testing

@Suite struct BackendErrorTextTests {
    @Test func `an error is logged in words, not as Swift`() {
        let texts: [(BackendError, String)] = [
            (.unavailable(reason: "this node catches up", retryAfterSeconds: 1), "this node catches up"),
            (.invalid([InvalidField(field: "amount", reason: "is missing")]), "amount is missing"),
            (.invalidRules([InputFault(line: 3, detail: "no such list")]), "line 3: no such list"),
        ]
        for (error, text) in texts { #expect(String(describing: error) == text) }
    }
}
