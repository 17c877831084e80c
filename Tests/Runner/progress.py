"""The steps that a long run has passed, so that the same command goes on where it was interrupted or has failed."""

from __future__ import annotations

import json
import threading
from dataclasses import asdict
from pathlib import Path
from typing import Any

from steps import Findings, Outcome, Step


class Progress:
    def __init__(self, file: Path, subject: str) -> None:
        """`subject` names what is tested: the sources and the seed. Results for another subject are dropped."""
        self._file = file
        self._subject = subject
        self._lock = threading.Lock()
        stored = json.loads(file.read_text()) if file.exists() else {}
        self._passed: dict[str, Any] = stored["passed"] if stored.get("subject") == subject else {}

    @property
    def count(self) -> int:
        return len(self._passed)

    def outcome(self, step: Step, log: Path) -> Outcome | None:
        """What an earlier run has found, if that passed."""
        earlier = self._passed.get(step.name)
        if earlier is None:
            return None
        skipped = [(test, reason) for test, reason in earlier["findings"]["skipped"]]
        findings = Findings(earlier["findings"]["passed"], skipped=skipped)
        return Outcome(step, "passed", earlier["seconds"], findings, log, is_earlier=True)

    def record(self, outcome: Outcome) -> None:
        with self._lock:
            if outcome.verdict == "passed" and not outcome.step.prepares and not outcome.step.lack:
                self._passed[outcome.step.name] = {"seconds": outcome.seconds, "findings": asdict(outcome.findings)}
            else:
                self._passed.pop(outcome.step.name, None)
            new = self._file.with_suffix(".new")
            new.write_text(json.dumps({"subject": self._subject, "passed": self._passed}))
            new.replace(self._file)

    def finish(self) -> None:
        """After a run in which everything has passed, the next one begins again."""
        self._file.unlink(missing_ok=True)
