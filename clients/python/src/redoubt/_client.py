"""`Client` and `AsyncClient`."""

from __future__ import annotations

import copy
import os
import re
import ssl
from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any, ClassVar, Literal, TypeVar

from ._alerts import Alerts
from ._allowances import Allowances
from ._calls import Cluster, Request, Token
from ._cases import Cases
from ._codec import encode
from ._counters import Counters
from ._io import Asyncio, Blocking
from ._nodes import Nodes
from ._payments import Labels, Outcomes, Payments
from ._placeholders import Placeholders
from ._resource import Mode, Resource, operation
from .errors import ConfigurationError

Self = TypeVar("Self", bound="_Client[Any]")


def _trust(cacert: str | os.PathLike[str] | ssl.SSLContext | None) -> ssl.SSLContext:
    if isinstance(cacert, ssl.SSLContext):
        return cacert
    path = cacert or os.environ.get("REDOUBT_CACERT") or None
    try:
        return ssl.create_default_context(cafile=path)
    except OSError as error:
        raise ConfigurationError(f"the authority {path} cannot be read: {error}") from error


class _Client(Resource[Mode]):
    _mode: ClassVar[type[Blocking | Asyncio]]

    def __init__(
        self,
        urls: str | Sequence[str] | None = None,
        *,
        token: Token | None = None,
        cacert: str | os.PathLike[str] | ssl.SSLContext | None = None,
        timeout: float = 30,
        attempt_timeout: float = 10,
        max_connections: int = 64,
        prefer_leader: bool = True,
        shards: Mapping[int, _Client[Mode]] | None = None,
    ) -> None:
        """Connects to nothing yet.

        Args:
            urls: Of all nodes. Default: `REDOUBT_URLS`.
            token: A token, or a function that gives the current one. Default: `REDOUBT_TOKEN`, and to post payments
                and outcomes `REDOUBT_INGEST_TOKEN` if that is set.
            cacert: PEM file of the nodes' authority. Default: `REDOUBT_CACERT`, else the system's authorities.
            timeout: Seconds for a request with all its attempts.
            attempt_timeout: Seconds after which a silent node is left for the next.
            max_connections: Calls at the same time. Others wait.
            prefer_leader: Post payments and outcomes to the node that the answers name as the leader.
            shards: Clients of the other clusters on the same Kafka topic, by `kafka.shard`. Calls go on to them.
        """
        urls = os.environ.get("REDOUBT_URLS", "") if urls is None else urls
        if not (urls := urls.split() if isinstance(urls, str) else urls):
            raise ConfigurationError("no address of a node: set REDOUBT_URLS, or pass urls")
        ingest_token = token
        if token is None:
            token = os.environ.get("REDOUBT_TOKEN") or None
            ingest_token = os.environ.get("REDOUBT_INGEST_TOKEN") or token
        if not ingest_token:
            raise ConfigurationError("no token: set REDOUBT_TOKEN or REDOUBT_INGEST_TOKEN, or pass token")
        if max_connections < 1:
            raise ValueError("max_connections must be at least 1")
        nodes = Nodes(self._mode, urls, _trust(cacert), max_connections)
        nodes.prefers_leader = prefer_leader
        others = {number: client._cluster for number, client in (shards or {}).items()}
        if any(other.nodes.mode is not self._mode for other in others.values()):
            raise TypeError(f"each of shards must be a {type(self).__name__}")
        if any(set(other.nodes.all) & set(nodes.all) for other in others.values()):
            raise ConfigurationError("shards must name only the other clusters, not this client's own")
        super().__init__(Cluster(nodes, token, ingest_token, timeout, attempt_timeout, others))

    @property
    def payments(self) -> Payments[Mode]:
        return Payments(self._cluster)

    @property
    def labels(self) -> Labels[Mode]:
        return Labels(self._cluster)

    @property
    def outcomes(self) -> Outcomes[Mode]:
        return Outcomes(self._cluster)

    @property
    def counters(self) -> Counters[Mode]:
        return Counters(self._cluster)

    @property
    def placeholders(self) -> Placeholders[Mode]:
        return Placeholders(self._cluster)

    @property
    def alerts(self) -> Alerts[Mode]:
        return Alerts(self._cluster)

    @property
    def allowances(self) -> Allowances[Mode]:
        return Allowances(self._cluster)

    @property
    def cases(self) -> Cases[Mode]:
        return Cases(self._cluster)

    def with_options(self: Self, *, timeout: float | None = None, attempt_timeout: float | None = None) -> Self:
        """A client with other time limits and the same connections."""
        other, cluster = copy.copy(self), self._cluster
        other._cluster = replace(
            cluster,
            timeout=cluster.timeout if timeout is None else timeout,
            attempt_timeout=cluster.attempt_timeout if attempt_timeout is None else attempt_timeout,
        )
        return other

    @operation
    async def request(
        self,
        method: Literal["GET", "POST", "PUT", "DELETE"],
        path: str,
        *,
        query: Mapping[str, object] | None = None,
        json: object = None,
        confirm: bool = False,
    ) -> Any:
        """Any other route. Returns the answer's JSON, or its bytes. A change that may have arrived is not repeated.

        `confirm` makes a change that would otherwise raise `ConfirmationNeededError`.
        """
        if method not in ("GET", "POST", "PUT", "DELETE") or (method == "GET" and json is not None):
            raise ValueError("the method must be GET without json, POST, PUT or DELETE")
        if not re.fullmatch("/[!-~]*", path) or "?" in path:
            raise ValueError(f"the path must begin with /, be percent-encoded and have no query, unlike {path!r}")
        body = None if json is None else encode(json)
        headers = {"Redoubt-Confirm": "true" if confirm else None}
        request = Request(method, path, query or {}, headers, body=body, is_repeatable=method == "GET")
        return await self._cluster.call(request, lambda answer: answer)

    @operation
    async def close(self) -> None:
        """Closes the idle connections. A later call opens a new one."""
        pool = self._cluster.nodes.pool()
        pool.close()
        for other in self._cluster.shards.values():
            other.nodes.pool().close()
        # An event loop closes sockets in its next round.
        await pool.io.sleep(0)


class Client(_Client[Blocking]):
    """A client whose calls block. Threads and forked processes may share it."""

    _mode = Blocking

    def __enter__(self) -> Client:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


class AsyncClient(_Client[Asyncio]):
    """A client for asyncio, with the same methods as `Client`. Tasks may share it."""

    _mode = Asyncio

    async def __aenter__(self) -> AsyncClient:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()
