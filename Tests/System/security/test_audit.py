"""The audit log of a real cluster."""

from __future__ import annotations

import ctypes
import hashlib
import http.client
import json
import random
import struct
import subprocess
import threading
import time
from datetime import UTC, datetime, timedelta
from typing import Any

from clusters import Cluster, ClusterTest
from programs import PROGRAM, only_full
from waiting import eventually

CUSTOMER = "zora-the-customer"


def export(cluster: Cluster, *words: str) -> list[Any]:
    return [json.loads(line) for line in cluster.run(PROGRAM, "audit", "export", *words).splitlines()]


def hash_of(record: Any, previous: bytes) -> bytes:
    """As docs/internals/storage.md describes it, without the product's help."""
    microseconds = (datetime.fromisoformat(record["time"]) - datetime.fromtimestamp(0, UTC)) // timedelta.resolution
    data = previous + struct.pack("<QqQ", record["number"], microseconds, record["node"])
    for name in ("kind", "subject", "client", "action", "detail"):
        text = record.get(name, "").encode()
        data += struct.pack("<H", len(text)) + text
    data += struct.pack("<HQ", record.get("status", 0), record["count"])
    for name in ("customers", "devices", "addresses"):
        data += struct.pack(f"<I{len(record[name])}Q", len(record[name]), *(int(key, 16) for key in record[name]))
    return hashlib.sha256(data).digest()


def read_topic(brokers: str, topic: str) -> list[Any]:
    """With the library that the product needs anyway. Mock brokers give a new topic four partitions."""
    pointer, size, number = ctypes.c_void_p, ctypes.c_size_t, ctypes.c_int

    class Message(ctypes.Structure):
        _fields_ = (("error", number), ("topic", pointer), ("partition", number), ("value", pointer), ("size", size))

    kafka = ctypes.CDLL("librdkafka.so.1")
    kafka.rd_kafka_conf_new.restype = kafka.rd_kafka_new.restype = kafka.rd_kafka_topic_new.restype = pointer
    kafka.rd_kafka_consume.restype = ctypes.POINTER(Message)
    settings, error = pointer(kafka.rd_kafka_conf_new()), (ctypes.create_string_buffer(512), size(512))
    for name, value in {
        "bootstrap.servers": brokers,
        "enable.partition.eof": "true",
        "fetch.wait.max.ms": "10",
    }.items():
        assert kafka.rd_kafka_conf_set(settings, name.encode(), value.encode(), *error) == 0
    client = pointer(kafka.rd_kafka_new(1, settings, *error))
    handle, records = pointer(kafka.rd_kafka_topic_new(client, topic.encode(), None)), []
    for partition in range(4):
        kafka.rd_kafka_consume_start(handle, partition, ctypes.c_int64(0))
        is_over = False
        while not is_over and (message := kafka.rd_kafka_consume(handle, partition, 20_000)):
            if not (is_over := message.contents.error != 0):
                records.append(json.loads(ctypes.string_at(message.contents.value, message.contents.size)))
            kafka.rd_kafka_message_destroy(message)
        kafka.rd_kafka_consume_stop(handle, partition)
    kafka.rd_kafka_topic_destroy(handle)
    kafka.rd_kafka_destroy(client)
    return records


class Audit(ClusterTest):
    @only_full
    def test_the_audit_log_is_complete_and_shows_tampering(self) -> None:
        cluster = self.start("--kafka", "mock", kafka={"audit_topic": "audit"}, backup={"log_seconds": 1})
        self.check_who_looked(cluster)
        self.check_failovers(cluster)
        self.check_without_a_majority(cluster)
        self.check_exports(cluster)
        self.check_tampering(cluster)

    def check_who_looked(self, cluster: Cluster) -> None:
        payment = {"user_id": CUSTOMER, "amount": 5, "currency": "EUR", "merchant": "kiosk", "location": "DE"}
        identifier = cluster.ask("POST", "/transactions", json.dumps(payment))["transaction_id"]
        eventually("the payment", cluster.stored)
        cluster.ask("GET", f"/transactions/{identifier}", node=2)
        cluster.ask("GET", f"/users/{CUSTOMER}/profile", node=3)
        cluster.redoubt("lists", "put", "watched", "--kind", "user", CUSTOMER)
        cluster.refusal("audit", "--token", "wrong")
        expected = {("read", "GET /transactions/{id}", 2), ("read", "GET /users/{id}/profile", 3)}
        expected.add(("change", "PUT /lists/{name}", 1))

        def looks() -> set[Any]:
            records = cluster.redoubt("audit", "--user", CUSTOMER)["records"]
            return {(r["kind"], r["action"], r["node"]) for r in records if r["action"] != "GET /audit"}

        eventually("the looks", lambda: looks() == expected)
        self.assertEqual({r["node"] for r in export(cluster, "--kind", "login")}, {1, 2, 3})
        eventually("the refusal", lambda: any(r["status"] == 401 for r in export(cluster, "--kind", "refusal")))
        self.assertEqual(export(cluster, "--subject", "nobody") + export(cluster, "--to", "2001-01-01T00:00:00Z"), [])
        self.assertIn(f"id={identifier}", cluster.run(PROGRAM, "audit", "--user", CUSTOMER))
        plain = f"SELECT count(*) FROM audit_log WHERE position('{CUSTOMER}' IN records) > 0"
        self.assertEqual(int(cluster.query(plain)), 0)

    def check_failovers(self, cluster: Cluster) -> None:
        """Each change that was answered has one record, even if its node dies at once, and none has two."""
        answered, stop = [], threading.Event()

        def change(node: int) -> None:
            while not stop.wait(0.01):
                name = f"n{random.getrandbits(64):x}"
                try:
                    cluster.ask("DELETE", f"/webhooks/{name}", node=node)
                except (OSError, http.client.HTTPException) as error:
                    if ": 404 " in str(error):
                        answered.append(name)

        threads = [threading.Thread(target=change, args=[node]) for node in (1, 2, 3)]
        for thread in threads:
            thread.start()
        try:
            for _ in range(10):
                goal = len(answered) + 20
                eventually("changes", lambda goal=goal: len(answered) > goal)
                cluster.script("kill", cluster.leader())
                cluster.script("up", "--no-sample")
        finally:
            stop.set()
            for thread in threads:
                thread.join()
        records = [r for r in export(cluster, "--kind", "change") if r["action"] == "DELETE /webhooks/{name}"]
        names = [r["detail"].split()[0].removeprefix("name=") for r in records]
        self.assertEqual(len(names), len(set(names)))
        self.assertEqual(set(answered) - set(names), set())

    def check_without_a_majority(self, cluster: Cluster) -> None:
        for node in (2, 3):
            cluster.script("kill", node)
        cluster.ask("GET", "/transactions?user_id=alone&consistency=local")
        for enabled in (True, False):
            cluster.ask("PUT", "/cluster/maintenance", json.dumps({"enabled": enabled}))
        self.assertGreaterEqual(cluster.metric("redoubt_audit_waiting"), 3)
        cluster.script("down")
        file = cluster.home / "node-1/data/audit"
        self.assertTrue(file.exists())
        cluster.script("up", "--no-sample")
        eventually("the kept records", lambda: not file.exists())
        self.assertEqual([r["action"] for r in export(cluster, "--user", "alone")][:1], ["GET /transactions"])
        self.assertEqual(sum(r["action"] == "PUT /cluster/maintenance" for r in export(cluster)), 2)

    def check_exports(self, cluster: Cluster) -> None:
        verified = cluster.redoubt("verify")
        records, previous = export(cluster), bytes(32)
        for number, record in enumerate(records, 1):
            previous = hash_of(record, previous)
            self.assertEqual((record["number"], record["hash"]), (number, previous.hex()))
        end = verified["nodes"][0]["audit"]
        self.assertEqual((records[end["records"] - 1]["hash"], end["faults"]), (end["head"], []))
        cluster.wait_for("log", verified["index"])
        self.assertEqual(cluster.restored_digest(verified["index"]), verified["nodes"][0]["digest"])

        # Mock brokers forget everything when they stop, so the topic has only what came after that.
        cluster.redoubt("cluster", "transfer")
        records, brokers = export(cluster), (cluster.home / "kafka-mock/address").read_text().strip()
        sent = eventually("the topic", lambda: records[-1] in (found := read_topic(brokers, "audit")) and found)
        once = list({record["number"]: record for record in sent if record["number"] <= len(records)}.values())
        self.assertEqual(once, records[once[0]["number"] - 1 :])
        self.assertGreater(once[0]["number"], 1)
        self.assertLessEqual(once[0]["number"], end["records"])

        # Then the cluster is idle, and writes nothing.
        def is_idle() -> bool:
            before = cluster.ask("GET", "/cluster")["last_index"]
            time.sleep(2.5)
            return bool(cluster.ask("GET", "/cluster")["last_index"] == before)

        eventually("rest", is_idle)

    def check_tampering(self, cluster: Cluster) -> None:
        def everywhere(sql: str) -> None:
            for database in cluster.environment["REDOUBT_DATABASES"].split():
                subprocess.run(["psql", database, "-XAtqc", sql], capture_output=True, check=True)

        first = export(cluster, "--kind", "change")[0]
        everywhere(
            "UPDATE audit_log SET records = overlay(records PLACING 'X' FROM position('change' IN records) + 8) "
            "WHERE log_index = (SELECT min(log_index) FROM audit_log WHERE position('change' IN records) > 0)"
        )
        said = cluster.refusal("verify")
        self.assertIn("Equal at index", said)
        for node in (1, 2, 3):
            self.assertIn(f"Audit log of node {node}: record {first['number']} is altered", said)
        # Without an entry in between, these stay the last records.
        eventually("no waiting record", lambda: cluster.metric("redoubt_audit_waiting") == 0)
        index = cluster.ask("GET", "/cluster", node=cluster.leader())["commit_index"]
        eventually("all rows", lambda: all(cluster.metric("redoubt_applied_index", n) >= index for n in (1, 2, 3)))
        everywhere("DELETE FROM audit_log WHERE log_index = (SELECT max(log_index) FROM audit_log)")
        self.assertRegex(cluster.refusal("verify"), r"node 3: records? [\d to]+ (is|are) missing at the end")
        everywhere("DELETE FROM schema_migrations WHERE version >= 4")
        self.assertRegex(cluster.refusal("verify"), r"node 3: records 1 to \d+ are missing at the end")
