"""The steps of a run, printed as they begin."""

import time

_BEGAN = time.monotonic()
STEPS: list[str] = []


def elapsed_seconds() -> float:
    return time.monotonic() - _BEGAN


def step(text: str) -> None:
    """The time of day is in UTC, as in the nodes' logs."""
    STEPS.append(f"{time.strftime('%T', time.gmtime())} {elapsed_seconds():4.0f} s  {text}")
    print(STEPS[-1], flush=True)
