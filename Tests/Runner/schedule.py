"""Runs steps side by side, and decides what may be repeated."""

from __future__ import annotations

import re
import threading
import time
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor, wait
from dataclasses import dataclass, field
from pathlib import Path

import report
from progress import Progress
from steps import Outcome, Step, execute


@dataclass
class Schedule:
    logs: Path
    # The reasons for which a test may be left out.
    declared: set[str]
    # What `cluster/test` takes to repeat this run.
    options: list[str]
    keeps_going: bool = False
    # For a run that can go on after an interruption.
    progress: Progress | None = None
    outcomes: list[Outcome] = field(default_factory=list)
    repetitions: int = 0
    interrupted: threading.Event = field(default_factory=threading.Event)
    # The names of the steps that run now.
    running: set[str] = field(default_factory=set)

    @property
    def has_failed(self) -> bool:
        return self.interrupted.is_set() or any(outcome.verdict == "failed" for outcome in self.outcomes)

    @property
    def has_stopped(self) -> bool:
        return self.interrupted.is_set() or (self.has_failed and not self.keeps_going)

    def run(self, chains: Sequence[Sequence[Step]], width: int) -> None:
        """Runs so many chains at a time, and the steps of each in order. After a failure no step begins."""
        with ThreadPoolExecutor(width) as threads:
            futures = [threads.submit(self._run_chain, chain) for chain in chains]
            began = time.monotonic()
            while wait(futures, timeout=60).not_done:
                names = ", ".join(sorted(self.running))
                print(f"        at work for {time.monotonic() - began:.0f} s: {names} ({self.logs})", flush=True)
        for future in futures:
            future.result()

    def _run_chain(self, chain: Sequence[Step]) -> None:
        for step in chain:
            if self.has_stopped:
                return
            if self._run_step(step, may_be_late=True).verdict == "failed" and step.name == "build":
                # The later steps would test an earlier build.
                self.keeps_going = False

    def _run_step(self, step: Step, may_be_late: bool) -> Outcome:
        log = self.logs / (re.sub(r"[^\w.]+", "-", step.name)[:200] + ".log")
        earlier = self.progress.outcome(step, log) if self.progress else None
        self.running.add(step.name)
        outcome = earlier or execute(step, log, self.interrupted.is_set)
        self.running.discard(step.name)
        undeclared = [(test, reason) for test, reason in outcome.findings.skipped if reason not in self.declared]
        with log.open("a") as output:
            for test, reason in undeclared:
                print(f"✘ {test} is left out for a reason that is not declared or not true: {reason}", file=output)
        if undeclared or (outcome.verdict == "late" and not may_be_late):
            outcome.verdict = "failed"
        self.outcomes.append(outcome)
        if self.progress:
            self.progress.record(outcome)
        text = report.progress(outcome)
        if outcome.verdict in ("failed", "late"):
            text += f"\n{report.details(outcome, self.options)}"
        print(text, flush=True)
        return outcome

    def repeat_late_steps(self) -> None:
        """Once, each alone, and only if nothing else went wrong."""
        for step in [outcome.step for outcome in self.outcomes if outcome.verdict == "late"]:
            if not self.has_failed:
                self.repetitions += 1
                self._run_step(step, may_be_late=False)
