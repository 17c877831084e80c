"""The program behind cluster/test; docs/internals/testing.md describes it."""

from __future__ import annotations

import argparse
import hashlib
import os
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path

import report
import skips
from plan import AREAS, NAMES, PORTS_OF_AN_AREA, Plan
from schedule import Schedule
from steps import REPOSITORY

# The port offset of the clusters that releases stored.
STORED_OFFSET = 4_000


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser("cluster/test", description="Builds Redoubt and tests it on clusters of its own.")
    speeds = parser.add_mutually_exclusive_group()
    for speed, text in {
        "quick": "a debug build, most unit tests and one payment through a cluster",
        "full": "also packages, Kubernetes, upgrades, all fault scenarios, the long forms and the mutants",
        "drill": "only the drills, the console and stored clusters, with the build that exists",
    }.items():
        speeds.add_argument(f"--{speed}", dest="speed", action="store_const", const=speed, default="usual", help=text)
    parser.add_argument("--lint", action="store_true", help="also check warnings, format, scripts and deployment files")
    parser.add_argument("--only", action="append", default=[], choices=NAMES, help="only this step; may be repeated")
    parser.add_argument("-k", dest="word", default="", help="with --only: only the tests whose names have this text")
    parser.add_argument("--seed", type=int, help="of all random inputs and faults; default: from the commit")
    parser.add_argument("--keep-going", action="store_true", help="begin further steps after a failure")
    options = parser.parse_args()
    if options.word and len(options.only) != 1:
        parser.error("-k needs one --only")
    if options.seed is not None and not 1 <= options.seed <= 10**9:
        parser.error("--seed must be from 1 to 1000000000")
    return options


def seed_of_commit() -> int:
    """Each commit tries other inputs, and the same ones whenever it is tested. A tree without git has one seed."""
    commit = b""
    with suppress(OSError):
        commit = subprocess.run(["git", "-C", REPOSITORY, "rev-parse", "HEAD"], capture_output=True, check=False).stdout
    return 1 + int.from_bytes(hashlib.sha256(commit).digest()[:4]) % 10**9


@contextmanager
def reserved_ports(offset: int) -> Iterator[None]:
    """PostgreSQL's ports are among those that the kernel gives to outgoing connections, unless a socket is bound there.
    A server can still listen on them."""
    offsets = [*range(offset, offset + PORTS_OF_AN_AREA * (len(AREAS) + 1), 10), STORED_OFFSET]
    with ExitStack() as sockets:
        for port in (54_330 + one + node for one in offsets for node in range(1, 5)):
            reservation = sockets.enter_context(socket.socket())
            reservation.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            with suppress(OSError):
                reservation.bind(("127.0.0.1", port))
        yield


@contextmanager
def scratch_folder() -> Iterator[Path]:
    """For the files of all steps. At the end no cluster in it runs, however its test has ended."""
    with tempfile.TemporaryDirectory(prefix="redoubt-test.", ignore_cleanup_errors=True) as name:
        folder = Path(name)
        # PostgreSQL's own user has to pass through.
        folder.chmod(0o711)
        try:
            yield folder
        finally:
            for file in folder.glob("*/*/port-offset"):
                environment = os.environ | {"REDOUBT_HOME": str(file.parent)}
                subprocess.run([REPOSITORY / "cluster/down", "--wipe"], env=environment, check=False)


def main() -> int:
    options, began = parse_options(), time.monotonic()
    seed = options.seed or seed_of_commit()
    offset = int(os.environ["REDOUBT_TEST_PORT_OFFSET"])
    logs = REPOSITORY / ".build/test-logs"
    shutil.rmtree(logs, ignore_errors=True)
    logs.mkdir(parents=True)
    repeating = [f"--{options.speed}"] * (options.speed != "usual") + ["--seed", str(seed)]
    schedule = Schedule(logs, skips.declared(options.speed == "full"), repeating, options.keep_going)
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, lambda *_: schedule.interrupted.set())
    print(f"Seed {seed}", flush=True)
    with scratch_folder() as scratch, reserved_ports(offset):
        plan = Plan(options.speed, seed, options.lint, options.only, options.word, scratch, offset)
        for chains, width in plan.phases():
            schedule.run(chains, width)
            if schedule.has_stopped:
                break
        schedule.repeat_late_tests()
    print(f"\n{report.table(schedule.outcomes, time.monotonic() - began, schedule.repetitions)}")
    if not schedule.has_failed and set(options.only) - {one.step.name.split()[0] for one in schedule.outcomes}:
        sys.exit("no test is selected")
    return int(schedule.has_failed)


sys.exit(main())
