"""A new counter gets the stored payments, and a backtest repeats what it decided."""

import json

from clusters import ClusterTest
from waiting import eventually

RULES = """
fields: {card: id}
counters:
  cards: {by: ip, distinct: fields.card, within: 1h}
  declines: {by: ip, where: outcome == declined, within: 1h}
  frauds: {by: ip, where: label == fraud, within: 1h}
rules:
  - id: counted
    when: counters.cards > 1200 and counters.declines == 2 and counters.frauds == 1
    decision: challenge
"""


def payment(number):
    usual = {"amount": 5, "currency": "USD", "merchant": "Shop", "location": "Austin, USA", "ip": "192.0.2.7"}
    return json.dumps(usual | {"reference": f"order-{number}", "fields": {"card": number}})


class Counters(ClusterTest):
    def decide(self, cluster, number, node):
        status, text = cluster.request("POST", "/transactions", payment(number), {"Prefer": "wait=20"}, node)
        self.assertEqual(status, 200, text)
        return json.loads(text)["decision"]

    def test_a_new_counter_is_filled_survives_a_replaced_leader_and_is_repeated_by_a_backtest(self):
        cluster = self.start()
        cluster.ask("POST", "/transactions/batch", "\n".join(map(payment, range(1200))))
        cluster.ask("POST", "/transactions/order-1/outcome", '{"outcome": "declined"}')
        for number in (2, 3):
            cluster.ask("POST", f"/transactions/order-{number}/label", '{"label": "fraud"}')
        self.assertEqual(cluster.request("PUT", "/rules", RULES, {"Content-Type": "application/yaml"})[0], 200)
        # These come before the counters have their payments.
        cluster.ask("POST", "/transactions/order-3/label", '{"label": "legitimate"}')
        cluster.ask("POST", "/transactions/order-4/outcome", '{"outcome": "declined"}')
        self.decide(cluster, 1200, 1)
        eventually("full counters", lambda: all(one["exact"] for one in cluster.ask("GET", "/counters")["counters"]))
        self.assertEqual(self.decide(cluster, 1201, 2), "challenge")

        leader = cluster.leader()
        cluster.redoubt("cluster", "transfer")
        cluster.script("replace", leader)
        self.assertEqual(self.decide(cluster, 1202, leader), "challenge")
        stored = cluster.ask("GET", "/transactions/order-4", node=leader)
        self.assertEqual((stored["outcome"], stored["country"]), ("declined", "US"))
        report = cluster.redoubt("rules", "backtest", "--version", "as-they-were")["report"]
        self.assertEqual((report["payments"], report["changed"]), (1203, 0))
