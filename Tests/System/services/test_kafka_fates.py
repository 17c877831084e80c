"""Each record has one fate, also when its topic is read again after an erasure."""

import json
import time

from clusters import ClusterTest
from confluent_kafka import Producer
from programs import only_full
from waiting import eventually

FATES = ("stored", "repeated", "filtered", "tombstones", "erased", "dead_letters", "gaps")
COLUMNS = {"reference": "id", "user_id": "customer", "amount": "total", "occurred_at": "created_at"}
ROWS = {"columns": COLUMNS, "constants": {"merchant": "Books"}, "currency": "EUR"}
RESULTS = {"columns": {"reference": "id", "outcome": "status"}}
TABLES = [
    {"name": "payments", "root": "after", "filter": {"table": table, "op": op}, "reference_prefix": f"{table}-"} | entry
    for table in ("order", "payout")
    for op, entry in (("c", {"mapping": ROWS}), ("u", {"mapping": RESULTS, "holds": "outcomes"}))
]


def change(table, op, number, customer, **more):
    row = {
        "id": number,
        "customer": customer,
        "email": f"{customer}@example.org",
        "total": 5,
        "created_at": 1_790_000_000,
    }
    return json.dumps({"table": table, "op": op, "after": row | more})


class FateTest(ClusterTest):
    def send(self, *values):
        producer = Producer({"bootstrap.servers": self.nodes.environment["REDOUBT_KAFKA"], "log_level": 0})
        for value in values:
            producer.produce("payments", value, partition=0)
        self.assertEqual(producer.flush(60), 0)

    def fates(self, offsets):
        """When so many offsets are read, and each has its fate."""

        def found():
            readers = [self.nodes.ask("GET", "/pipeline", node=node)["reader"] for node in (1, 2, 3)]
            sums = {name: sum(reader["counters"][name] for reader in readers) for name in (*FATES, "offsets")}
            is_whole = sums.pop("offsets") == sum(sums.values()) == offsets
            return is_whole and {name: count for name, count in sums.items() if count}

        return eventually(f"the fates of {offsets} offsets", found)

    def letters(self):
        return self.nodes.ask("GET", "/pipeline/dead-letters")["letters"]

    @only_full
    def test_two_tables_are_read_again_after_an_erasure(self):
        nodes = self.nodes = self.cluster(kafka={"topics": TABLES, "payment_wait_seconds": 1})
        nodes.script("up", "--no-model", "--kafka", "mock")
        self.send(change("order", "c", 1, "bob"), change("payout", "c", 1, "eve"))
        self.assertEqual(self.fates(2), {"stored": 2})
        self.send(
            change("payout", "u", 1, "eve", status="failed"),
            change("order", "r", 2, "bob"),
            None,
            change("order", "c", 3, "eve", total="much"),
            json.dumps({"payload": json.loads(change("order", "c", 4, "bob"))}),
        )
        self.assertEqual(self.fates(7), {"stored": 3, "filtered": 1, "tombstones": 1, "dead_letters": 2})
        outcomes = [nodes.ask("GET", f"/transactions/{name}").get("outcome") for name in ("order-1", "payout-1")]
        self.assertEqual(outcomes, [None, "declined"])
        self.assertIn("lacks the key op", self.letters()[1]["detail"])

        receipt = nodes.ask("POST", "/users/eve/erasure")["number"]
        eventually("the purge", lambda: not nodes.ask("GET", f"/erasures/{receipt}")["waiting_for_nodes"])
        nodes.ask("POST", "/pipeline/reset", json.dumps({"topic": "payments", "partition": 0, "next_offset": 0}))
        twice = {"stored": 3, "repeated": 1, "filtered": 2, "tombstones": 2, "erased": 3, "dead_letters": 3}
        self.assertEqual(self.fates(14), twice)
        self.send(change("payout", "u", 1, "eve", status="paid"))
        self.assertEqual(self.fates(15), twice | {"dead_letters": 4})
        kept = json.loads(self.letters()[-1]["content"]["value"])
        self.assertEqual(kept, {"op": "u", "table": "payout", "after": {"id": 1, "status": "paid"}})
        self.assertNotIn("eve", json.dumps(self.letters()))

        self.send(change("payout", "c", 1, "new"))
        self.fates(16)
        results = {result["status"] for result in json.loads(nodes.refusal("kafka", "replay", "--json"))["results"]}
        self.assertEqual(results, {"accepted", "failed"})
        self.assertEqual(nodes.ask("GET", "/transactions/payout-1")["outcome"], "authorised")

    def test_a_topic_without_a_mapping_brings_only_what_is_new_of_an_erased_customer(self):
        nodes = self.nodes = self.cluster()
        nodes.script("up", "--no-model", "--kafka", "mock")
        payment = {"user_id": "eve", "amount": "5", "currency": "EUR", "merchant": "Books"}
        old = json.dumps(payment | {"occurred_at": time.strftime("%FT%TZ", time.gmtime(time.time() - 600))})
        self.send(old)
        self.fates(1)
        nodes.ask("POST", "/users/eve/erasure")
        self.send(old, json.dumps(payment))
        self.assertEqual(self.fates(3), {"stored": 2, "erased": 1})
        # This one goes through the topic too.
        nodes.ask("POST", "/transactions", old)
        self.assertEqual(self.fates(4), {"stored": 2, "erased": 2})
