import API
import Foundation
import HTTPSClient

/// Rules that the finish of the upgrade converts. Until then both programs must count alike for them.
extension UpgradeRun {
    private static let storedRules = """
        # The released program reads this text in the first language.
        counters:
          spent: {by: user, sum: amount, within: 1d, capacity: 1000}
        rules:
          - {id: much, when: counters.spent > 9_000_000 or sum_24h > 9_000_000, decision: review}
        """

    func storeRulesOfFirstLanguage() async throws {
        let body = String(decoding: try JSONEncoder().encode(["rules": Self.storedRules]), as: UTF8.self)
        try await cluster.change("PUT", "/rules", body: body, at: cluster.nodes)
    }

    func expectNamedRules() async throws {
        let status = try await cluster.change("GET", "/cluster", at: cluster.nodes).decoded(ClusterStatus.self)
        let changes = status?.upgradeChanges ?? []
        expect(
            "the status names the rule that will change: \(changes)",
            changes.map { $0.hasPrefix("rule much ") } == [true])
    }

    func expectConvertedRules() async throws {
        let active = try await cluster.change("GET", "/rules", at: cluster.nodes).decoded(RuleVersion.self)
        let converted = Self.storedRules.replacing("capacity: 1000", with: "in: EUR")
        expect("the stored rules are converted, with their comment", active?.rules == converted)
    }
}
