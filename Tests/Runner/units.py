"""Which unit tests share a process.

A test that waits would not get a thread back from those that calculate. So the tests that mostly calculate, those that
keep a database busy, those that wait for brokers, those of the log and all others each have a process.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Set
from dataclasses import dataclass

CALCULATING = (
    "Raft RaftSimulator Identity Ledger LedgerSimulator Detection Training Generator Security Basics Backup Tables "
    "Released DiskStore"
)
STORING = "LedgerStore Postgres"
STREAMING = "Kafka KafkaIngest Deliveries"
LOG = "RaftLog"
# The suites of other targets that calculate for many seconds.
CALCULATING_SUITES = {
    "CommandsTests": "A business in a closed loop|LifeEvaluationTests",
    "CoordinatorTests": "TransactionParserFuzzTests",
}


@dataclass(frozen=True)
class Group:
    name: str
    # The test targets that have tests in it.
    targets: frozenset[str]
    # Those of Swift Testing, which select the tests.
    options: tuple[str, ...]


def targets_of(modules: str) -> frozenset[str]:
    return frozenset(f"{module}Tests" for module in modules.split())


def whole_targets(name: str, targets: Set[str], *more: str) -> Group:
    filters = [word for target in sorted(targets) for word in ("--filter", rf"^{re.escape(target)}\.")]
    return Group(name, frozenset(targets), (*filters, *more))


def groups(targets: Set[str]) -> Iterator[Group]:
    """Together they have each test of these targets once. The longest group comes first."""
    suites = {target: pattern for target, pattern in CALCULATING_SUITES.items() if target in targets}
    patterns = [rf"^{target}\..*({pattern})" for target, pattern in suites.items()]
    calculating = whole_targets("calculating", targets & targets_of(CALCULATING))
    filters = [word for pattern in patterns for word in ("--filter", pattern)]
    skips = [word for pattern in patterns for word in ("--skip", pattern)]
    found = [
        Group(calculating.name, calculating.targets | set(suites), (*calculating.options, *filters)),
        whole_targets("storing", targets & targets_of(STORING)),
        whole_targets("others", targets - targets_of(f"{CALCULATING} {STORING} {STREAMING} {LOG}"), *skips),
        whole_targets("streaming", targets & targets_of(STREAMING)),
        whole_targets("log", targets & targets_of(LOG)),
    ]
    return (group for group in found if group.targets)
