"""Payments through both clients while leaders die."""

from __future__ import annotations

import asyncio
import itertools
import os
import signal
import threading
import uuid
from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor
from decimal import Decimal
from functools import partial
from typing import Any
from unittest import mock

import redoubt
from clusters import Cluster, ClusterTest
from programs import IS_SHORT, runs
from redoubt._calls import _Call
from redoubt._nodes import Node
from waiting import eventually

ROUNDS, PAYMENTS = (2, 40_000) if IS_SHORT else (5, 100_000)
# Of a round's payments, for each client. The others go in batches.
SINGLES = 500 if IS_SHORT else 5_000
BATCH = 250
WORKERS = 4


def as_uuid(transaction_id: str) -> str:
    number = 0
    for digit in transaction_id.removeprefix("txn_"):
        number = number * 32 + "0123456789ABCDEFGHJKMNPQRSTVWXYZ".index(digit)
    return str(uuid.UUID(int=number))


def payments(numbers: range) -> list[redoubt.Payment]:
    """Each has another amount. Every fiftieth is an alert."""
    return [
        redoubt.Payment(
            user_id=f"user-{number % 20_011}",
            amount=Decimal(number + 1) / 100,
            currency="EUR",
            merchant="kiosk" if number % 50 == 0 else f"shop {number % 47}",
            location="Berlin, DE",
        )
        for number in numbers
    ]


def post(client: Any, numbers: range) -> Any:
    """Takes turns with and without the decision, and with and without a key."""
    turn = numbers.start // len(numbers) // WORKERS
    name, key = ("decide", "submit")[turn % 2], f"order-{numbers.start}" if turn % 4 < 2 else None
    if len(numbers) == 1:
        return getattr(client.payments, name)(payments(numbers)[0], idempotency_key=key)
    return getattr(client.payments, f"{name}_many")(payments(numbers), idempotency_key=key)


class Failover(ClusterTest):
    def setUp(self) -> None:
        super().setUp()
        self.nodes: Cluster = self.cluster()
        self.nodes.script("up", "--no-sample")
        self.nodes.redoubt("lists", "put", "watched_merchants", "--kind", "merchant", "kiosk")
        self.enterContext(mock.patch.dict(os.environ, self.nodes.environment))
        self.acknowledged: dict[int, str] = {}
        self.repeated: list[int] = []
        self.threads = ThreadPoolExecutor(32)
        self.addCleanup(self.threads.shutdown)
        attempt, numbers = _Call._attempt, itertools.count()

        # A kill seldom falls between a commit and its answer, which is when a payment could be doubled. So some
        # answers are dropped too.
        async def drop_some(call: _Call[Any], node: Node, message: bytes) -> Any:
            answer = await attempt(call, node, message)
            if call.request.method == "POST" and next(numbers) % 50 == 0:
                raise ConnectionError("the answer is dropped")
            return answer

        self.enterContext(mock.patch.object(_Call, "_attempt", drop_some))

    def note(self, numbers: range, answer: Any) -> None:
        for number, one in zip(numbers, answer if isinstance(answer, list) else [answer], strict=True):
            self.acknowledged[number] = one if isinstance(one, str) else one.transaction_id
            self.repeated += [number] if getattr(one, "duplicate", False) else []

    def at(self, node: int, make: Callable[..., Any]) -> Any:
        """A client that begins at this node."""
        with mock.patch("random.choice", lambda nodes: nodes[node - 1]):
            return make(timeout=120)

    def round(self, first: int) -> None:
        """Each kind of client posts singly and in batches. The leader dies while all four are at work."""
        leader = self.nodes.leader()
        pid, half = self.nodes.pid(leader), PAYMENTS // ROUNDS // 2
        under_way = threading.Barrier(5, timeout=300)

        def blocking(client: redoubt.Client, parts: list[range]) -> None:
            def send(numbers: range) -> None:
                self.note(numbers, post(client, numbers))

            with client, ThreadPoolExecutor(WORKERS) as workers:
                list(workers.map(send, parts[: len(parts) // 4]))
                under_way.wait()
                list(workers.map(send, parts[len(parts) // 4 :]))

        async def concurrent(client: redoubt.AsyncClient, parts: list[range]) -> None:
            async def send(some: list[range]) -> None:
                for numbers in some:
                    self.note(numbers, await post(client, numbers))

            async with client:
                early, late = parts[: len(parts) // 4], parts[len(parts) // 4 :]
                await asyncio.gather(*(send(early[worker::WORKERS]) for worker in range(WORKERS)))
                under_way.wait()
                await asyncio.gather(*(send(late[worker::WORKERS]) for worker in range(WORKERS)))

        work: list[Future[None]] = []
        for start, make in ((first, redoubt.Client), (first + half, redoubt.AsyncClient)):
            singles = [range(number, number + 1) for number in range(start, start + SINGLES)]
            batches = [range(number, number + BATCH) for number in range(start + SINGLES, start + half, BATCH)]
            for parts in (singles, batches):
                client: Any = make(timeout=120)
                run = partial(blocking, client, parts)
                if make is redoubt.AsyncClient:
                    run = partial(asyncio.run, concurrent(client, parts))
                work.append(self.threads.submit(run))
        try:
            under_way.wait()
            count = len(self.acknowledged)
            eventually("a batch more", lambda: len(self.acknowledged) >= count + BATCH or any(w.done() for w in work))
            os.kill(pid, signal.SIGKILL)
        finally:
            for one in work:
                one.result()
        eventually("the end of the leader", lambda: not runs(pid))
        self.nodes.script("start", leader)

    def listen(self, node: int) -> tuple[list[str], list[str]]:
        """The positions that a blocking and an asynchronous stream get from now on."""
        heard: tuple[list[str], list[str]] = ([], [])
        stream = self.enterContext(self.at(node, redoubt.Client).alerts.stream())
        self.threads.submit(heard[0].extend, (alert.position for alert in stream))
        other = self.at(node, redoubt.AsyncClient).alerts.stream(after=stream.position)

        async def follow() -> None:
            async with other:
                async for alert in other:
                    heard[1].append(alert.position)

        loop = asyncio.new_event_loop()
        following = self.threads.submit(loop.run_until_complete, follow())
        self.addCleanup(loop.close)
        self.addCleanup(following.result)
        self.addCleanup(lambda: loop.call_soon_threadsafe(other.close))
        return heard

    def test_no_payment_is_lost_or_doubled_and_no_alert_either(self) -> None:
        with self.assertLogs("redoubt", "INFO") as logs:
            heard = self.listen(self.nodes.leader())
            for first in range(0, PAYMENTS, PAYMENTS // ROUNDS):
                self.round(first)
        failed = sum("POST" in line and "is dropped" not in line for line in logs.output)
        broken = sum("alert stream" in line for line in logs.output)
        self.assertTrue(failed and broken and self.repeated, "the kills have not reached the clients")
        wanted = sorted(map(as_uuid, self.acknowledged.values()))
        self.assertEqual(len(set(wanted)), PAYMENTS)
        # Every node has applied everything once it has a digest.
        self.nodes.digest()
        for database in self.nodes.environment["REDOUBT_DATABASES"].split():
            stored = self.nodes.run("psql", database, "-XAtqc", "SELECT id FROM transactions").split()
            self.assertEqual(len(stored), PAYMENTS)
            self.assertTrue(sorted(stored) == wanted)
        with redoubt.Client() as client:
            for number in [*range(0, PAYMENTS, 499), *self.repeated[:200]]:
                self.assertEqual(client.payments.get(self.acknowledged[number]).amount * 100, number + 1)
            alerts = [alert.position for alert in client.alerts.list(page_size=1000)]
        alerts.sort(key=lambda position: tuple(map(int, position.split("."))))
        self.assertGreaterEqual(len(alerts), PAYMENTS // 50)
        eventually("all alerts in both streams", lambda: min(map(len, heard)) >= len(alerts))
        self.assertTrue(heard == (alerts, alerts))
        print(
            f"\n{PAYMENTS} payments, once in each PostgreSQL; {ROUNDS} leaders killed, {failed} attempts failed, "
            f"{len(self.repeated)} repetitions; {len(alerts)} alerts in streams that broke {broken} times"
        )
