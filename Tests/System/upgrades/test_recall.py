"""An upgrade brings back what release 0.3.0 has forgotten. REDOUBT_TEST_RELEASED names that release's program."""

import json
import os
from datetime import UTC, datetime, timedelta

from clusters import NODES, ClusterTest
from programs import PROGRAM, REPOSITORY
from waiting import eventually

NOW = datetime.now(UTC)
THEFT = {"user_id": "regular", "amount": 90, "currency": "EUR", "merchant": "other", "country": "NG", "device_id": "x"}


def payment(user, amount, seconds_ago):
    own = {"user_id": user, "device_id": user, "reference": f"{user}-{seconds_ago}", "amount": amount}
    time = (NOW - timedelta(seconds=seconds_ago)).strftime("%FT%TZ")
    return json.dumps(own | {"currency": "EUR", "merchant": "shop", "country": "DE", "occurred_at": time})


class Recall(ClusterTest):
    def test_a_forgotten_regular_comes_back(self):
        limits = {f"{name}_remembered": 1000 for name in ("users", "transaction_ids", "idempotency_keys")}
        cluster = self.cluster(limits=limits | {"sweep_rows_per_second": 400})
        cluster.variables["REDOUBT_BINARY"] = os.environ["REDOUBT_TEST_RELEASED"]
        cluster.script("up", "--no-sample")

        def send(payments):
            return cluster.ask("POST", "/transactions/batch", "\n".join(payments))["transaction_ids"]

        def recall():
            return cluster.ask("GET", "/cluster").get("recall", {})

        habit = [payment("regular", 4, day * 86_400) for day in range(40, 10, -1)]
        ids = send(habit)
        for first in range(0, 2_000, 500):
            send(payment(f"c{i}", 20 + i % 150, 800_000 - 200 * i) for i in range(first, first + 500))
        self.assertEqual(cluster.request("GET", "/users/regular/profile")[0], 404)

        del cluster.variables["REDOUBT_BINARY"]
        for node in NODES:
            cluster.script("restart", node)
        cluster.redoubt("cluster", "upgrade", "finish")
        eventually("the recall", recall)
        self.assertIn("The recall of forgotten customers is at", cluster.run(PROGRAM, "cluster", "status"))
        self.assertGreater(cluster.metric("redoubt_recall_percent_left"), 0)
        eventually("the first profiles", lambda: recall().get("customers"))
        cluster.script("restart", cluster.leader())
        eventually("the end", lambda: any("all forgotten customers are" in cluster.log(node) for node in NODES))

        for node in NODES:
            self.assertEqual(cluster.ask("GET", "/users/regular/profile", node=node)["payments"], 30)
        self.assertEqual([recall(), cluster.metric("redoubt_recall_percent_left")], [{}, 0])
        self.assertEqual(send(habit), ids)
        cluster.redoubt("model", "push", REPOSITORY / "cluster/models/default.model", "--activate")
        _, answer = cluster.request("POST", "/transactions", json.dumps(THEFT), {"Prefer": "wait=30"})
        self.assertIn(json.loads(answer)["decision"], ("review", "block"))
