"""A new counter gets the stored payments, and a backtest repeats what it decided."""

import json
import re

from clusters import ClusterTest
from programs import PROGRAM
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
  - {id: watched, when: amount > 0, decision: block, mode: shadow}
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
        cluster.ask("PUT", "/rules", json.dumps({"rules": RULES}), confirms=True)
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
        for node in (1, 2, 3):
            hits = {one["rule"]: one["hits"] for one in cluster.ask("GET", "/rules", node=node)["hits"]}
            self.assertEqual(hits, {one["id"]: one["hits"] for one in report["rules"] if one["id"] in hits})
            self.assertEqual(hits["watched"], 3)
        self.check_what_a_backtest_stops(cluster)

    def check_what_a_backtest_stops(self, cluster):
        for user, amount in (("ada", 700), ("bob", 800), ("eve", 900)):
            body = json.loads(payment(user)) | {"user_id": user, "amount": amount, "ip": "198.51.100.1"}
            cluster.ask("POST", "/transactions", json.dumps(body))
        for user, label in (("ada", "fraud"), ("ada", "legitimate"), ("eve", "fraud")):
            cluster.ask("POST", f"/transactions/order-{user}/label", json.dumps({"label": label}))
        cluster.digest()
        metrics = "".join(str(cluster.request("GET", "/metrics", None, {}, node)[1]) for node in (1, 2, 3))
        own = re.findall(r'redoubt_rule_hits{mode="shadow",rule="watched"} (\d+)', metrics)
        self.assertIn(sum(map(int, own)), range(3, 7), "only the node that scores a payment counts it")
        rules = self.folder / "large.yaml"
        rules.write_text(RULES + "  - {id: large, when: amount > 500 USD, decision: block}\n")
        run = cluster.redoubt("rules", "backtest", rules, "--node", 1)
        group = next(one for one in run["report"]["impact"]["groups"] if one["id"] == "large.fired")
        money = [group[label]["amounts"]["USD"] for label in ("fraud", "legitimate", "unlabelled")]
        self.assertEqual(money, ["900.00", "700.00", "800.00"])
        show = ["rules", "backtest", "--node", 1, "--show", run["id"]]
        self.assertRegex(cluster.run(PROGRAM, *show), r"large.fired \(new\) +1 \(900.00 USD\)")
        self.assertRegex(cluster.run(PROGRAM, *show, "--payments", "large.fired"), r'"eve" +900.00 USD +fraud')
        eventually("a record", lambda: "backtest/{id}/payments" in cluster.run(PROGRAM, "audit", "--user", "eve"))

        path = f"/rules/backtest/{run['id']}/payments?group="
        viewer = {"Authorization": "Bearer " + cluster.token("vera", "viewer")}
        masked = json.loads(cluster.request("GET", path + "watched.fired&label=unlabelled", headers=viewer)[1])
        self.assertEqual(([one["user_id"] for one in masked["payments"]], masked["not_listed"]), (["***"] * 100, 1102))
        self.assertEqual(cluster.request("GET", path + "unknown")[0], 404)
        cluster.redoubt("users", "erase", "eve", "--wait", 0)
        left = cluster.ask("GET", path + "large.fired")
        self.assertEqual(([one["user_id"] for one in left["payments"]], left["not_listed"]), (["ada", "bob"], 1))
        self.check_suggestions(cluster)

    def check_suggestions(self, cluster):
        """Ten old days come after today's payments in the log."""
        self.assertIn("Too few", cluster.redoubt("rules", "suggest")["reason"])
        rules = "fields: {gift: boolean}\nrules: [{id: all, when: amount > 0, decision: approve}] # kept"
        cluster.ask("PUT", "/rules", json.dumps({"rules": rules}), confirms=True)
        old = [
            json.loads(payment(2000 + n))
            | {"transaction_id": f"txn_01HZZZZZZZ{n:016}", "user_id": f"old-{n}", "fields": {"gift": n % 10 == 0}}
            | {"occurred_at": f"2024-06-{10 + n // 50}T10:{n % 50:02}:00Z"}
            for n in range(500)
        ]
        labels = [{"transaction_id": one["transaction_id"], "label": "fraud"} for one in old[::10]]
        for path, lines in ("/import", old), ("/labels", labels), ("/labels", [labels[-1] | {"label": "legitimate"}]):
            body = "\n".join(map(json.dumps, lines))
            self.assertLess(cluster.request("POST", path, body, {"Content-Type": "application/x-ndjson"})[0], 300)

        def proposals():
            found = cluster.redoubt("rules", "suggest", "--to", "2025-01-01T00:00:00Z")["proposals"]
            return [(one["when"], one["frauds"]["money"], one["good"]["payments"]) for one in found]

        when = "kind == payment and fields.gift"
        eventually("the proposal", lambda: proposals() == [(when, {"USD": "95.00"}, 1)])
        for is_new in (True, False):
            self.assertEqual(cluster.redoubt("rules", "suggest", "--shadow", when)["changed"], is_new)
        self.assertRegex(cluster.ask("GET", "/rules")["rules"], "fields.gift.*mode: shadow.*# kept")
        self.assertEqual(proposals(), [])
