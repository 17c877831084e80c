"""Requests that go from node to node until one has a definite answer."""

from __future__ import annotations

import http.client
import itertools
import json
import os
import random
import ssl
import subprocess
import time
from collections.abc import Callable, Iterator
from contextlib import closing
from dataclasses import dataclass
from functools import cache
from typing import Any, TypeVar

from books import Books

Value = TypeVar("Value")
URLS = os.environ["REDOUBT_URLS"].split()
KEYS = os.environ["REDOUBT_KEYS"]
# Far longer than any fault.
PATIENCE_SECONDS = 180
_TRUST = ssl.create_default_context(cafile=os.environ["REDOUBT_CACERT"])


def eventually(what: str, look: Callable[[], Value | None], seconds: float = PATIENCE_SECONDS) -> Value:
    deadline = time.monotonic() + seconds
    while not (found := look()):
        if time.monotonic() > deadline:
            raise AssertionError(f"not within {seconds} s: {what}")
        time.sleep(0.5)
    return found


def redoubt(*words: object) -> subprocess.CompletedProcess[str]:
    command = [os.environ["REDOUBT_BINARY"], *map(str, words)]
    return subprocess.run(command, capture_output=True, text=True, check=False)


def mint(subject: str, role: str) -> str:
    words = ["--subject", subject, "--role", role, "--lifetime", "2d", "--key", f"{KEYS}/token.secret"]
    done = redoubt("token", "mint", *words)
    done.check_returncode()
    return done.stdout.strip()


@cache
def token_of(subject: str) -> str:
    return mint(subject, "operator")


@dataclass
class Answer:
    status: int
    body: Any
    # An earlier try may have had its effect, or may still have it.
    was_repeated: bool = False

    @property
    def is_definite(self) -> bool:
        """A fault may keep a node from trying a change. It then asks for a confirmation, without a trial."""
        if self.status == 409 and self.body["type"].endswith(":confirmation-needed"):
            return "trial" in self.body
        return 0 < self.status < 500 and self.status != 429


def attempt(url: str, token: str, method: str, path: str, body: object = None, confirms: bool = False) -> Answer | None:
    """Sends a list as lines of JSON. None if the connection was refused; the status is 0 without an answer."""
    kind = "application/x-ndjson" if isinstance(body, list) else "application/json"
    text = None if body is None else "\n".join(map(json.dumps, body if isinstance(body, list) else [body]))
    headers = {"Authorization": f"Bearer {token}", "Content-Type": kind}
    if confirms:
        headers["Redoubt-Confirm"] = "true"
    with closing(http.client.HTTPSConnection(url.removeprefix("https://"), context=_TRUST, timeout=2)) as connection:
        try:
            connection.connect()
        except OSError:
            return None
        try:
            connection.sock.settimeout(12)
            connection.request(method, path, text, headers)
            response = connection.getresponse()
            return Answer(response.status, json.loads(response.read() or "null"))
        except (OSError, http.client.HTTPException):
            return Answer(0, None)


class Clerk:
    """One subject. Its changes are noted in the books, for the audit log."""

    def __init__(self, subject: str, books: Books, urls: list[str] = URLS) -> None:
        self.subject, self._books, self._urls = subject, books, urls

    def ask(
        self,
        action: str,
        *names: object,
        body: object = None,
        query: str = "",
        may: tuple[int, ...] = (),
        confirms: bool = False,
    ) -> Answer:
        """`action` is the method and the route, whose parameters are `names`. A refusal must be among `may`."""
        method, route = action.split()
        rest = iter(names)
        path = "/".join(str(next(rest)) if part.startswith("{") else part for part in route.split("/"))
        is_payment = route.startswith("/transactions") and not route.endswith(("/label", "/allowance"))
        is_change = method != "GET" and not is_payment
        deadline, was_repeated = time.monotonic() + PATIENCE_SECONDS, False
        for url in itertools.cycle(random.sample(self._urls, len(self._urls))):
            answer = attempt(url, token_of(self.subject), method, path + (f"?{query}" if query else ""), body, confirms)
            self._books.tried[self.subject, action] += bool(answer and is_change)
            if answer and answer.is_definite:
                break
            if time.monotonic() > deadline:
                raise AssertionError(f"{method} {path} has no definite answer in {PATIENCE_SECONDS} s: {answer}")
            was_repeated = was_repeated or bool(answer)
            time.sleep(0.2)
        assert answer
        assert answer.status < 300 or answer.status in may, f"{method} {path} at {url}: {answer}"
        self._books.made[self.subject, action] += is_change and answer.status < 300
        answer.was_repeated = was_repeated
        return answer

    def pages(self, route: str, name: str, query: str) -> Iterator[Any]:
        page = self.ask(f"GET {route}", query=query).body
        yield from page[name]
        while page["next_cursor"]:
            page = self.ask(f"GET {route}", query=f"{query}&cursor={page['next_cursor']}").body
            yield from page[name]
