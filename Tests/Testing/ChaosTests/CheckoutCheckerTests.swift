import Basics
import Chaos
import Testing

@Suite("Checks of checkouts")
struct CheckoutCheckerTests {
    @Test("An outcome that is lost, changed, or stored though refused is found")
    func outcomes() {
        func verdict(_ answer: CallRecord.Outcome, stored: String?) -> CheckResult.Verdict {
            var history = HistoryFixture.good()
            var table: [String: String] = [:]
            for (index, id) in HistoryFixture.ids.enumerated() {
                history.calls.append(
                    HistoryFixture.call(
                        500 + index, .outcome, index == 0 ? answer : .ok, [id], at: 0, value: "declined"))
                table[id] = index == 0 ? stored : "declined"
            }
            for node in history.stored.indices { history.stored[node].outcomes = table }
            return OutcomeChecker().check(history).verdict
        }
        #expect(verdict(.ok, stored: "declined") == .passed)
        #expect(verdict(.ok, stored: nil) == .failed)
        #expect(verdict(.ok, stored: "authorised") == .failed)
        #expect(verdict(.refused, stored: "declined") == .failed)
        #expect(verdict(.unknown, stored: "declined") == .passed)
        #expect(verdict(.unknown, stored: nil) == .passed)
    }

    @Test("An excused node may not fail a checkout, and only the long scenario is timed")
    func excusedNode() {
        func failures(_ scenario: String, status: Int, took: Int64) -> [String] {
            var history = HistoryFixture.good()
            history.scenario = scenario
            history.calls.append(HistoryFixture.call(500, .outcome, .ok, [], at: 200_000, took: took, status: status))
            let results = [ContinuityChecker().check(history), LatencyChecker().check(history)]
            return results.filter { $0.verdict != .passed }.map(\.name)
        }
        #expect(failures("kill-postgres", status: 503, took: 900_000) == [])
        #expect(failures("checkout-short", status: 503, took: 900_000) == ["continuity"])
        #expect(failures("checkout", status: 200, took: 500_000) == [])
        #expect(failures("checkout", status: 200, took: 500_001) == ["latency"])
        #expect(failures("checkout", status: 429, took: 1_000) == ["latency"])
    }

    @Test("Overload allows a 429 for five more seconds, and no 503")
    func overload() {
        func verdict(status: Int, at: Int64) -> CheckResult.Verdict {
            var history = HistoryFixture.good()
            history.faults[0].name = "overload"
            history.faults[0].excused = []
            history.calls.append(HistoryFixture.call(500, .pay, .refused, [], at: at, status: status))
            return AvailabilityChecker().check(history).verdict
        }
        #expect(verdict(status: 429, at: 5_300_000) == .passed)
        #expect(verdict(status: 429, at: 5_300_001) == .failed)
        #expect(verdict(status: 503, at: 200_000) == .failed)
    }

    @Test("Each PostgreSQL is frozen and killed once, the leader's first")
    func steps() throws {
        let scenario = try #require(ScenarioCatalogue.named("checkout"))
        var random = SeededRandom(seed: 1)
        let expected = ["freeze", "kill"].flatMap { verb in ["leader", "next", "next"].map { "\(verb)-postgres-\($0)" }
        }
        #expect(scenario.steps(&random, scenario.milliseconds).map(\.fault.name) == expected)
    }
}
