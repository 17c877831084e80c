"""Outcomes and labels that come before their payments, and the lag of a topic that is not read."""

import json
import os
import signal

from clusters import ClusterTest
from confluent_kafka import Producer
from programs import only_full
from waiting import eventually

TOPICS = [
    {"name": "payments", "root": "data", "filter": {"type": holds}, "holds": holds}
    for holds in ("payments", "outcomes", "labels")
]
PAYMENT = {"user_id": "ada", "amount": "12.50", "currency": "EUR", "merchant": "Books"}


class ReadingTest(ClusterTest):
    def send(self, holds, *events):
        producer = Producer({"bootstrap.servers": self.nodes.environment["REDOUBT_KAFKA"], "log_level": 0})
        for event in events:
            producer.produce("payments", json.dumps({"type": holds, "data": event}), partition=0)
        self.assertEqual(producer.flush(60), 0)

    def backlog(self):
        return self.nodes.ask("GET", "/pipeline")["reader"].get("backlog", {})

    def count(self, table):
        return int(self.nodes.query(f"SELECT count(*) FROM {table}"))

    @only_full
    def test_reports_wait_through_an_election_and_lost_brokers_show(self):
        nodes = self.nodes = self.cluster(kafka={"topics": TOPICS, "payment_wait_seconds": 3_600})
        nodes.script("up", "--no-sample", "--kafka", "mock")
        self.send("outcomes", *({"reference": name, "outcome": "declined"} for name in ("late", "never")))
        self.send("labels", {"reference": "late", "label": "fraud", "source": "bank"})
        self.send("payments", PAYMENT | {"reference": "other"})
        eventually("three that wait", lambda: nodes.stored() == 1 and self.backlog().get("waiting_reports") == 3)

        nodes.script("restart", nodes.leader())
        self.send("payments", PAYMENT | {"reference": "late"})
        eventually("the reports of the late payment", lambda: self.count("outcomes") and self.count("labels"))
        self.assertEqual(self.count("dead_letters"), 0)

        settings = nodes.home / "extra.yaml"
        settings.write_text(settings.read_text().replace('"payment_wait_seconds": 3600', '"payment_wait_seconds": 1'))
        nodes.script("up", "--no-sample")
        eventually("the end of the waits", lambda: self.count("dead_letters") > 0)
        letters = nodes.ask("GET", "/pipeline/dead-letters")["letters"]
        self.assertEqual([(letter["offset"], letter["reason"]) for letter in letters], [(1, "unknown_transaction")])
        self.assertEqual([self.count("outcomes"), self.count("labels")], [1, 1])
        eventually("no backlog", lambda: self.backlog().get("records") == 0)
        self.assertTrue(nodes.redoubt("verify")["equal"])

        os.kill(int((nodes.home / "kafka-mock/pid").read_text()), signal.SIGKILL)
        eventually("an unknown lag", lambda: self.backlog()["records"] is None)
        self.assertEqual(nodes.metric("redoubt_stream_lag_unknown"), 1)
        self.assertIn("kafka", [problem["kind"] for problem in nodes.ask("GET", "/cluster")["problems"]])
