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
from changes import Changes
from plan import NAMES, Plan
from progress import Progress
from run import AREAS, PORTS_OF_AN_AREA, Run
from schedule import Schedule
from sources import file_digests, fingerprint
from steps import REPOSITORY

# The port offset of the clusters that releases stored.
STORED_OFFSET = 4_000
MEMORY = "/dev/shm"


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser("cluster/test", description="Builds Redoubt and tests it on clusters of its own.")
    speeds = parser.add_mutually_exclusive_group()
    for speed, text in {
        "quick": "the unit tests that a change concerns, a few simulator seeds and one payment through a cluster",
        "full": "everything, with the build of a release; goes on where the last such run was interrupted",
        "drill": "only the drills, the console and stored clusters, with the build that exists",
    }.items():
        speeds.add_argument(f"--{speed}", dest="speed", action="store_const", const=speed, default="usual", help=text)
    parser.add_argument("--lint", action="store_true", help="also check warnings, format, scripts and deployment files")
    parser.add_argument("--only", action="append", default=[], choices=NAMES, help="only this step; may be repeated")
    parser.add_argument("-k", dest="word", default="", help="with one --only: only its tests or parts with this text")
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
    """With a low offset, as that of the stored clusters, PostgreSQL's ports are among those that the kernel gives to
    outgoing connections, unless a socket is bound there. A server can still listen on them."""
    offsets = [*range(offset, offset + PORTS_OF_AN_AREA * (len(AREAS) + 1), 10), STORED_OFFSET]
    with ExitStack() as sockets:
        for port in (54_330 + one + node for one in offsets for node in range(1, 5)):
            reservation = sockets.enter_context(socket.socket())
            reservation.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            with suppress(OSError):
                reservation.bind(("127.0.0.1", port))
        yield


def memory_is_usable() -> bool:
    """Whether it has room for all clusters of a run, and lets programs run from it."""
    if not os.access(MEMORY, os.W_OK):
        return False
    return shutil.disk_usage(MEMORY).free >= 8 << 30 and not os.statvfs(MEMORY).f_flag & os.ST_NOEXEC


@contextmanager
def scratch_folder(is_in_memory: bool) -> Iterator[Path]:
    """For the files of all steps. At the end no cluster in it runs, however its test has ended."""
    parent = MEMORY if is_in_memory else None
    with tempfile.TemporaryDirectory(prefix="redoubt-test.", dir=parent, ignore_cleanup_errors=True) as name:
        folder = Path(name)
        # PostgreSQL's own user has to pass through.
        folder.chmod(0o711)
        try:
            yield folder
        finally:
            for file in folder.glob("*/*/port-offset"):
                environment = os.environ | {"REDOUBT_HOME": str(file.parent)}
                subprocess.run([REPOSITORY / "cluster/down", "--wipe"], env=environment, check=False)


def load_progress(options: argparse.Namespace, seed: int, digests: dict[str, str]) -> Progress | None:
    """Of a whole run with --full. With --only it is the person who says what runs."""
    if options.speed != "full" or options.only:
        return None
    subject = fingerprint([str(seed), *(f"{path} {digest}" for path, digest in digests.items())])
    return Progress(REPOSITORY / ".build/full-progress.json", subject)


def record_units(plan: Plan, schedule: Schedule, changes: Changes) -> None:
    """A target has passed if all groups with its tests have."""
    verdicts = {outcome.step.name: outcome.verdict for outcome in schedule.outcomes}

    def targets(verdict: str | None) -> set[str]:
        groups = [group for group in plan.unit_groups if verdicts.get(f"unit {group.name}") == verdict]
        return {target for group in groups for target in group.targets}

    changes.record(passed=targets("passed") - targets(None) - targets("halted"), failed=targets("failed"))


def main() -> int:
    options, began = parse_options(), time.monotonic()
    seed = options.seed or seed_of_commit()
    offset = int(os.environ["REDOUBT_TEST_PORT_OFFSET"])
    print(f"Seed {seed}", flush=True)
    digests = file_digests(REPOSITORY)
    changes = Changes(REPOSITORY, digests)
    targets = changes.changed_targets if options.speed == "quick" and not options.only else changes.all_targets
    if options.speed == "quick" and not options.only:
        print(f"Unit tests whose sources have changed since they last passed: {', '.join(sorted(targets)) or 'none'}")
    progress = load_progress(options, seed, digests)
    logs = REPOSITORY / ".build/test-logs"
    if progress is not None and progress.count:
        print(f"Going on: {progress.count} steps have passed with these sources and this seed", flush=True)
    else:
        shutil.rmtree(logs, ignore_errors=True)
    logs.mkdir(parents=True, exist_ok=True)
    repeating = [f"--{options.speed}"] * (options.speed != "usual") + ["--seed", str(seed)]
    declared = skips.declared(is_full=options.speed == "full")
    schedule = Schedule(logs, declared, repeating, options.keep_going, progress)
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, lambda *_: schedule.interrupted.set())
    # Tests kill processes but never the machine, so a disk only costs them time. The time limits of --full include it.
    is_in_memory = options.speed != "full" and memory_is_usable()
    with scratch_folder(is_in_memory) as scratch, reserved_ports(offset):
        plan = Plan(Run(options.speed, seed, options.word, scratch, offset), options.lint, options.only, targets)
        for chains, width in plan.phases():
            schedule.run(chains, width)
            if schedule.has_stopped:
                break
        schedule.repeat_late_steps()
    record_units(plan, schedule, changes)
    if progress and not schedule.has_failed:
        progress.finish()
    print(f"\n{report.table(schedule.outcomes, time.monotonic() - began, schedule.repetitions)}")
    if schedule.interrupted.is_set():
        sys.exit("the run was interrupted")
    if not schedule.has_failed and set(options.only) - {one.step.name.split()[0] for one in schedule.outcomes}:
        sys.exit("no test is selected")
    return int(schedule.has_failed)


sys.exit(main())
