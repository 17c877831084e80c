"""The live stream of alerts or labels, which goes on at another node when its own fails."""

from __future__ import annotations

import json
import re
import time
from collections import deque
from collections.abc import AsyncIterator, Iterator
from typing import Any, Generic, TypeVar

from ._calls import Cluster, OpenAnswer, Request, log, pause
from ._codec import decode
from ._io import finish
from ._parsers import Event, EventParser
from .errors import UnavailableError
from .models import Alert, LabelEvent

# A node that has nothing else to send sends a comment this often.
HEARTBEAT_SECONDS = 15.0
# A connection that has lasted so long has worked, although it brought no alert.
STEADY_SECONDS = 1.0

Item = TypeVar("Item")
Self = TypeVar("Self", bound="_Stream[Any]")


class _Unusable(ValueError):
    """The node answers, but cannot serve the stream."""


def _order(position: str | None) -> tuple[int, int]:
    if not (parts := re.fullmatch(r"([0-9]+)\.([0-9]+)", position or "")):
        raise ValueError(f"{position!r} is not a position, such as '4711.0'")
    return int(parts[1]), int(parts[2])


class _Stream(Generic[Item]):
    _name: str
    _model: type[Item]

    def __init__(self, cluster: Cluster, after: str | None) -> None:
        if after is not None:
            _order(after)
        self.position = after
        """Everything up to here has been returned. Pass it as `after` to go on in another process."""
        self._cluster = cluster
        self._answer: OpenAnswer | None = None
        self._parser = EventParser()
        self._events: deque[Event] = deque()
        self._opened_at = 0.0
        # Of the connections that have failed in a row.
        self._failures = 0
        self._give_up_at = 0.0
        self._is_closed = False

    async def _begin(self) -> None:
        """Returns once a node has named the position, so that no later alert is missed."""
        while self.position is None and not self._is_closed:
            await self._step()

    async def _next(self) -> Item | None:
        while not self._is_closed:
            if item := await self._step():
                return item
        return None

    async def _step(self) -> Item | None:
        if (answer := self._answer) is None:
            await self._connect()
            return None
        try:
            if self._events:
                return self._take(self._events.popleft())
            if answer.parser.is_done:
                raise ConnectionError("the stream has ended")
            deadline = time.monotonic() + HEARTBEAT_SECONDS + self._cluster.attempt_timeout
            self._events += self._parser.feed(answer.parser.feed(await answer.connection.receive(deadline)))
        except (OSError, ValueError) as error:
            self._disconnect()
            if not self._is_closed:
                self._note(answer, error)
        return None

    def _take(self, event: Event) -> Item | None:
        if event.name == "error":
            raise _Unusable(f"the node cannot read its alerts: {event.data}")
        if event.name in ("end", "dropped"):
            raise ConnectionError(f"the node has ended the stream: {event.data}")
        if event.id is None or _order(event.id) <= (_order(self.position) if self.position else (-1, 0)):
            return None
        item = decode(self._model, json.loads(event.data)) if event.name == self._name else None
        self.position = event.id
        if item:
            self._failures = 0
        return item

    def _note(self, answer: OpenAnswer, error: Exception) -> None:
        log.info("the alert stream from %s broke after %s: %s", answer.node, self.position, error)
        self._cluster.nodes.leave(answer.node)
        now = time.monotonic()
        has_worked = now - self._opened_at > STEADY_SECONDS and not isinstance(error, _Unusable)
        if has_worked or not self._failures:
            self._failures, self._give_up_at = 0, now + self._cluster.timeout
        self._failures += 1
        if now >= self._give_up_at:
            self._failures = 0
            seconds = self._cluster.timeout
            raise UnavailableError(f"the alert stream has broken again and again for {seconds:g} s: {error}") from error

    async def _connect(self) -> None:
        if self._failures:
            await self._cluster.nodes.pool().io.sleep(pause(self._failures))
        query = {"events": self._name}
        request = Request("GET", "/alerts/stream", query, headers={"Last-Event-ID": self.position})
        self._answer = answer = await self._cluster.open(request)
        self._parser, self._opened_at = EventParser(), time.monotonic()
        self._events = deque(self._parser.feed(answer.first_bytes))
        if self._is_closed:
            self._disconnect()

    def _disconnect(self) -> None:
        answer, self._answer = self._answer, None
        if answer:
            answer.connection.interrupt()
            answer.connection.close()

    def close(self) -> None:
        """Ends the iteration, also one that waits in another thread or task."""
        self._is_closed = True
        self._disconnect()


class _BlockingStream(_Stream[Item], Iterator[Item]):
    def __enter__(self: Self) -> Self:
        finish(self._begin())
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def __next__(self) -> Item:
        if (item := finish(self._next())) is None:
            raise StopIteration
        return item


class _AsyncStream(_Stream[Item], AsyncIterator[Item]):
    async def __aenter__(self: Self) -> Self:
        try:
            await self._begin()
        except BaseException:
            self.close()
            raise
        return self

    async def __aexit__(self, *_: object) -> None:
        self.close()

    async def __anext__(self) -> Item:
        if (item := await self._next()) is None:
            raise StopAsyncIteration
        return item


class AlertStream(_BlockingStream[Alert]):
    """Use it with `with`. After an `UnavailableError` it can go on where it was."""

    _name, _model = "alert", Alert


class AsyncAlertStream(_AsyncStream[Alert]):
    """Use it with `async with`. After an `UnavailableError` or a cancelled wait it can go on where it was."""

    _name, _model = "alert", Alert


class LabelStream(_BlockingStream[LabelEvent]):
    """As `AlertStream`."""

    _name, _model = "label", LabelEvent


class AsyncLabelStream(_AsyncStream[LabelEvent]):
    """As `AsyncAlertStream`."""

    _name, _model = "label", LabelEvent
