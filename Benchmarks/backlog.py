"""Backlogs at mock brokers for `Benchmarks/run checkout`, with and without an outcome for each payment."""

from __future__ import annotations

import json
import random
import subprocess
import time
from collections.abc import Iterator
from contextlib import contextmanager

from shop import payment
from shop_cluster import ShopCluster
from turns import PROGRAM

PARTITIONS = 12
# A shop's payments are so far apart, and their outcomes follow after half a second.
SECONDS_APART = 0.002
OUTCOME_SECONDS = 0.5


class Backlog:
    def __init__(self, shop: ShopCluster, brokers: str, prefix: str) -> None:
        from confluent_kafka import Producer  # type: ignore[import-not-found]

        self._shop = shop
        self._prefix = prefix
        # It would log the end of the brokers.
        client = {"bootstrap.servers": brokers, "log_level": 0}
        self._producer = Producer(client | {"compression.type": "lz4", "linger.ms": 20})

    def read(self, payments: int, has_outcomes: bool) -> dict[str, float]:
        """Writes while the reader pauses. The turn ends when all PostgreSQLs have everything."""
        shop = self._shop
        leader = shop.leader()
        shop.ask("POST", "/pipeline/pause", node=leader)
        goal = self._taken() + payments * (2 if has_outcomes else 1)
        self._write(payments, has_outcomes)
        before = shop.node_seconds() + shop.database_seconds()
        began = time.monotonic()
        shop.ask("POST", "/pipeline/resume", node=leader)
        while self._taken() < goal or shop.ask("GET", "/pipeline", node=leader)["reader"]["backlog"]["waiting_reports"]:
            if time.monotonic() > began + 600:
                raise SystemExit("the backlog is not read after ten minutes")
            time.sleep(0.1)
        shop.wait_until_applied()
        seconds = time.monotonic() - began
        shop.settle()
        if shop.leader() != leader or shop.ask("GET", "/pipeline/dead-letters")["letters"]:
            raise SystemExit("the leader has changed, or there are dead letters: this turn measures nothing")
        used = shop.node_seconds() + shop.database_seconds() - before
        return {"applied a second": payments / seconds, "µs": used / payments * 1e6}

    def _write(self, payments: int, has_outcomes: bool) -> None:
        first = time.time() - payments * SECONDS_APART - OUTCOME_SECONDS
        for number in range(payments):
            at = first + number * SECONDS_APART
            customer = random.randrange(self._shop.customers)
            line = payment(customer, is_bare=self._shop.is_bare)
            self._producer.produce(f"{self._prefix}.payments", line, str(customer), timestamp=int(1_000 * at))
            if has_outcomes:
                result = "declined" if number % 20 == 0 else "authorised"
                outcome = json.dumps({"reference": json.loads(line)["reference"], "outcome": result})
                written = int(1_000 * (at + OUTCOME_SECONDS))
                self._producer.produce(f"{self._prefix}.outcomes", outcome, str(customer), timestamp=written)
            while len(self._producer) > 50_000:
                self._producer.poll(0.1)
        if self._producer.flush(120):
            raise SystemExit("the brokers have not acknowledged all records in two minutes")

    def _taken(self) -> int:
        offsets = self._shop.ask("GET", "/pipeline", node=self._shop.leader())["offsets"]
        return sum(one["next_offset"] for one in offsets if one["topic"].startswith(self._prefix))


@contextmanager
def backlog(shop: ShopCluster) -> Iterator[Backlog]:
    """The cluster has Kafka only meanwhile, and is stopped afterwards."""
    # The ledger of a kept cluster has the offsets of earlier brokers.
    prefix = f"backlog-{time.time_ns()}"
    topics = [f"--topic={prefix}.{name}:{PARTITIONS}" for name in ("payments", "outcomes")]
    settings = {file: file.read_text() for file in shop.home.glob("node-*/node.yaml")}
    with subprocess.Popen([PROGRAM, "kafka", "mock", *topics], stdout=subprocess.PIPE, text=True) as mock:
        try:
            assert mock.stdout
            brokers = mock.stdout.readline().strip()
            outcomes = {"name": f"{prefix}.outcomes", "holds": "outcomes"}
            kafka = {"brokers": brokers.split(","), "topic": f"{prefix}.payments", "posts": "log", "topics": [outcomes]}
            shop.stop()
            for file, text in settings.items():
                file.write_text(f"{text}--- # kafka\nkafka: {json.dumps(kafka)}\n")
            shop.start()
            yield Backlog(shop, brokers, prefix)
        finally:
            shop.stop()
            mock.terminate()
            for file, text in settings.items():
                file.write_text(text)
