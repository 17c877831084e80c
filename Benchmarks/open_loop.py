"""A client that sends each request when it is due, whether or not the earlier ones are answered."""

from __future__ import annotations

import re
import select
import socket
import ssl
import time
from collections import deque
from collections.abc import Sequence
from contextlib import ExitStack
from typing import NamedTuple
from urllib.parse import urlsplit

CONNECTIONS = 96
TIMEOUT_SECONDS = 30


class Server(NamedTuple):
    url: str
    trust: ssl.SSLContext

    def connect(self) -> ssl.SSLSocket:
        address = urlsplit(self.url)
        plain = socket.create_connection((address.hostname, address.port or 443), timeout=TIMEOUT_SECONDS)
        plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        connection = self.trust.wrap_socket(plain, server_hostname=address.hostname)
        connection.setblocking(False)
        return connection


def post(path: str, body: str, *fields: str) -> bytes:
    head = [f"POST {path} HTTP/1.1", "Host: localhost", "Content-Type: application/json", *fields]
    return "\r\n".join([*head, f"Content-Length: {len(body)}", "", body]).encode("ascii")


def _receive(connection: ssl.SSLSocket, answer: bytearray) -> bool:
    """Whether the answer is complete. Any status but 200 is an error."""
    try:
        piece = connection.recv(1 << 16)
    except ssl.SSLWantReadError:
        return False
    if not piece:
        raise RuntimeError("a server has closed the connection")
    answer += piece
    head, gap, body = answer.partition(b"\r\n\r\n")
    if not gap:
        return False
    length = re.search(rb"(?i)\r\ncontent-length: *(\d+)", head)
    if not length or not head.startswith(b"HTTP/1.1 200"):
        raise RuntimeError(answer.decode(errors="replace"))
    return len(body) >= int(length[1])


def latencies(servers: Sequence[Server], requests: Sequence[bytes], rate: int) -> list[float]:
    """For each request the milliseconds from when it was due to its answer. The servers share the connections."""
    result = [0.0] * len(requests)
    with ExitStack() as stack:
        idle = deque(stack.enter_context(servers[n % len(servers)].connect()) for n in range(CONNECTIONS))
        busy: dict[ssl.SSLSocket, tuple[int, bytearray]] = {}
        sent, start = 0, time.monotonic()
        while sent < len(requests) or busy:
            while idle and sent < len(requests) and start + sent / rate <= time.monotonic():
                connection = idle.popleft()
                connection.sendall(requests[sent])
                busy[connection] = (sent, bytearray())
                sent += 1
            can_send = idle and sent < len(requests)
            # Unlike epoll, select waits for less than a millisecond.
            wait = max(0, start + sent / rate - time.monotonic()) if can_send else TIMEOUT_SECONDS
            readable = select.select(busy, [], [], wait)[0]
            if not readable and not can_send:
                raise RuntimeError(f"no answer within {TIMEOUT_SECONDS} s")
            for connection in readable:
                if _receive(connection, busy[connection][1]):
                    number = busy.pop(connection)[0]
                    result[number] = (time.monotonic() - start - number / rate) * 1_000
                    idle.append(connection)
    return result
