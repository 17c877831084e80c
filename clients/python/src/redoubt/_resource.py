"""Makes a method that is written once a blocking one for `Client` and a coroutine for `AsyncClient`, with its types."""

from __future__ import annotations

import uuid
from collections import deque
from collections.abc import AsyncIterator, Awaitable, Callable, Coroutine, Iterable, Iterator, Sequence
from dataclasses import replace
from functools import wraps
from types import MethodType
from typing import Any, Concatenate, Generic, NamedTuple, ParamSpec, TypeVar, overload

from ._calls import Cluster, Request
from ._codec import decode
from ._io import Asyncio, Blocking, finish
from .errors import APIError, ApprovalPendingError, OutcomeUnknownError, RedoubtError

Mode = TypeVar("Mode")
Value = TypeVar("Value")
Arguments = ParamSpec("Arguments")


class Resource(Generic[Mode]):
    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster


class operation(Generic[Arguments, Value]):
    def __init__(self, method: Callable[Concatenate[Any, Arguments], Coroutine[Any, Any, Value]]) -> None:
        self._methods: dict[type, Callable[..., Any]] = {
            Asyncio: method,
            Blocking: wraps(method)(lambda *args, **kwargs: finish(method(*args, **kwargs))),
        }

    @overload
    def __get__(self, resource: Resource[Blocking], owner: Any) -> Callable[Arguments, Value]: ...
    @overload
    def __get__(self, resource: Resource[Asyncio], owner: Any) -> Callable[Arguments, Coroutine[Any, Any, Value]]: ...
    def __get__(self, resource: Any, owner: Any) -> Any:
        if resource is None:
            return self._methods[Blocking]
        return MethodType(self._methods[resource._cluster.nodes.mode], resource)


class Pages(Generic[Value]):
    """Asks for a page when the one before is used up. After an error it can go on where it was."""

    def __init__(self, cluster: Cluster, request: Request, name: str, kind: type[Value]) -> None:
        self._cluster = cluster
        self._request = request
        self._name = name
        self._kind = kind
        self._items: deque[Value] = deque()
        self._has_more = True

    def _read(self, page: Any) -> tuple[list[Value], str | None]:
        return [decode(self._kind, item) for item in page[self._name]], page["next_cursor"]

    async def _fill(self) -> bool:
        while not self._items and self._has_more:
            items, cursor = await self._cluster.call(self._request, self._read)
            self._items.extend(items)
            self._has_more = cursor is not None
            self._request = self._request._replace(query={**self._request.query, "cursor": cursor})
        return bool(self._items)


class _BlockingPages(Pages[Value], Iterator[Value]):
    def __next__(self) -> Value:
        if not finish(self._fill()):
            raise StopIteration
        return self._items.popleft()


class _AsyncPages(Pages[Value], AsyncIterator[Value]):
    async def __anext__(self) -> Value:
        if not await self._fill():
            raise StopAsyncIteration
        return self._items.popleft()


class listing(Generic[Arguments, Value]):
    """The method returns the first request, the field of a page that has the items, and their type."""

    def __init__(self, method: Callable[Concatenate[Any, Arguments], tuple[Request, str, type[Value]]]) -> None:
        @wraps(method)
        def pages(resource: Any, /, *args: Arguments.args, **kwargs: Arguments.kwargs) -> Pages[Value]:
            kind = _BlockingPages if resource._cluster.nodes.mode is Blocking else _AsyncPages
            return kind(resource._cluster, *method(resource, *args, **kwargs))

        self._method = pages

    @overload
    def __get__(self, resource: Resource[Blocking], owner: Any) -> Callable[Arguments, Iterator[Value]]: ...
    @overload
    def __get__(self, resource: Resource[Asyncio], owner: Any) -> Callable[Arguments, AsyncIterator[Value]]: ...
    def __get__(self, resource: Any, owner: Any) -> Any:
        return self._method if resource is None else MethodType(self._method, resource)


class BatchLimit(NamedTuple):
    """The most items and bytes that one request of a route may have."""

    items: int
    size: int

    def split(self, lines: Iterable[bytes], batch_size: int) -> Iterator[list[bytes]]:
        if not 1 <= batch_size <= self.items:
            raise ValueError(f"batch_size must be 1 to {self.items}")
        batch: list[bytes] = []
        size = 0
        for line in lines:
            if batch and (len(batch) == batch_size or size + len(line) > self.size):
                yield batch
                batch, size = [], 0
            batch.append(line)
            size += len(line) + 1
        if batch:
            yield batch


async def in_batches(
    batches: Iterable[list[bytes]],
    send: Callable[[list[bytes], int], Awaitable[Sequence[Value]]],
    key: str | None = None,
) -> list[Value]:
    """`send` gets a batch and the number of items before it, and returns a result for each item."""
    results: list[Value] = []
    try:
        for batch in batches:
            results += await send(batch, len(results))
    except RedoubtError as error:
        error.completed = len(results)
        if isinstance(error, APIError):
            error.errors = [replace(one, line=one.line and one.line + len(results)) for one in error.errors]
        if isinstance(error, OutcomeUnknownError):
            error.idempotency_key = key
        raise
    return results


def pending(answer: Any) -> ApprovalPendingError:
    """For the answer to a change that waits for a second person."""
    error = ApprovalPendingError(f"request {answer['approval']} waits for a second person")
    error.approval = decode(int, answer["approval"])
    return error


def key_or_new(given: str | None) -> str:
    return str(uuid.uuid4()) if given is None else given


def batch_key(key: str | None, before: int) -> str | None:
    """The first batch has the call's key, and each later one a key that follows from it."""
    return f"{key}/{before}" if key is not None and before else key
