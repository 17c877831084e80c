"""Reads what Swift Testing reports of a run."""

from __future__ import annotations

import json
from contextlib import suppress
from pathlib import Path

from steps import Findings


def read_events(file: Path) -> Findings:
    """A test that began and did not end has failed, and so has a run without tests."""
    found = Findings()
    functions: set[str] = set()
    began, ended, faulty = set(), set(), set()
    for line in file.read_text(errors="replace").splitlines() if file.exists() else []:
        # A crash cuts the last line.
        with suppress(json.JSONDecodeError):
            payload = json.loads(line)["payload"]
            kind, test = payload["kind"], payload.get("testID", "")
            if kind == "function":
                functions.add(payload["id"])
            elif kind == "testStarted":
                began.add(test)
            elif kind == "testEnded":
                ended.add(test)
            elif kind == "issueRecorded":
                faulty.add(test)
            elif kind in ("testSkipped", "testCancelled", "testCaseCancelled"):
                reason = payload["messages"][0]["text"].partition("skipped: ")[2].strip('"')
                found.skipped.append((name(test), reason or "no reason"))
    failed = faulty | ((began - ended) & functions)
    found.passed = len((ended & functions) - failed)
    found.failed = sorted(map(name, failed)) if functions else ["no test is selected"]
    return found


def name(test: str) -> str:
    """Without its place in the source."""
    return test.rpartition("/")[0] if ".swift:" in test else test
