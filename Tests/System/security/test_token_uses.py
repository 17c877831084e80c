"""The list of who has used the cluster."""

import json
from typing import Any

from clusters import NODES, Cluster, ClusterTest
from waiting import eventually

PAYMENT = json.dumps({"user_id": "customer-7", "amount": 5, "currency": "EUR", "merchant": "Bakery"})


def pay(cluster: Cluster, token: str, node: int) -> int:
    return cluster.request("POST", "/transactions", PAYMENT, {"Authorization": f"Bearer {token}"}, node)[0]


def use_of(cluster: Cluster, subject: str, node: int) -> Any:
    subjects = cluster.ask("GET", "/revocations", node=node)["subjects"]
    return next((use for use in subjects if use["subject"] == subject), None)


class TokenUses(ClusterTest):
    def test_every_node_lists_a_checkout_also_after_restarts(self) -> None:
        cluster = self.cluster()
        cluster.script("up", "--no-sample")
        token = cluster.token("checkout", "ingest")
        self.assertEqual(pay(cluster, token, 2), 202)
        self.assertEqual(pay(cluster, cluster.token("forger", "ingest")[:-4], 2), 401)
        first = eventually("the first use at another node", lambda: use_of(cluster, "checkout", 1))
        self.assertEqual((first["roles"], first["revoked"]), (["ingest"], False))
        self.assertIsNone(use_of(cluster, "forger", 2))

        # Only node 2 knows this use, until it stops.
        self.assertEqual(pay(cluster, token, 2), 202)
        second = use_of(cluster, "checkout", 2)
        self.assertNotEqual(second, first)
        cluster.script("restart", 2)
        cluster.kill_all()
        cluster.script("up", "--no-sample")
        self.assertEqual([use_of(cluster, "checkout", node) for node in NODES], [second] * len(NODES))

        cluster.redoubt("token", "revoke", "--subject", "checkout")
        self.assertEqual(use_of(cluster, "checkout", 3), second | {"revoked": True})
