"""The alert stream of both clients, against mock nodes."""

from __future__ import annotations

import asyncio
import json
import threading
from typing import Any
from unittest import mock

import redoubt
from mock_nodes import MockTest, alert_at, events, problem
from redoubt import _stream


def alert(position: str) -> str:
    return f"id: {position}\nevent: alert\ndata: {json.dumps(alert_at(position))}\n\n"


class Stream(MockTest):
    def stream(self, client: Any, **options: str) -> Any:
        stream = client.alerts.stream(**options)
        self.addCleanup(stream.close)
        return self.do(stream.__aenter__() if self.is_async else stream.__enter__())

    def positions(self, stream: Any, count: int) -> list[str]:
        return [one.position for one in self.take(stream, count)]

    def test_it_goes_on_after_every_kind_of_end(self) -> None:
        tokens = (f"token-{number}" for number in range(100))
        client = self.client(
            events("retry: 2000\n\nid: 8.4294967295\n\n"),
            events(alert("9.0"), ": heartbeat\n\n", alert("9.1")[:-1]),
            problem(429, "too-many-streams", 0),
            events(alert("9.0"), alert("9.1"), 'event: end\ndata: {"reason":"token_expired"}\n\n', then="hang"),
            events("event: later\ndata: 1\n\n", alert("10.0"), "event: dropped\ndata: {}\n\n", then="hang"),
            events("event: error\ndata: {}\n\n", then="hang"),
            events(alert("10.10"), then="hang"),
            token=lambda: next(tokens),
        )
        stream = self.stream(client)
        self.assertEqual(stream.position, "8.4294967295")
        self.assertEqual(self.positions(stream, 4), ["9.0", "9.1", "10.0", "10.10"])
        sent = [seen.headers.get("Last-Event-ID") for seen in self.nodes.seen]
        self.assertEqual(sent, [None, "8.4294967295", "9.0", "9.0", "9.1", "10.0", "10.0"])
        self.assertEqual(self.nodes.seen[-1].headers["Authorization"], "Bearer token-6")

    def test_the_position_is_that_of_the_last_alert_that_was_returned(self) -> None:
        stream = self.stream(self.client(events(alert("5.0") + alert("5.1"), then="hang")), after="4.0")
        self.assertEqual((self.positions(stream, 1), stream.position), (["5.0"], "5.0"))
        self.assertEqual(self.nodes.seen[0].headers["Last-Event-ID"], "4.0")
        self.assertRaisesRegex(ValueError, "not a position", self.client().alerts.stream, after="4.0\n")

    def test_a_silent_node_is_left(self) -> None:
        client = self.client(events("id: 1.0\n\n", then="hang"), events(alert("2.0")), attempt_timeout=1)
        with mock.patch.object(_stream, "HEARTBEAT_SECONDS", 0):
            self.assertEqual(self.positions(self.stream(client), 1), ["2.0"])
        self.assertNotEqual(self.nodes.seen[0].node, self.nodes.seen[1].node)

    def test_it_gives_up_and_can_go_on(self) -> None:
        for failure in (problem(503, "unavailable"), events("id: 1.0\n\nevent: error\ndata: {}\n\n")):
            stream = self.stream(self.client(failure, timeout=1), after="1.0")
            self.assertRaises(redoubt.UnavailableError, self.take, stream)
            self.assertLess(len(self.nodes.seen), 30)
            self.nodes.script = [events(alert("2.0"), then="hang")]
            self.assertEqual(self.positions(stream, 1), ["2.0"])

    def test_a_refused_token_ends_it(self) -> None:
        stream = self.stream(self.client(events("id: 1.0\n\n"), problem(401, "unauthorized")))
        self.assertRaises(redoubt.AuthenticationError, self.take, stream)

    def test_closing_ends_an_iteration_that_waits(self) -> None:
        stream = self.stream(self.client(events("id: 1.0\n\n", then="hang"), attempt_timeout=1000))
        if self.is_async:
            self.loop.call_later(0.1, stream.close)
        else:
            threading.Timer(0.1, stream.close).start()
        self.assertEqual((self.take(stream), len(self.nodes.seen)), ([], 1))


class AsyncStream(Stream):
    is_async = True

    def test_a_cancelled_wait_loses_no_alert(self) -> None:
        async def run() -> list[str]:
            found: list[str] = []
            while len(found) < len(wanted):
                waiting = asyncio.ensure_future(anext(stream))
                await asyncio.wait([waiting], timeout=patience.pop() if patience else None)
                waiting.cancel()
                await asyncio.wait([waiting])
                found += [] if waiting.cancelled() else [waiting.result().position]
            return found

        wanted, patience = [f"{number}.0" for number in range(2, 3000)], [0.0, 0.001, 0.05] * 300
        stream = self.stream(self.client(events(*map(alert, wanted), then="hang")), after="1.0")
        self.assertEqual(self.do(run()), wanted)
