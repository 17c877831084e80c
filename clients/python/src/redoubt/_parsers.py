"""HTTP/1.1 answers and server-sent events, from pieces of any size. Both parsers raise `ValueError`."""

from __future__ import annotations

import re
from typing import NamedTuple

MAX_HEAD_BYTES = 64 << 10
MAX_EVENT_BYTES = 1 << 20


class AnswerParser:
    """Reads one answer (RFC 9112)."""

    def __init__(self) -> None:
        self.status = 0
        """0 until the head is complete."""
        self.headers: dict[str, str] = {}
        """With names in lower case."""
        self._buffer = bytearray()
        self._state = "head"
        self._left = 0
        self._keeps_alive = False

    @property
    def is_done(self) -> bool:
        return self._state == "done"

    @property
    def is_reusable(self) -> bool:
        """Whether the connection can take another request."""
        return self.is_done and self._keeps_alive and not self._buffer

    def feed(self, data: bytes) -> bytes:
        """Returns the bytes of the body among `data`. No data means that the connection has ended."""
        if not data:
            if self._state not in ("rest", "done"):
                raise ValueError("the connection ended before the answer did")
            self._state, self._keeps_alive = "done", False
        self._buffer += data
        body = bytearray()
        while self._buffer and not self.is_done:
            if self._state == "rest":
                body += self._take(len(self._buffer))
            elif self._state in ("content", "chunk"):
                body += (piece := self._take(self._left))
                self._left -= len(piece)
                if not self._left:
                    self._state = "done" if self._state == "content" else "chunk end"
            else:
                separator = b"\r\n\r\n" if self._state == "head" else b"\r\n"
                end = self._buffer.find(separator, 0, MAX_HEAD_BYTES)
                if end < 0:
                    if len(self._buffer) >= MAX_HEAD_BYTES:
                        raise ValueError(f"the answer has a head or line of more than {MAX_HEAD_BYTES} bytes")
                    break
                self._read(self._take(end + len(separator))[:end].decode("latin-1"))
        return bytes(body)

    def _take(self, count: int) -> bytearray:
        piece = self._buffer[:count]
        del self._buffer[:count]
        return piece

    def _read(self, text: str) -> None:
        if self._state == "head":
            self._read_head(text)
        elif self._state == "trailer":
            self._state = "trailer" if text else "done"
        elif self._state == "chunk end" and not text:
            self._state = "chunk size"
        elif self._state == "chunk size" and (size := re.fullmatch(r"([0-9a-fA-F]{1,16})[ \t]*(;.*)?", text)):
            self._left = int(size[1], 16)
            self._state = "chunk" if self._left else "trailer"
        else:
            raise ValueError("the answer has a malformed chunk")

    def _read_head(self, text: str) -> None:
        first, *lines = text.split("\r\n")
        if not (start := re.fullmatch(r"HTTP/1\.([01]) ([1-5][0-9][0-9])( .*)?", first)):
            raise ValueError("the answer is not HTTP/1.1")
        if (status := int(start[2])) < 200:
            return
        for line in lines:
            name, colon, value = line.partition(":")
            if not colon:
                raise ValueError("the answer has a malformed header")
            name, value = name.lower(), value.strip(" \t")
            self.headers[name] = f"{self.headers[name]}, {value}" if name in self.headers else value
        self._keeps_alive = start[1] == "1" and "close" not in self.headers.get("connection", "").lower()
        coding, length = self.headers.get("transfer-encoding"), self.headers.get("content-length")
        if status in (204, 304):
            self._state = "done"
        elif coding is not None:
            if coding.lower() != "chunked":
                raise ValueError(f"the answer has the transfer encoding {coding!r}")
            self._state = "chunk size"
        elif length is None:
            self._state = "rest"
        elif re.fullmatch("[0-9]{1,18}", length):
            self._left = int(length)
            self._state = "content" if self._left else "done"
        else:
            raise ValueError(f"the answer has the length {length!r}")
        self.status = status


class Event(NamedTuple):
    name: str
    id: str | None
    data: str


class EventParser:
    """Reads a `text/event-stream`. An event counts only when the empty line after it has come."""

    def __init__(self) -> None:
        self._line = b""
        self._is_after_return = False
        self._fields: list[tuple[str, str]] = []
        self._size = 0

    def feed(self, data: bytes) -> list[Event]:
        if not data:
            return []
        # CR LF is one line end, also if it comes in two pieces.
        rest = data.removeprefix(b"\n") if self._is_after_return else data
        self._is_after_return = data.endswith(b"\r")
        *lines, self._line = re.split(rb"\r\n|\r|\n", self._line + rest)
        events = []
        for line in lines:
            if line:
                self._size += len(line)
                name, _, value = line.decode(errors="replace").partition(":")
                if name in ("event", "id", "data"):
                    self._fields.append((name, value.removeprefix(" ")))
                continue
            if last := dict(self._fields):
                text = "\n".join(value for name, value in self._fields if name == "data")
                events.append(Event(last.get("event", ""), last.get("id"), text))
            self._fields, self._size = [], 0
        if self._size + len(self._line) > MAX_EVENT_BYTES:
            raise ValueError(f"an event has more than {MAX_EVENT_BYTES} bytes")
        return events
