"""A cluster says when its model is unwell, on every node alike."""

import csv
import json
import random
from datetime import UTC, datetime, timedelta

from clusters import NODES, ClusterTest
from programs import PROGRAM, only_full


def payments(chance, days_ago, **changes):
    midnight = datetime.now(UTC).replace(hour=0, minute=0, second=0, microsecond=0) - timedelta(days=days_ago)
    for number in range(320):
        user = f"c{chance.getrandbits(40)}"
        payment = {
            "occurred_at": (midnight + timedelta(minutes=4 * number)).isoformat(),
            "user_id": user,
            "device_id": f"phone of {user}",
            "merchant": "shop",
            "amount": f"{chance.uniform(10, 90):.2f}",
            "currency": "EUR",
            "fields": {"risk": chance.randrange(1000) / 10},
        }
        yield {name: value for name, value in (payment | changes).items() if value is not None}


class ModelHealth(ClusterTest):
    def setUp(self):
        super().setUp()
        self.chance = random.Random(1)
        self.nodes = self.cluster()
        self.nodes.script("up", "--no-sample")
        rules, data, model = (self.folder / name for name in ("rules.yaml", "payments.csv", "risk.model"))
        rules.write_text("version: 2\nfields: {risk: number}\nrules: []\n")
        rows = [payment for day in range(211, 200, -1) for payment in payments(self.chance, day)]
        for row in rows:
            row |= row.pop("fields")
            row["label"] = int(row["risk"] > 80 and self.chance.random() < 0.25)
        with data.open("w", newline="") as file:
            writer = csv.DictWriter(file, list(rows[0]))
            writer.writeheader()
            writer.writerows(rows)
        days = f"{rows[0]['occurred_at'][:10]}..{rows[-1]['occurred_at'][:10]}"
        self.nodes.run(PROGRAM, "train", "--data", data, "--rules", rules, "--train", days, "--output", model)
        self.nodes.redoubt("rules", "put", rules, "--yes")
        self.model = self.nodes.redoubt("model", "push", model, "--activate")["model"]

    def pay(self, *days, **changes):
        for day in days:
            lines = "\n".join(map(json.dumps, payments(self.chance, day, **changes)))
            headers = {"Prefer": "wait=30", "Content-Type": "application/x-ndjson"}
            status, text = self.nodes.request("POST", "/transactions/batch", lines, headers)
            self.assertEqual(status, 200, text)
        return [result["transaction_id"] for result in json.loads(text)["results"]]

    def health(self, node=1):
        return self.nodes.ask("GET", "/models", node=node)["models"][0]["health"]

    def lost(self):
        return {entry["name"] for entry in self.health()["inputs"] if entry["status"] == "missing"}

    @only_full
    def test_inputs_go_missing_and_frauds_are_reported(self):
        nodes = self.nodes
        self.assertEqual(self.health()["drift"]["status"], "too_few")
        self.pay(6, 5, 4, 3)
        self.assertEqual(self.lost(), set())
        self.assertEqual(nodes.redoubt("budget", "show")["ranking"], "expected_loss")
        nodes.redoubt("budget", "set", "--ranking", "probability")
        self.assertIn("ranked by probability", nodes.run(PROGRAM, "budget"))
        ids = self.pay(2, 1, device_id=None, fields=None)
        self.assertEqual(self.lost(), {"device_id", "fields.risk"})
        self.assertIn("of payments lack fields.risk", nodes.run(PROGRAM, "model", "list"))
        self.assertEqual(nodes.metric(f'redoubt_model_input_lost{{input="fields.risk",model="{self.model}"}}'), 1)

        self.assertEqual(nodes.redoubt("rules", "backtest", "--version", "as-they-were")["report"]["changed"], 0)
        before = self.health()["frauds"]
        for payment in ids[:3]:
            nodes.ask("POST", f"/transactions/{payment}/label", json.dumps({"label": "fraud"}))
        nodes.ask("POST", f"/transactions/{ids[0]}/outcome", json.dumps({"outcome": "declined"}))
        health = self.health()
        frauds = health["frauds"]
        self.assertEqual((frauds["status"], frauds["reported"], frauds["due"]), ("too_few", 2, 0))
        self.assertEqual(frauds["payments"], before["payments"] - 1)
        self.assertLess(frauds["predicted"], before["predicted"])

        leader = nodes.leader()
        nodes.script("stop", leader)
        nodes.script("start", leader)
        nodes.digest()
        self.assertEqual([self.health(node) for node in NODES], [health] * 3)
        nodes.redoubt("model", "rollback", "--rules-alone", "--yes")
        nodes.digest()
        self.assertNotIn("redoubt_model_input_lost", nodes.ask("GET", "/metrics"))
        self.assertEqual(nodes.metric("redoubt_model_taken_back"), 0)
