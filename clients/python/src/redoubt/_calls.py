"""One call: attempts at one node after the other, until one answers or the time is over."""

from __future__ import annotations

import json
import logging
import random
import re
import ssl
import time
from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import dataclass, field, replace
from email.utils import parsedate_to_datetime
from typing import Any, Generic, NamedTuple, TypeVar
from urllib.parse import quote, urlencode

from . import errors
from ._codec import decode, text
from ._io import Connection
from ._nodes import Node, Nodes, Pool
from ._parsers import AnswerParser
from ._version import __version__
from .models import FieldError

Value = TypeVar("Value")
Token = str | Callable[[], str]

MAX_ANSWER_BYTES = 128 << 20
_PROBLEMS: dict[int, type[errors.APIError]] = {
    **dict.fromkeys((400, 405, 413, 414, 415, 422, 431), errors.InvalidRequestError),
    401: errors.AuthenticationError,
    403: errors.PermissionDeniedError,
    404: errors.NotFoundError,
    409: errors.ConflictError,
    412: errors.ConflictError,
    421: errors.WrongShardError,
}
log = logging.getLogger("redoubt")


class Request(NamedTuple):
    method: str
    path: str
    query: Mapping[str, object] = {}
    headers: Mapping[str, str | None] = {}
    body: bytes | None = None
    content_type: str = "application/json"
    is_repeatable: bool = True
    """Whether it takes effect once if it arrives twice."""
    is_ingest: bool = False

    @property
    def is_dry_run(self) -> bool:
        return self.query.get("dry_run") is True

    def encode(self, node: Node, token: str) -> bytes:
        query = urlencode(
            {name: text(value) for name, value in self.query.items() if value is not None}, quote_via=quote
        )
        lines = [f"{self.method} {self.path}{'?' * bool(query)}{query} HTTP/1.1", f"Host: {node}"]
        lines += [f"User-Agent: redoubt-python/{__version__}", f"Authorization: Bearer {token}"]
        for name, value in self.headers.items():
            if value is not None:
                if not re.fullmatch("[!-~]+", value):
                    raise ValueError(f"{name} must be visible ASCII without spaces, not {value!r}")
                lines.append(f"{name}: {value}")
        if self.body is not None:
            lines.append(f"Content-Type: {self.content_type}")
        if self.method != "GET":
            lines.append(f"Content-Length: {len(self.body or b'')}")
        return "\r\n".join([*lines, "", ""]).encode() + (self.body or b"")


class OpenAnswer(NamedTuple):
    """An answer whose body goes on."""

    node: Node
    connection: Connection
    parser: AnswerParser
    first_bytes: bytes


def segment(value: str | int) -> str:
    if value in ("", None):
        raise ValueError("the id is empty")
    return quote(text(value), safe="")


def pause(failures: int) -> float:
    """Seconds: doubles from 50 ms to two seconds, less up to half at random."""
    return min(0.025 * 2.0 ** min(failures, 10), 2) * random.uniform(0.5, 1)


def _problem(status: int, body: bytes) -> errors.APIError:
    error = _PROBLEMS.get(status, errors.APIError)()
    error.status, error.detail = status, body[:200].decode(errors="replace").strip() or "no problem document"
    with suppress(ValueError, LookupError, TypeError, AttributeError):
        document = json.loads(body)
        if document["type"] == "urn:redoubt:problem:confirmation-needed":
            error = errors.ConfirmationNeededError()
            error.status, error.trial = status, document.get("trial")
        error.code, error.detail = document["type"].removeprefix("urn:redoubt:problem:"), document["detail"]
        error.request_id = document.get("request_id")
        error.errors = decode(tuple[FieldError, ...], document.get("errors", []))
        if isinstance(error, errors.WrongShardError):
            error.shard = decode(int, document["shard"])
            error.own_shard = decode(int, document["own_shard"])
            error.payment_shards = decode(tuple[int, ...], document.get("payment_shards", []))
    return error


def _retry_after(header: str) -> float | None:
    if re.fullmatch("[0-9]{1,9}", header):
        return float(header)
    with suppress(ValueError, OverflowError):
        return max(0, parsedate_to_datetime(header).timestamp() - time.time())
    return None


@dataclass(frozen=True)
class Cluster:
    """What the calls of a client share."""

    nodes: Nodes
    token: Token | None = field(repr=False)
    ingest_token: Token | None = field(repr=False)
    timeout: float
    attempt_timeout: float
    shards: Mapping[int, Cluster] = field(default_factory=dict)
    """The other clusters on the same topic."""

    def __post_init__(self) -> None:
        if not (self.timeout > 0 and self.attempt_timeout > 0):
            raise ValueError("timeout and attempt_timeout must be above 0")

    def token_for(self, request: Request) -> str:
        source = self.ingest_token if request.is_ingest else self.token
        if source is None:
            raise errors.ConfigurationError(
                "REDOUBT_INGEST_TOKEN only posts payments, outcomes and labels: set REDOUBT_TOKEN, or pass token"
            )
        token = (source if isinstance(source, str) else source()).strip()
        if not re.fullmatch("[!-~]+", token):
            raise errors.ConfigurationError("the token is empty, or has characters that no token has")
        return token

    def shard(self, number: int) -> Cluster:
        """With its own addresses and tokens, and this client's time limits."""
        return replace(self.shards[number], timeout=self.timeout, attempt_timeout=self.attempt_timeout)

    async def call(self, request: Request, read: Callable[[Any], Value]) -> Value:
        """Like `call_here`, but goes on to the cluster that has the customer or the payment."""
        try:
            return await self.call_here(request, read)
        except errors.WrongShardError as error:
            if error.shard is None or error.shard not in self.shards or len(set(error.payment_shards)) > 1:
                raise
            return await self.shard(error.shard).call_here(request, read)
        except errors.NotFoundError:
            # An id or a reference does not show whose the payment is.
            for number in sorted(self.shards) if request.path.startswith("/transactions/") else ():
                with suppress(errors.NotFoundError):
                    return await self.shard(number).call_here(request, read)
            raise

    async def call_here(self, request: Request, read: Callable[[Any], Value]) -> Value:
        """`read` gets the answer's JSON, other bytes, or None. If it finds another shape, the attempt has failed."""
        deadline, pool = time.monotonic() + self.timeout, self.nodes.pool()
        try:
            await pool.io.acquire(deadline)
        except TimeoutError:
            raise errors.UnavailableError(f"all of max_connections were in use for {self.timeout:g} s") from None
        try:
            return await _Call(self, pool, request, deadline, read, is_stream=False).run()
        finally:
            pool.io.release()

    async def open(self, request: Request) -> OpenAnswer:
        deadline = time.monotonic() + self.timeout
        call: _Call[OpenAnswer] = _Call(self, self.nodes.pool(), request, deadline, lambda answer: answer, True)
        return await call.run()


@dataclass
class _Call(Generic[Value]):
    cluster: Cluster
    pool: Pool
    request: Request
    deadline: float
    read: Callable[[Any], Value]
    is_stream: bool
    was_sent: bool = False
    """Whether the node of the last attempt may have the request."""
    retry_after: float | None = None

    async def run(self) -> Value:
        nodes = self.cluster.nodes
        due = dict.fromkeys(nodes.in_order(self.request.is_ingest), 0.0)
        counts = dict.fromkeys(due, 0)
        failures: dict[Node, Exception] = {}
        last: Exception | None = None
        may_have_effect = False
        while True:
            # Of nodes that are equally due, this is the first.
            node = min(due, key=due.__getitem__)
            if max(due[node], now := time.monotonic()) >= self.deadline:
                break
            if due[node] > now:
                await self.pool.io.sleep(due[node] - now)
            message = self.request.encode(node, self.cluster.token_for(self.request))
            self.was_sent, self.retry_after = False, None
            try:
                return await self._attempt(node, message)
            except errors.APIError as error:
                last = error
                if error.status < 500 and error.status not in (408, 429):
                    # A token that has expired meanwhile says nothing about an earlier attempt.
                    if not (may_have_effect and error.status in (401, 403)):
                        raise
                    failures[node] = error
                    break
                self.was_sent = error.status >= 500 and error.code != "unavailable"
            except (OSError, ValueError) as error:
                last = error
                self.pool.close(node)
            log.info("%s %s failed at %s: %s", self.request.method, self.request.path, node, last)
            failures[node] = last
            counts[node] += 1
            due[node] = time.monotonic() + max(self.retry_after or 0, pause(counts[node]))
            if _is_rate_limit(last):
                due = {other: max(moment, due[node]) for other, moment in due.items()}
            else:
                nodes.leave(node)
            may_have_effect |= self.was_sent and self.request.method != "GET" and not self.request.is_dry_run
            if may_have_effect and not self.request.is_repeatable:
                break
            if not may_have_effect and all(isinstance(failures.get(one), ssl.SSLCertVerificationError) for one in due):
                raise errors.ConfigurationError(f"no node has a trusted certificate; check cacert: {last}") from last
        raise self._failure(failures, last, may_have_effect) from last

    def _failure(self, failures: dict[Node, Exception], last: Exception | None, may_have_effect: bool) -> Exception:
        what = f"{self.request.method} {self.request.path}"
        causes = "".join(f"\n  {node}: {str(error) or type(error).__name__}" for node, error in failures.items())
        if may_have_effect:
            unknown = errors.OutcomeUnknownError(f"{what} may have taken effect{causes}")
            unknown.idempotency_key = self.request.headers.get("Idempotency-Key")
            return unknown
        kind = errors.RateLimitError if _is_rate_limit(last) else errors.UnavailableError
        unavailable = kind(f"no node could serve {what} within {self.cluster.timeout:g} s{causes}")
        unavailable.retry_after = self.retry_after
        return unavailable

    async def _attempt(self, node: Node, message: bytes) -> Value:
        deadline = min(self.deadline, time.monotonic() + self.cluster.attempt_timeout)
        connection = await self.pool.take(node, deadline)
        parser, body = AnswerParser(), bytearray()
        try:
            self.was_sent = True
            await connection.send(message, deadline)
            while not parser.is_done:
                body += parser.feed(await connection.receive(deadline))
                if self.is_stream and parser.status == 200:
                    return self.read(OpenAnswer(node, connection, parser, bytes(body)))
                if len(body) > MAX_ANSWER_BYTES:
                    raise ValueError(f"the answer has more than {MAX_ANSWER_BYTES} bytes")
        except BaseException:
            # Also after a cancellation: the next request must not read this one's answer.
            connection.close()
            raise
        if parser.is_reusable:
            self.pool.give_back(node, connection)
        else:
            connection.close()
        if parser.status >= 300 or self.is_stream:
            self.retry_after = _retry_after(parser.headers.get("retry-after", ""))
            raise _problem(parser.status, bytes(body))
        self.cluster.nodes.served(node, parser.headers)
        try:
            if parser.status == 204:
                return self.read(None)
            is_json = parser.headers.get("content-type", "").partition(";")[0] == "application/json"
            return self.read(json.loads(body) if is_json else bytes(body))
        except (LookupError, TypeError) as error:
            raise ValueError(f"the answer has an unexpected form: {error!r}") from error


def _is_rate_limit(error: Exception | None) -> bool:
    return isinstance(error, errors.APIError) and error.code == "rate-limited"
