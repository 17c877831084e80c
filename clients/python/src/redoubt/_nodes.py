"""The nodes' addresses, and the connections that are kept open to them."""

from __future__ import annotations

import random
import ssl
import time
from collections import deque
from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import NamedTuple
from urllib.parse import urlsplit

from ._io import Asyncio, Blocking, Connection
from .errors import ConfigurationError

CONNECT_SECONDS = 3
# Firewalls forget idle connections without a word.
IDLE_SECONDS = 60
# The others may reach a leader that this client can't.
AVOID_SECONDS = 300


class Node(NamedTuple):
    host: str
    port: int

    @classmethod
    def at(cls, url: str) -> Node:
        with suppress(ValueError):
            parts = urlsplit(url)
            rest = parts.path.strip("/") or parts.query or parts.fragment or parts.username
            if parts.scheme == "https" and parts.hostname and not rest:
                return cls(parts.hostname.encode("idna").decode(), parts.port or 443)
        raise ConfigurationError(f"{url!r} is not the address of a node, such as https://node-1:8441")

    def __str__(self) -> str:
        return f"[{self.host}]:{self.port}" if ":" in self.host else f"{self.host}:{self.port}"


class Pool:
    """The connections of one process or event loop."""

    def __init__(self, io: Blocking | Asyncio, nodes: Sequence[Node], trust: ssl.SSLContext, size: int) -> None:
        self.io = io
        self._trust = trust
        self._size = size
        # Threads may use a deque without a lock.
        self._idle: dict[Node, deque[tuple[Connection, float]]] = {node: deque() for node in nodes}

    async def take(self, node: Node, deadline: float) -> Connection:
        with suppress(IndexError):
            while True:
                connection, since = self._idle[node].pop()
                if time.monotonic() - since < IDLE_SECONDS and connection.is_quiet():
                    return connection
                connection.close()
        return await self.io.connect(*node, self._trust, min(deadline, time.monotonic() + CONNECT_SECONDS))

    def give_back(self, node: Node, connection: Connection) -> None:
        if len(self._idle[node]) < self._size:
            self._idle[node].append((connection, time.monotonic()))
        else:
            connection.close()

    def close(self, only: Node | None = None) -> None:
        for node in [only] if only else self._idle:
            with suppress(IndexError):
                while True:
                    self._idle[node].pop()[0].close()


class Nodes:
    """A client stays with one node until that fails. Clients begin at random nodes, which spreads the load.

    Payments go to the leader, which saves a round trip between nodes.
    """

    def __init__(self, mode: type[Blocking | Asyncio], urls: Sequence[str], trust: ssl.SSLContext, size: int) -> None:
        self.mode = mode
        self.all = list(dict.fromkeys(map(Node.at, urls)))
        self.preferred = random.choice(self.all)
        self.prefers_leader = True
        self._leader: str | None = None
        self._numbers: dict[Node, str] = {}
        self._avoided_until: dict[Node, float] = {}
        self._trust = trust
        self._size = size
        self._pools: dict[object, Pool] = {}

    def pool(self) -> Pool:
        """A forked process, or another event loop, must not use the connections of the one before."""
        owner = self.mode.owner()
        if (pool := self._pools.get(owner)) is None:
            pool = self._pools.setdefault(owner, Pool(self.mode(self._size), self.all, self._trust, self._size))
            for other in list(self._pools):
                if other != owner and self.mode.has_ended(other) and (left := self._pools.pop(other, None)):
                    left.close()
        return pool

    def in_order(self, is_ingest: bool = False) -> list[Node]:
        first = self.all.index(self.preferred)
        nodes = self.all[first:] + self.all[:first]
        if is_ingest and self.prefers_leader and (leader := self._leader):
            now = time.monotonic()
            usable = [node for node in nodes if self._avoided_until.get(node, now) <= now]
            known = [node for node in usable if self._numbers.get(node) == leader]
            # A node that has not answered yet may be the leader.
            if best := known or [node for node in usable if node not in self._numbers]:
                nodes.remove(best[0])
                nodes.insert(0, best[0])
        return nodes

    def served(self, node: Node, headers: Mapping[str, str]) -> None:
        self._leader = headers.get("redoubt-leader")
        if number := headers.get("redoubt-node"):
            self._numbers[node] = number
            self._avoided_until.pop(node, None)

    def leave(self, node: Node) -> None:
        self._avoided_until[node] = time.monotonic() + AVOID_SECONDS
        # It may come back as another member.
        self._numbers.pop(node, None)
        if self.preferred == node:
            self.preferred = self.all[(self.all.index(node) + 1) % len(self.all)]
