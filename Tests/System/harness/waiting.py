"""Waiting for conditions. No wait holds the product to a speed: that is for the benchmarks."""

from __future__ import annotations

import time
from collections.abc import Callable
from typing import TypeVar

Value = TypeVar("Value")
# These only keep a test from hanging. They are far more than a busy machine needs for anything that works.
PATIENCE_SECONDS = 180
LONG_PATIENCE_SECONDS = 1_800


def eventually(what: str, look: Callable[[], Value | None]) -> Value:
    """Returns what `look` finds as soon as it finds something.

    To show that the product does not wait for some timeout, set that timeout to an hour.
    """
    return _wait(what, look, PATIENCE_SECONDS)


def after_long_work(what: str, look: Callable[[], Value | None]) -> Value:
    """`eventually` for what takes minutes, such as a training or a large import."""
    return _wait(what, look, LONG_PATIENCE_SECONDS)


def stays_true(look: Callable[[], object], seconds: float) -> bool:
    """Whether `look` finds something each time for so long."""
    end = time.monotonic() + seconds
    while True:
        is_last = time.monotonic() >= end
        if not look():
            return False
        if is_last:
            return True
        time.sleep(0.1)


def consistently(what: str, look: Callable[[], object], seconds: float = 1) -> None:
    """For what must not happen, where no event marks the end of the danger. A busy machine can't make it fail."""
    if not stays_true(look, seconds):
        raise AssertionError(f"not true: {what}")


def _wait(what: str, look: Callable[[], Value | None], patience: float) -> Value:
    began, pause = time.monotonic(), 0.005
    looked = began
    while not (found := look()):
        if (waited := time.monotonic() - began) > patience:
            raise AssertionError(f"not within {waited:.0f} s: {what}")
        # A look that starts a program must leave the processor to what it waits for.
        time.sleep(max(pause, min(2 * (time.monotonic() - looked), 0.5)))
        pause, looked = min(pause * 1.3, 0.2), time.monotonic()
    return found
