"""A step is one program that the runner starts, and what became of it."""

from __future__ import annotations

import os
import re
import signal
import subprocess
import time
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import Literal

REPOSITORY = Path(__file__).resolve().parents[2]
# Only a fault scenario can be late: nothing was wrong, but a busy machine missed a time limit or gave too little load.
Verdict = Literal["passed", "failed", "late", "halted"]


@dataclass
class Findings:
    """What a step says about its tests."""

    passed: int = 0
    failed: list[str] = field(default_factory=list)
    # Each with its reason.
    skipped: list[tuple[str, str]] = field(default_factory=list)


def read_lines(log: Path) -> Findings:
    """For programs that print `passed: TEST`, `failed: TEST` and `left out: TEST: REASON`."""
    found = Findings()
    for kind, test in re.findall(r"(?m)^ *(passed|failed|left out): (.*)$", log.read_text(errors="replace")):
        if kind == "passed":
            found.passed += 1
        elif kind == "left out":
            name, _, reason = test.rpartition(": ")
            found.skipped.append((name, reason))
        else:
            found.failed.append(test)
    return found


@dataclass(frozen=True)
class Step:
    # The first word is what `--only` takes.
    name: str
    command: Sequence[object]
    environment: dict[str, str] = field(default_factory=dict)
    read: Callable[[Path], Findings] = read_lines
    # Whether `cluster/test -k` selects one of its tests by the name in its findings.
    has_tests: bool = False
    # Whether it was late, by its exit code and its log.
    is_late: Callable[[int, Path], bool] = lambda _, __: False
    # Removes what it leaves when it is stopped.
    clean_up: Sequence[object] = ()
    # Why this machine can't run it.
    lack: str | None = None
    limit_minutes: int = 30
    # Later steps need what it makes, so a run that goes on repeats it.
    prepares: bool = False


# Steps that run one after the other.
Chain = Sequence[Step]


@dataclass
class Outcome:
    step: Step
    verdict: Verdict
    seconds: float
    findings: Findings
    log: Path
    # It is the result of an interrupted run.
    is_earlier: bool = False


def execute(step: Step, log: Path, is_interrupted: Callable[[], bool]) -> Outcome:
    """Runs the step to its end, its time limit or an interruption. Nothing of its process group outlives it."""
    if step.lack:
        return Outcome(step, "passed", 0, Findings(skipped=[(step.name, step.lack)]), log)
    began = time.monotonic()
    with log.open("w") as output:
        process = subprocess.Popen(
            list(map(str, step.command)),
            cwd=REPOSITORY,
            env=os.environ | step.environment,
            stdin=subprocess.DEVNULL,
            stdout=output,
            stderr=output,
            process_group=0,
        )
        while process.poll() is None and not is_interrupted() and time.monotonic() < began + 60 * step.limit_minutes:
            with suppress(subprocess.TimeoutExpired):
                process.wait(0.5)
        if process.poll() is None:
            print(f"\nstopped after {time.monotonic() - began:.0f} s", file=output)
            os.killpg(process.pid, signal.SIGINT)
            with suppress(subprocess.TimeoutExpired):
                process.wait(20)
            process.kill()
            status = 1
        else:
            status = process.returncode
        with suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)
        process.wait()
        if status != 0 and step.clean_up:
            subprocess.run(list(map(str, step.clean_up)), stdout=output, stderr=output, cwd=REPOSITORY, check=False)
    if status != 0 and is_interrupted():
        # Its tests that had not ended have not failed.
        return Outcome(step, "halted", time.monotonic() - began, Findings(), log)
    findings = step.read(log)
    verdict: Verdict = "failed"
    if not findings.failed:
        if status == 0:
            verdict = "passed"
        elif step.is_late(status, log):
            verdict = "late"
    return Outcome(step, verdict, time.monotonic() - began, findings, log)
