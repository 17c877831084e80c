"""Requests at the largest values of several limits at once, and the last words of a node that ends anyway."""

import json
import os
import signal
from concurrent.futures import ThreadPoolExecutor

from clusters import NODES, ClusterTest
from programs import only_full, runs
from waiting import eventually

# Four bytes, which the normal form makes twelve.
NOTE = "\U0001d160"
WIDE = "\U0001f600"


def largest(number):
    texts = {"user_id": WIDE * 124 + f"{number:04}", "merchant": WIDE * 256, "merchant_id": WIDE * 128}
    texts |= {"device_id": WIDE * 128, "location": WIDE * 256}
    fields = {f"f{one}": NOTE * 335 for one in range(4)}
    return texts | {"amount": "9999999999999.99", "currency": "EUR", "fields": fields}


def smallest(number):
    return {"user_id": f"u{number}", "amount": 500, "currency": "EUR", "merchant": "m"}


class Limits(ClusterTest):
    def up(self):
        self.nodes = self.cluster(limits={"request_deadline_milliseconds": 30_000})
        self.nodes.script("up", "--no-sample")
        return self.nodes

    def post(self, payments, node=1):
        body = "\n".join(json.dumps(one, ensure_ascii=False) for one in payments).encode()
        return self.nodes.request("POST", "/transactions/batch", body, {"Content-Type": "application/x-ndjson"}, node)

    def test_no_request_ends_a_node_and_a_crash_is_logged(self):
        cluster = self.up()
        rules = [
            {"id": f"r{number:063}", "when": f"amount > {number} EUR", "points": 0.001, "reason": '"' * 500}
            for number in range(200)
        ]
        (self.folder / "rules.yaml").write_text(json.dumps({"rules": rules}))
        cluster.redoubt("rules", "put", self.folder / "rules.yaml")
        follower = next(node for node in NODES if node != cluster.leader())
        with ThreadPoolExecutor(4) as pool:
            batches = [[smallest(number) for number in range(count)] for count in (2_500, 1, 1, 1)]
            answers = list(pool.map(lambda batch: self.post(batch, follower), batches))
        self.assertEqual([status for status, _ in answers], [422, 202, 202, 202])
        self.assertIn("send at most 500", answers[0][1])
        status, text = self.post(map(largest, range(500)), follower)
        self.assertEqual(status, 202, text)

        reset = {"topic": "t", "partition": 0, "cluster_id": "a\0", "next_offset": 0}
        self.assertEqual(cluster.request("POST", "/pipeline/reset", json.dumps(reset))[0], 422)
        key = {"Idempotency-Key": "k"}
        self.assertEqual(cluster.request("POST", "/transactions", json.dumps(smallest(1)), key)[0], 202)
        padded = json.dumps(smallest(2) | {"merchant": "m" + "\u2003" * 22_000}, ensure_ascii=False)
        self.assertIn("idempotency", cluster.request("POST", "/transactions", padded.encode("utf-16"), key)[1].lower())
        self.assertEqual(cluster.redoubt("verify")["transactions"], 504)

        os.kill(cluster.pid(follower), signal.SIGILL)
        eventually("the end", lambda: not runs(cluster.pid(follower)))
        self.assertRegex(cluster.log(follower), r'critical .* reason="a failed check \(SIGILL\)".* has crashed')

    @only_full
    def test_a_checkpoint_holds_the_largest_sums(self):
        cluster = self.up()
        payment = smallest(1) | {"amount": 999_999_999_999_999, "currency": "XPF"}
        for _ in range(11):
            self.assertEqual(self.post([payment] * 10_000)[0], 202)
        cluster.restart_with_checkpoint(1)
        self.assertEqual(cluster.redoubt("verify")["transactions"], 110_000)
