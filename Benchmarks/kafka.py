#!/usr/bin/env python3
"""A business's payments through Kafka beside the same in batches: processor time, rate, and how POSTs fill requests.

Makes and removes two clusters with the standard rules. One reads topics and writes the decisions' topic. The other has
no Kafka, and gets the same payments in batches, in turns. A turn ends when all three PostgreSQLs have the payments, and
the topic has their decisions. Prints each round, then medians with the lowest and the highest value.

backlog and mapped are written while the nodes pause, so their rates leave the producer out. live is written at --rate
while they read. avro has mapped as its reference, with rows of the same customers.
outage freezes the mock brokers, and times the nodes' return beside that of a plain producer.
Needs PyYAML, confluent-kafka and fastavro.
"""

from __future__ import annotations

import argparse
import io
import json
import os
import random
import re
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from pathlib import Path

import fastavro  # type: ignore[import-not-found]
from confluent_kafka import Consumer, Producer, TopicPartition  # type: ignore[import-not-found]

from load import NODES, Connection
from shop import BATCH, payment
from shop_cluster import ShopCluster
from turns import PROGRAM, comparison, order, positive, spread

PARTS = ("backlog", "live", "mapped", "avro", "posts", "outage")
OUTAGE_SECONDS = 10
# After the brokers acknowledge records again.
POST_LIMIT_SECONDS = 1.5
READING_LIMIT_SECONDS = 15
PARTITIONS = 12
CONNECTIONS = 64
# Brokers that outlive a run have topics of their own for each.
PREFIX = f"redoubt-benchmark-{int(time.time())}"
TOPICS = {name: f"{PREFIX}.{name}" for name in ("payments", "orders", "avro", "decisions", "alerts", "dead-letters")}
# What the mapped topic calls the API's fields.
OWN_NAMES = {"user_id": "customer", "reference": "order", "amount": "cents", "merchant": "shop", "device_id": "device"}
Figures = dict[str, float]


def as_change_event(line: str) -> str:
    """The same payment as a flat row in Debezium's envelope."""
    row = json.loads(line)
    row["amount"] = round(float(row["amount"]) * 100)
    row |= row.pop("fields")
    after = {OWN_NAMES.get(name, name): value for name, value in row.items()}
    return json.dumps({"before": None, "after": after, "source": {"table": "orders"}, "op": "c"}, separators=(",", ":"))


def avro_type(name: str, value: object) -> object:
    """As Debezium has it, where each column may be null."""
    if not isinstance(value, dict):
        return {str: "string", int: "long", bool: "boolean"}.get(type(value), "string")
    fields = [{"name": key, "type": ["null", avro_type(key, member)]} for key, member in value.items()]
    return {"type": "record", "name": name, "fields": fields}


SCHEMA = avro_type("envelope", json.loads(as_change_event(payment(0))))
PARSED_SCHEMA = fastavro.parse_schema(SCHEMA)


def as_avro(line: str) -> bytes:
    """Behind a registry's header with the id 1."""
    value = io.BytesIO()
    value.write(bytes([0, 0, 0, 0, 1]))
    fastavro.schemaless_writer(value, PARSED_SCHEMA, json.loads(as_change_event(line)))
    return value.getvalue()


def use_kafka(shop: ShopCluster, brokers: str) -> None:
    columns = OWN_NAMES | {f"fields.{name}": name for name in json.loads(payment(0))["fields"]}
    mapping = {"columns": columns, "minor_units": True}
    orders = {"name": TOPICS["orders"], "root": "after", "filter": {"op": "c"}, "mapping": mapping}
    schema = shop.home.parent / "order.avsc"
    schema.parent.mkdir(parents=True, exist_ok=True)
    schema.write_text(json.dumps(SCHEMA))
    kafka = {"decisions_topic": TOPICS["decisions"], "topics": [orders, orders | {"name": TOPICS["avro"]}]}
    shop.settings += f"kafka: {json.dumps(kafka | {'schemas': {'files': {1: str(schema)}}})}\n"
    shop.options += ["--kafka", brokers]
    shop.environment |= {
        "REDOUBT_KAFKA_TOPIC": TOPICS["payments"],
        "REDOUBT_KAFKA_ALERTS_TOPIC": TOPICS["alerts"],
        "REDOUBT_KAFKA_DEAD_LETTER_TOPIC": TOPICS["dead-letters"],
        "REDOUBT_KAFKA_GROUP": PREFIX,
        "REDOUBT_KAFKA_POSTS": "topic",
    }
    for topic in TOPICS.values():
        shop.redoubt("kafka", "topic", topic, "--create", "--partitions", PARTITIONS, "--brokers", brokers)


def postpone_analyses(shop: ShopCluster) -> None:
    """PostgreSQL analyses a fast-growing table once a minute. That would double its time in whichever turn it hits."""
    for node in NODES:
        with (shop.home / f"node-{node}/postgres/postgresql.auto.conf").open("a") as settings:
            settings.write("autovacuum_analyze_threshold = 1000000000\n")
        os.kill(shop.database_processes(node)[0], signal.SIGHUP)


def cost(shop: ShopCluster, payments: int, work: Callable[[], object]) -> Figures:
    # No turn pays for what the one before has left to write.
    os.sync()
    databases = shop.database_seconds()
    nodes = shop.node_seconds()
    began = time.monotonic()
    work()
    shop.wait_until_applied()
    seconds = time.monotonic() - began
    shop.settle()
    nodes = (shop.node_seconds() - nodes) / payments * 1e6
    databases = (shop.database_seconds() - databases) / payments * 1e6
    return {"a second": payments / seconds, "µs nodes": nodes, "µs databases": databases, "µs both": nodes + databases}


def in_batches(shop: ShopCluster, lines: list[str]) -> Figures:
    bodies = ["\n".join(lines[first : first + BATCH]) for first in range(0, len(lines), BATCH)]
    leader = shop.leader()

    def post(body: str) -> None:
        shop.ask("POST", "/transactions/batch", body, "application/x-ndjson", leader)

    with ThreadPoolExecutor(3) as pool:
        return cost(shop, len(lines), lambda: list(pool.map(post, bodies)))


class Stream:
    """The other ends of a cluster's topics."""

    def __init__(self, shop: ShopCluster, brokers: str, rate: int) -> None:
        self.shop = shop
        self._rate = rate
        client = {"bootstrap.servers": brokers}
        self._producer = Producer(client | {"enable.idempotence": True, "compression.type": "lz4", "linger.ms": 20})
        self._consumer = Consumer(client | {"group.id": f"{PREFIX}.ends"})
        self._await_decisions(shop.customers)

    def close(self) -> None:
        self._consumer.close()
        del self._producer

    def measure(self, part: str, lines: list[str]) -> Figures:
        topic = TOPICS[{"mapped": "orders", "avro": "avro"}.get(part, "payments")]
        forms: dict[str, Callable[[str], str | bytes]] = {"mapped": as_change_event, "avro": as_avro}
        records = [(json.loads(line)["user_id"], forms.get(part, str)(line)) for line in lines]
        goal = self._decisions() + len(lines)
        leader = self.shop.leader()
        if part != "live":
            self.shop.ask("POST", "/pipeline/pause", node=leader)
            self._produce(topic, records, rate=float("inf"))

        def work() -> None:
            if part == "live":
                self._produce(topic, records, self._rate)
            else:
                self.shop.ask("POST", "/pipeline/resume", node=leader)
            self._await_decisions(goal)

        figures = cost(self.shop, len(lines), work)
        if self.shop.leader() != leader or self._decisions() != goal:
            raise SystemExit("the leader has changed, or decisions came twice: this turn measures nothing")
        return figures

    def send(self, line: str) -> None:
        """Returns when the brokers have the payment."""
        self._produce(TOPICS["payments"], [(json.loads(line)["user_id"], line)], rate=float("inf"))

    def _produce(self, topic: str, records: list[tuple[str, str | bytes]], rate: float) -> None:
        began = time.monotonic()
        for first in range(0, len(records), 100):
            time.sleep(max(0, began + first / rate - time.monotonic()))
            for key, value in records[first : first + 100]:
                self._producer.produce(topic, value, key)
            self._producer.poll(0)
            while len(self._producer) > 50_000:
                self._producer.poll(0.1)
        if self._producer.flush(120):
            raise SystemExit("the brokers have not acknowledged all records in two minutes")

    def _decisions(self) -> int:
        # The time -1 stands for a partition's end. Mock brokers garble an answer about several partitions.
        ends = [TopicPartition(TOPICS["decisions"], number, -1) for number in range(PARTITIONS)]
        return sum(self._consumer.offsets_for_times([end], 30)[0].offset for end in ends)

    def _await_decisions(self, goal: int) -> None:
        """Asks only the brokers, which costs the nodes nothing."""
        deadline = time.monotonic() + 300
        while (missing := goal - self._decisions()) > 0:
            if time.monotonic() > deadline:
                status = self.shop.ask("GET", "/pipeline", node=self.shop.leader())
                raise SystemExit(f"{missing} decisions are missing after five minutes: {status['reader']}")
            time.sleep(0.05)


def compare(part: str, stream: Stream, reference: ShopCluster, options: argparse.Namespace) -> None:
    other = "mapped" if part == "avro" else "batches"
    found: dict[str, list[Figures]] = {part: [], other: []}
    for turn in range(options.rounds):
        customers = [random.randrange(options.customers) for _ in range(options.payments)]
        for name in order(found, turn):
            # New references, because avro and mapped share their cluster.
            lines = [payment(customer) for customer in customers]
            found[name].append(in_batches(reference, lines) if name == "batches" else stream.measure(name, lines))
            text = ", ".join(f"{value:.0f} {figure}" for figure, value in found[name][-1].items())
            print(f"  round {turn + 1}, {name}: {text}", flush=True)
    for figure in found[part][0]:
        values, references = ([figures[figure] for figures in rounds] for rounds in found.values())
        print(f"{part}, {figure}: {comparison(values, other, references)}", flush=True)


def producer_count(name: str) -> float:
    """The sum over all nodes."""
    text = "".join(Connection(node).ask_once("GET", "/metrics")[1].decode() for node in NODES)
    return sum(map(float, re.findall(rf"(?m)^redoubt_stream_producer_{name}_total (\S+)", text)))


def single_posts(customers: int, seconds: float) -> Figures:
    """To all nodes. The payments are bare, because one with a reference goes past Kafka."""
    before = {name: producer_count(name) for name in ("records", "requests", "unread")}
    connections = [Connection(number, "REDOUBT_INGEST_TOKEN") for number in range(CONNECTIONS)]
    began = time.monotonic()

    def post(connection: Connection) -> None:
        while time.monotonic() < began + seconds:
            connection.ask("POST", "/transactions", payment(random.randrange(customers), is_bare=True))

    with ThreadPoolExecutor(CONNECTIONS) as pool:
        list(pool.map(post, connections))
    elapsed = time.monotonic() - began
    records, requests, unread = (producer_count(name) - count for name, count in before.items())
    if not requests:
        raise SystemExit("no POST went through the topic")
    return {"in a produce request": records / requests, "a second": records / elapsed, "not read in time": unread}


def outage(stream: Stream, mock: subprocess.Popen[str], customers: int) -> Figures:
    """All times count from the end of the outage."""
    connection = Connection(0, "REDOUBT_INGEST_TOKEN")
    reader = Connection()
    line = payment(random.randrange(customers))

    def is_posted() -> bool:
        body = payment(random.randrange(customers), is_bare=True)
        return connection.ask_once("POST", "/transactions", body)[0] < 300

    def is_read() -> bool:
        return reader.ask_once("GET", f"/transactions/{json.loads(line)['reference']}")[0] == 200

    def seconds_until(holds: Callable[[], bool]) -> float:
        while not holds():
            if time.monotonic() > ended + 300:
                raise SystemExit("the nodes have not returned to the brokers in five minutes")
            time.sleep(0.05)
        return time.monotonic() - ended

    mock.send_signal(signal.SIGSTOP)
    try:
        end = time.monotonic() + OUTAGE_SECONDS
        while time.monotonic() < end:
            is_posted()
            time.sleep(0.1)
    finally:
        mock.send_signal(signal.SIGCONT)
    ended = time.monotonic()
    with ThreadPoolExecutor(1) as pool:
        posted = pool.submit(seconds_until, is_posted)
        stream.send(line)
        acknowledged = time.monotonic() - ended
        read = seconds_until(is_read)
    return {
        "a plain producer's record is acknowledged": acknowledged,
        f"a POST is taken (limit {POST_LIMIT_SECONDS} more)": posted.result(),
        f"the record is read (limit {READING_LIMIT_SECONDS} more)": read,
    }


def start_mock_brokers(stack: ExitStack) -> tuple[subprocess.Popen[str], str]:
    command = [str(PROGRAM), "kafka", "mock", *(f"--topic={topic}:{PARTITIONS}" for topic in TOPICS.values())]
    mock = stack.enter_context(subprocess.Popen(command, stdout=subprocess.PIPE, text=True))
    stack.callback(mock.terminate)
    assert mock.stdout
    return mock, str(mock.stdout.readline().strip())


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", nargs="+", choices=PARTS, default=PARTS)
    parser.add_argument("--rounds", type=positive, default=3)
    parser.add_argument("--customers", type=positive, default=100_000)
    parser.add_argument("--payments", type=positive, default=50_000, help="in a turn")
    parser.add_argument("--rate", type=positive, default=10_000, help="payments a second that live writes")
    parser.add_argument("--brokers", help="HOST:PORT,... of real ones, where the topics stay; default: mock brokers")
    options = parser.parse_args()
    if not options.brokers and options.payments > 200_000:
        parser.error("mock brokers keep no more than about 200000 --payments")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    with ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="redoubt-kafka.")))
        folder.chmod(0o711)
        mock, brokers = (None, options.brokers) if options.brokers else start_mock_brokers(stack)
        shop = ShopCluster(folder / "kafka", PROGRAM, 0, False, options.customers)
        reference = ShopCluster(folder / "batches", PROGRAM, 10, False, options.customers)
        use_kafka(shop, brokers)
        compared = [part for part in options.only if part not in ("posts", "outage")]
        for cluster in [shop, reference] if set(compared) - {"avro"} else [shop]:
            cluster.has_cookbook = False
            stack.callback(cluster.stop, wipes=True)
            cluster.start()
            postpone_analyses(cluster)
        stream = Stream(shop, brokers, options.rate)
        stack.callback(stream.close)
        for part in compared:
            compare(part, stream, reference, options)
        os.environ.update(shop.environment)
        if "posts" in options.only:
            rounds = [single_posts(options.customers, seconds=5) for _ in range(options.rounds)]
            for figure in rounds[0]:
                print(f"posts, payments {figure}: {spread([figures[figure] for figures in rounds])}")
        if "outage" in options.only and not mock:
            print("outage is left out: it needs mock brokers")
        elif "outage" in options.only and mock:
            rounds = [outage(stream, mock, options.customers) for _ in range(options.rounds)]
            for figure in rounds[0]:
                print(f"outage, seconds until {figure}: {spread([figures[figure] for figures in rounds])}")


if __name__ == "__main__":
    main()
