"""Waiting for conditions, and the one kind of failure that the runner may repeat."""

from __future__ import annotations

import time
from collections.abc import Callable
from typing import TypeVar

Value = TypeVar("Value")
# Far more than a busy machine needs for anything that works.
PATIENCE_SECONDS = 120


class Late(Exception):
    """The right thing happened, but after its deadline. A busy machine can cause that, so the test is repeated."""


def in_time(what: str, seconds: float, limit: float) -> None:
    if seconds >= limit:
        raise Late(f"{what} took {seconds:.2f} s, and may take {limit} s")


def eventually(what: str, look: Callable[[], Value | None], seconds: float = PATIENCE_SECONDS) -> Value:
    """Returns what `look` finds as soon as it finds something.

    If that takes longer than `seconds`, the test is late. If it finds nothing even with patience, the test has failed:
    a payment that never arrives is lost.
    """
    began, pause = time.monotonic(), 0.005
    looked = began
    while not (found := look()):
        if (waited := time.monotonic() - began) > max(seconds, PATIENCE_SECONDS):
            raise AssertionError(f"not within {waited:.0f} s: {what}")
        # A look that starts a program must leave the processor to what it waits for.
        time.sleep(max(pause, min(2 * (time.monotonic() - looked), 0.5)))
        pause, looked = min(pause * 1.3, 0.2), time.monotonic()
    in_time(what, time.monotonic() - began, seconds)
    return found
