"""The program under test, and running programs."""

from __future__ import annotations

import os
import random
import socket
import subprocess
import unittest
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path

# The tests can run against the scripts and the program of another version.
REPOSITORY = Path(os.environ.get("REDOUBT_TEST_CHECKOUT", Path(__file__).resolve().parents[3]))
PROGRAM = os.environ["REDOUBT_BINARY"]
IS_SHORT = "REDOUBT_TEST_FULL" not in os.environ

only_full = unittest.skipIf(IS_SHORT, "only with --full")


def run(*words: object, fails: bool = False, environment: Mapping[str, str] | None = None) -> str:
    """What a program prints. Of one that must fail also its errors."""
    command = [str(word) for word in words]
    done = subprocess.run(
        command, env=environment, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=900, check=False
    )
    if (done.returncode != 0) != fails:
        raise AssertionError(f"{command} ended with {done.returncode}: {done.stdout[-5000:]}{done.stderr[-5000:]}")
    return done.stdout + done.stderr if fails else done.stdout


def runs(pid: int) -> bool:
    try:
        return Path(f"/proc/{pid}/stat").read_text().rpartition(") ")[2][0] != "Z"
    except (FileNotFoundError, ProcessLookupError):
        return False


def free_port() -> int:
    """Below the ports that the system gives to outgoing connections, and those of the Swift tests."""
    while True:
        with socket.socket() as probe, suppress(OSError):
            probe.bind(("127.0.0.1", port := random.SystemRandom().randrange(20_000, 24_000)))
            return port
