"""Nodes on loopback that answer as a test says, and one way to drive both clients."""

from __future__ import annotations

import asyncio
import atexit
import inspect
import json
import socket
import ssl
import subprocess
import tempfile
import threading
import unittest
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from functools import cache
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from shutil import rmtree
from typing import Any

import redoubt

ID = "txn_01JD0000000000000000000000"
RESULT = {"transaction_id": ID, "decision": "approve", "score": 0.25, "reasons": [], "duplicate": False}
STORED = RESULT | {
    "user_id": "ada",
    "amount": "12.50",
    "currency": "EUR",
    "merchant": "Books",
    "location": "Berlin, DE",
    "occurred_at": "2026-03-10T08:00:00Z",
    "accepted_at": "2026-03-10T08:00:00.12Z",
    "log_index": 7,
}


def alert_at(position: str) -> dict[str, Any]:
    usual = {"id": ID, "created_at": "2026-03-10T08:00:00Z", "state": "open", "assignee": None, "revision": 0}
    return usual | {"position": position, "transaction": STORED}


def payment(**fields: Any) -> redoubt.Payment:
    usual: dict[str, Any] = {
        "user_id": "ada",
        "amount": "12.50",
        "currency": "EUR",
        "merchant": "Books",
        "location": "Berlin, DE",
    }
    return redoubt.Payment(**(usual | fields))


@cache
def certificate() -> str:
    """A file with a self-signed certificate for 127.0.0.1 and its key."""
    atexit.register(rmtree, folder := tempfile.mkdtemp(prefix="redoubt-client."))
    words = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -subj /CN=node"
    words += " -addext subjectAltName=IP:127.0.0.1 -keyout - -out -"
    with open(path := f"{folder}/node.pem", "wb") as file:
        file.write(subprocess.run(words.split(), capture_output=True, check=True).stdout)
    return path


@dataclass
class Seen:
    node: int
    client_port: int
    method: str
    target: str
    headers: dict[str, str]
    body: bytes

    @property
    def lines(self) -> list[Any]:
        return [json.loads(line) for line in self.body.splitlines()]


@dataclass
class Reply:
    data: bytes = b""
    then: str = "go on"
    """Or `close`, or `hang` until the test ends."""


HANG_UP, SILENCE = Reply(then="close"), Reply(then="hang")
Script = Reply | Callable[[Seen], Reply]


def answer(document: object, status: int = 200, header: str = "Server: mock", then: str = "go on") -> Reply:
    body = json.dumps(document).encode()
    head = f"HTTP/1.1 {status} X\r\nContent-Type: application/json\r\nContent-Length: {len(body)}\r\n{header}\r\n\r\n"
    return Reply(head.encode() + body, then)


def problem(status: int, code: str, retry_after: object = "", **fields: object) -> Reply:
    document = {"type": f"urn:redoubt:problem:{code}", "title": "T", "status": status, "detail": "because"}
    return answer(document | fields, status, f"Retry-After: {retry_after}")


def events(*pieces: str, then: str = "close") -> Reply:
    chunks = b"".join(b"%x\r\n%s\r\n" % (len(piece.encode()), piece.encode()) for piece in pieces)
    return Reply(b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n" + chunks, then)


class MockNodes:
    """Three nodes with one script: each request, wherever it arrives, gets the next reply. The last one stays."""

    def __init__(self) -> None:
        self.script: list[Script] = []
        self.seen: list[Seen] = []
        self.certificate = certificate()
        self.closed = threading.Semaphore(0)
        self._has_ended = threading.Event()
        self._lock = threading.Lock()
        self._servers = [self._serve(number) for number in range(3)]
        self.urls = [f"https://127.0.0.1:{server.server_port}" for server in self._servers]

    def _serve(self, number: int) -> ThreadingHTTPServer:
        nodes = self
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(certificate())

        class Handler(BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"
            disable_nagle_algorithm = True

            def do_GET(self) -> None:
                body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
                seen = Seen(number, self.client_address[1], self.command, self.path, dict(self.headers), body)
                with nodes._lock:
                    nodes.seen.append(seen)
                    step = nodes.script.pop(0) if len(nodes.script) > 1 else nodes.script[0]
                reply = step if isinstance(step, Reply) else step(seen)
                self.wfile.write(reply.data)
                if reply.then == "hang":
                    nodes._has_ended.wait()
                self.close_connection = reply.then != "go on"

            do_POST = do_PUT = do_DELETE = do_GET

        class Server(ThreadingHTTPServer):
            request_queue_size = 128

            def finish_request(self, request: Any, address: Any) -> None:
                with suppress(OSError), context.wrap_socket(request, server_side=True) as secure:
                    Handler(secure, address, self)
                nodes.closed.release()

        server = Server(("127.0.0.1", 0), Handler)
        threading.Thread(target=server.serve_forever, args=[0.01], daemon=True).start()
        return server

    def stop(self) -> None:
        self._has_ended.set()
        for server in self._servers:
            server.shutdown()
            server.server_close()


class MockTest(unittest.TestCase):
    """A subclass with `is_async` runs the same tests with the other client."""

    is_async = False

    def setUp(self) -> None:
        self.nodes = MockNodes()
        self.addCleanup(self.nodes.stop)
        self.loop = asyncio.new_event_loop()
        self.addCleanup(self.loop.close)

    def client(self, *script: Script, **options: Any) -> Any:
        self.nodes.script, self.nodes.seen = list(script), []
        usual: dict[str, Any] = {"urls": self.nodes.urls, "token": "secret-token", "cacert": certificate()}
        client = (redoubt.AsyncClient if self.is_async else redoubt.Client)(**(usual | options))
        self.addCleanup(lambda: self.do(client.close()))
        return client

    def dead_url(self) -> str:
        """Of a port that this test holds without listening."""
        held = socket.socket()
        self.addCleanup(held.close)
        held.bind(("127.0.0.1", 0))
        return f"https://127.0.0.1:{held.getsockname()[1]}"

    def do(self, value: Any) -> Any:
        self.assertEqual(inspect.isawaitable(value), self.is_async)
        return self.loop.run_until_complete(value) if self.is_async else value

    def take(self, iterator: Any, most: int = 1000) -> list[Any]:
        items: list[Any] = []
        with suppress(StopIteration, StopAsyncIteration):
            while len(items) < most:
                items.append(self.do(iterator.__anext__() if self.is_async else next(iterator)))
        return items
