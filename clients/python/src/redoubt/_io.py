"""The only code that exists twice: waiting, with sockets and with asyncio.

All other code is written once, as coroutines. Those of `Blocking` never suspend, so `finish` runs them without an event
loop. Deadlines are values of `time.monotonic`; at one, `TimeoutError` is raised.
"""

from __future__ import annotations

import asyncio
import os
import socket
import ssl
import threading
import time
from collections.abc import Callable, Coroutine
from contextlib import suppress
from typing import Any, Protocol, TypeVar, cast

Value = TypeVar("Value")
_PIECE_BYTES = 256 << 10


def finish(work: Coroutine[Any, Any, Value]) -> Value:
    try:
        work.send(None)
    except StopIteration as end:
        return cast(Value, end.value)
    raise AssertionError("blocking code has suspended")


def _left(deadline: float) -> float:
    if (seconds := deadline - time.monotonic()) <= 0:
        raise TimeoutError("timed out")
    return min(seconds, 1e6)


class Connection(Protocol):
    def is_quiet(self) -> bool:
        """False if the other side has sent something, or has closed the connection."""

    async def send(self, data: bytes, deadline: float) -> None: ...

    async def receive(self, deadline: float) -> bytes:
        """Empty at the end."""

    def interrupt(self) -> None:
        """Ends a `receive` that waits."""

    def close(self) -> None: ...


class _Socket:
    def __init__(self, wrapped: ssl.SSLSocket) -> None:
        self._socket = wrapped

    def is_quiet(self) -> bool:
        self._socket.settimeout(0)
        try:
            self._socket.recv(1)
        except OSError as error:
            return isinstance(error, ssl.SSLWantReadError)
        return False

    async def send(self, data: bytes, deadline: float) -> None:
        rest = memoryview(data)
        while rest:
            self._socket.settimeout(_left(deadline))
            rest = rest[self._socket.send(rest[:_PIECE_BYTES]) :]

    async def receive(self, deadline: float) -> bytes:
        self._socket.settimeout(_left(deadline))
        # A TLS record has no more.
        return self._socket.recv(16 << 10)

    def interrupt(self) -> None:
        with suppress(OSError):
            socket.socket.shutdown(self._socket, socket.SHUT_RDWR)

    def close(self) -> None:
        self._socket.close()


class Blocking:
    """For the threads of one process."""

    def __init__(self, slots: int) -> None:
        self._slots = threading.Semaphore(slots)

    @staticmethod
    def owner() -> object:
        return os.getpid()

    @staticmethod
    def has_ended(owner: Any) -> bool:
        return bool(owner != os.getpid())

    async def connect(self, host: str, port: int, trust: ssl.SSLContext, deadline: float) -> Connection:
        with socket.create_connection((host, port), _left(deadline)) as plain:
            plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            plain.settimeout(_left(deadline))
            return _Socket(trust.wrap_socket(plain, server_hostname=host))

    async def sleep(self, seconds: float) -> None:
        time.sleep(seconds)

    async def acquire(self, deadline: float) -> None:
        if not self._slots.acquire(timeout=_left(deadline)):
            raise TimeoutError("timed out")

    def release(self) -> None:
        self._slots.release()


class _Transport(asyncio.Protocol):
    _transport: asyncio.Transport

    def __init__(self) -> None:
        self._received = bytearray()
        self._has_ended = self._is_closed = False
        self._failure: Exception | None = None
        self._news = asyncio.Event()

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = cast(asyncio.Transport, transport)

    def data_received(self, data: bytes) -> None:
        self._received += data
        if len(self._received) >= _PIECE_BYTES:
            self._transport.pause_reading()
        self._news.set()

    def connection_lost(self, exc: Exception | None) -> None:
        self._has_ended, self._failure = True, exc
        self._news.set()

    def is_quiet(self) -> bool:
        return not (self._received or self._has_ended or self._transport.is_closing())

    async def send(self, data: bytes, deadline: float) -> None:
        self._transport.write(data)

    async def receive(self, deadline: float) -> bytes:
        while not self._received and not self._has_ended:
            self._news.clear()
            timer = asyncio.get_running_loop().call_later(_left(deadline), self._news.set)
            try:
                await self._news.wait()
            finally:
                timer.cancel()
        if not self._received and self._failure:
            raise self._failure
        data, self._received = bytes(self._received), bytearray()
        if len(data) >= _PIECE_BYTES and not self._has_ended:
            self._transport.resume_reading()
        return data

    def interrupt(self) -> None:
        self.close()

    def close(self) -> None:
        was_closed, self._is_closed, self._has_ended = self._is_closed, True, True
        # The loop may be closed already.
        with suppress(RuntimeError):
            if not was_closed:
                self._transport.abort()


async def _until(deadline: float, work: Coroutine[Any, Any, Value], undo: Callable[[Value], object]) -> Value:
    """Unlike `asyncio.wait_for` before Python 3.12, this loses neither a result nor a cancellation."""
    task = asyncio.ensure_future(work)
    try:
        while not task.done():
            await asyncio.wait([task], timeout=_left(deadline))
    except BaseException:
        task.add_done_callback(lambda _: task.cancelled() or task.exception() or undo(task.result()))
        task.cancel()
        raise
    return task.result()


class Asyncio:
    """For the tasks of one event loop."""

    def __init__(self, slots: int) -> None:
        self._slots = asyncio.Semaphore(slots)

    @staticmethod
    def owner() -> object:
        return asyncio.get_running_loop()

    @staticmethod
    def has_ended(owner: Any) -> bool:
        return bool(owner.is_closed())

    async def connect(self, host: str, port: int, trust: ssl.SSLContext, deadline: float) -> Connection:
        connecting = asyncio.get_running_loop().create_connection(_Transport, host, port, ssl=trust)
        return (await _until(deadline, connecting, lambda made: made[1].close()))[1]

    async def sleep(self, seconds: float) -> None:
        await asyncio.sleep(seconds)

    async def acquire(self, deadline: float) -> None:
        if self._slots.locked():
            await _until(deadline, self._slots.acquire(), lambda _: self.release())
        else:
            await self._slots.acquire()

    def release(self) -> None:
        self._slots.release()
