"""Where posted payments, decisions and customers go, with mock brokers."""

from __future__ import annotations

import json
import os
import signal
from contextlib import closing
from typing import Any

from clusters import NODES, Cluster, ClusterTest
from confluent_kafka import OFFSET_BEGINNING, Consumer, Producer, TopicPartition
from programs import PROGRAM, only_full
from waiting import eventually


def payment(user: str, **more: object) -> str:
    return json.dumps({"user_id": user, "amount": 5, "currency": "EUR", "merchant": "Shop"} | more)


class RoutingTest(ClusterTest):
    def up(self, posts: str = "", **settings: Any) -> Cluster:
        cluster = self.cluster(**settings)
        cluster.variables["REDOUBT_KAFKA_POSTS"] = posts
        self.addCleanup(cluster.kill_all)
        cluster.script("up", "--no-sample", "--kafka", "mock")
        return cluster

    def decisions(self, cluster: Cluster, ids: list[str]) -> dict[str, Any]:
        """The first record of each payment, in the topic's order, as soon as these are there."""
        found: dict[str, Any] = {}
        settings = {"bootstrap.servers": cluster.environment["REDOUBT_KAFKA"], "group.id": "test"}
        with closing(Consumer(settings | {"enable.auto.commit": False, "fetch.wait.max.ms": 10})) as consumer:
            partitions = consumer.list_topics("decisions", 30).topics["decisions"].partitions
            consumer.assign([TopicPartition("decisions", number, OFFSET_BEGINNING) for number in partitions])

            def read() -> bool:
                for record in consumer.consume(10_000, 0.5):
                    decision = json.loads(record.value())
                    found.setdefault(decision["transaction_id"], decision)
                return set(ids) <= set(found)

            eventually("all decisions", read)
        return found

    def test_what_got_a_202_is_found_and_not_overtaken(self) -> None:
        cluster = self.up("topic")

        def total(name: str) -> float:
            return cluster.metric(f"redoubt_stream_producer_{name}_total")

        def check(user: str) -> None:
            first = cluster.ask("POST", "/transactions", payment(user))["transaction_id"]
            cluster.ask("POST", "/transactions", payment(user, reference=user), node=2)
            cluster.ask("POST", f"/transactions/{first}/outcome", '{"outcome": "declined"}', node=3)
            self.assertLess(*(cluster.ask("GET", f"/transactions/{one}", node=2)["log_index"] for one in (first, user)))

        eventually("a payment that is read", lambda: cluster.pay(1) and total("records") > total("unread"))
        for number in range(10):
            check(f"live-{number}")
        for node in NODES:
            cluster.ask("POST", "/pipeline/pause", node=node)
        for number in range(10):
            check(f"paused-{number}")
        stored = cluster.redoubt("verify")["transactions"]
        for node in NODES:
            cluster.ask("POST", "/pipeline/resume", node=node)
        eventually(
            "the end of the topic",
            lambda: sum(one["next_offset"] for one in cluster.ask("GET", "/pipeline")["offsets"]) == total("records"),
        )
        self.assertEqual(cluster.redoubt("verify")["transactions"], stored)
        self.assertEqual(cluster.ask("GET", "/pipeline/dead-letters")["letters"], [])

    @only_full
    def test_decisions_are_complete_and_in_order_across_an_election(self) -> None:
        cluster = self.up()
        self.assertIsNone(cluster.ask("GET", "/pipeline")["producer"])

        def pay(node: int = 1) -> list[str]:
            return list(cluster.ask("POST", "/transactions/batch", f"{payment('ada')}\n" * 50, node)["transaction_ids"])

        # The erasure's purge takes these out of the log, so they come from the tables.
        ids = pay()
        cluster.ask("POST", "/transactions", payment("eve"))
        erasure = cluster.ask("POST", "/users/eve/erasure")["number"]
        eventually("the purge", lambda: not cluster.ask("GET", f"/erasures/{erasure}")["waiting_for_nodes"])
        with (cluster.home / "extra.yaml").open("a") as file:
            file.write("kafka: {decisions_topic: decisions}\n")
        cluster.script("up", "--no-sample")
        self.decisions(cluster, ids)
        leader = cluster.leader()
        other = leader % len(NODES) + 1
        ids += pay()
        cluster.script("kill", leader)
        ids += pay(other)
        last = json.loads(
            cluster.request("POST", "/transactions", payment("ada", reference="order-1"), {"Prefer": "wait"}, other)[1]
        )
        ids.append(last["transaction_id"])
        found = self.decisions(cluster, ids)
        self.assertEqual(list(found), ids)
        for name in ("reference", "decision", "score", "reasons", "alert"):
            self.assertEqual(found[ids[-1]][name], last[name])

    @only_full
    def test_a_metric_shows_that_the_audit_topic_is_stuck(self) -> None:
        cluster = self.up(kafka={"audit_topic": "audit"})

        def waited() -> float:
            return cluster.metric('redoubt_delivery_oldest_seconds{channel="kafka:audit"}', cluster.leader())

        brokers = int(cluster.shell("find_kafka_mock; echo $PID"))
        os.kill(brokers, signal.SIGSTOP)
        try:
            cluster.redoubt("users", "hold", "ada", "--reason", "a case")
            eventually("the wait", lambda: waited() >= 3)
        finally:
            os.kill(brokers, signal.SIGCONT)
        eventually("its end", lambda: waited() == 0)

    @only_full
    def test_all_nodes_take_the_customers_whose_records_the_cluster_reads(self) -> None:
        cluster = self.up(kafka={"shards": 2, "shard": 1, "partitioner": "crc32"})
        file = cluster.home / "node-3/node.yaml"
        file.write_text(file.read_text().replace('"shard": 1', '"shard": 0'))
        cluster.script("restart", 3)
        status = eventually(
            "the problem", lambda: (one := cluster.ask("GET", "/cluster", node=3)).get("problems") and one
        )
        self.assertEqual(status["shard"], {"number": 1, "count": 2, "partitioner": "crc32"})
        self.assertEqual([problem["kind"] for problem in status["problems"]], ["shard"])
        if cluster.leader() != 3:
            cluster.ask("POST", "/cluster/leader", '{"target": 3}')

        shards: dict[str, int] = {}
        producer = Producer({"bootstrap.servers": cluster.environment["REDOUBT_KAFKA"]})
        for user in (f"user-{number}" for number in range(30)):
            producer.produce(
                "payments",
                payment(user),
                user,
                on_delivery=lambda _, one: shards.update({one.key().decode(): one.partition() % 2}),
            )
        self.assertEqual(producer.flush(30), 0)
        own = {user for user, shard in shards.items() if shard == 1}
        eventually("the records", lambda: cluster.stored() >= len(own))
        self.assertEqual({one["user_id"] for one in cluster.ask("GET", "/transactions")["transactions"]}, own)
        for user in shards:
            code, text = cluster.request("POST", "/transactions", payment(user), node=3)
            self.assertEqual((code, json.loads(text).get("shard")), (202, None) if user in own else (421, 0))
        self.assertIn("shard 1 of 2", cluster.run(PROGRAM, "cluster", "status"))
