"""Which unit tests a change concerns.

A test target depends on its own folder, on those of all modules that it imports directly or through others, and on
Package.swift. The runner keeps a fingerprint of all that for each target that has passed. A target whose fingerprint is
another one now must run again. So "changed" means "since its tests last passed here", whatever was committed, stashed
or merged meanwhile.
"""

from __future__ import annotations

import json
import re
from collections import defaultdict
from collections.abc import Iterable, Mapping
from pathlib import Path

from sources import fingerprint

# Sources/Store/Ledger, Tests/Store/LedgerTests, Tests/Support/TestSupport and Tests/ReleasedTests.
MODULE = re.compile(r"(?:Sources/[^/]+/([^/]+)|Tests/Support/([^/]+)|Tests/(?:[^/]+/)??([^/]+Tests))/")
IMPORT = re.compile(
    r"(?m)^[ \t]*(?:@\w+ +)*(?:\w+ +)?import +(?:(?:struct|class|enum|func|protocol|typealias) +)?(\w+)"
)
# Such tests read pages, examples or models, which belong to no module.
READS_FILES = re.compile(r"\brepositoryRoot\b|#filePath")
# What a target depends on without an import: CEmbeddedFiles puts its files into the program, and ReleasedTests
# compares the interfaces that the listed sources define with those of the releases.
OTHER_INPUTS = {
    "ReleasedTests": ("Sources/Base/API/", "Sources/Server/", "Sources/CLI/", "Sources/Testing/redoubt-"),
    "CEmbeddedFiles": ("Sources/Base/API/openapi.yaml", "console/", "cluster/", "VERSION"),
}


def target_fingerprints(root: Path, digests: Mapping[str, str]) -> dict[str, str]:
    """For each test target, such as LedgerTests. `digests` has all files of the tree."""
    files: dict[str, set[str]] = defaultdict(set)
    imports: dict[str, set[str]] = defaultdict(set)
    readers: set[str] = set()
    loose: set[str] = set()
    for path in digests:
        match = MODULE.match(path)
        if not match:
            loose.add(path)
            continue
        module = match[1] or match[2] or match[3]
        files[module].add(path)
        if path.endswith(".swift"):
            text = (root / path).read_text(errors="replace")
            imports[module].update(IMPORT.findall(text))
            if READS_FILES.search(text):
                readers.add(module)
    for module, prefixes in OTHER_INPUTS.items():
        files[module].update(path for path in digests if path.startswith(prefixes))

    def inputs(target: str) -> Iterable[str]:
        found = {path for module in _closure(target, imports) for path in files.get(module, ())}
        if target in readers:
            found.update(path for path in loose if not path.endswith(".py"))
        return found | {"Package.swift"}

    targets = [module for module in files if module.endswith("Tests")]
    return {one: fingerprint(f"{path} {digests[path]}" for path in sorted(inputs(one))) for one in targets}


def _closure(target: str, imports: Mapping[str, set[str]]) -> set[str]:
    found: set[str] = set()
    waiting = [target]
    while waiting:
        module = waiting.pop()
        if module not in found:
            found.add(module)
            waiting += imports.get(module, ())
    return found


class Changes:
    """The test targets as they are before a build, so that an edit during the run counts as a change."""

    def __init__(self, root: Path, digests: Mapping[str, str]) -> None:
        self._file = root / ".build/passed-units.json"
        self._now = target_fingerprints(root, digests)
        self._passed: dict[str, str] = json.loads(self._file.read_text()) if self._file.exists() else {}

    @property
    def all_targets(self) -> set[str]:
        return set(self._now)

    @property
    def changed_targets(self) -> set[str]:
        return {target for target, now in self._now.items() if self._passed.get(target) != now}

    def record(self, passed: Iterable[str], failed: Iterable[str]) -> None:
        self._passed |= {target: self._now[target] for target in passed}
        for target in failed:
            self._passed.pop(target, None)
        new = self._file.with_suffix(".new")
        new.write_text(json.dumps(self._passed, indent=1, sort_keys=True))
        new.replace(self._file)
