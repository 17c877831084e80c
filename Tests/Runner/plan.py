"""Which steps a run has at each speed, and which of them share the machine."""

from __future__ import annotations

import os
import random
import re
import shutil
import subprocess
import sys
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Literal

from skips import NEEDS_MICROMAMBA, NEEDS_ROOT, UNSHARE, has_namespaces
from steps import REPOSITORY, Findings, Step, ends_as_late
from swift_events import read_events

Speed = Literal["quick", "drill", "usual", "full"]
Chain = Sequence[Step]
# Chains, and how many of them run at a time.
Phase = tuple[Sequence[Chain], int]

# The folders of Tests/System, the longest first.
AREAS = (
    "console",
    "drills",
    "security",
    "imports",
    "client",
    "shop",
    "backup",
    "services",
    "released",
    "kubernetes",
    "packaging",
    "compose",
)
# With --full these take longest.
LONG_AREAS = ("imports", "kubernetes", "security", "backup", "packaging")
DRILL_AREAS = ("console", "drills", "released")
# Each runs alone: its load takes two cores, and a node must catch up beside that.
HEAVY_FAULTS = ("faults postgres-away", "faults kafka-volume", "faults checkout")
LINTS = ("format", "scripts", "python", "node", "warnings", "deployment")
NAMES = (*AREAS, "unit", "simulator", "faults", "runner", "lint", "upgrades", "engine", "mutants", "pictures")
# An area runs up to three clusters, whose ports are ten apart.
PORTS_OF_AN_AREA = 30

# The test targets that mostly calculate, those that keep a database busy, and those that wait for brokers. Each
# group has a process, and so have the log's tests and the others: a test that waits would not get a thread back
# from those that calculate.
CALCULATING = (
    "Raft|RaftSimulator|Identity|Ledger|LedgerSimulator|Detection|Training|Generator|Security|Basics|Backup"
    "|Tables|Released|DiskStore"
)
# The suites of other targets that calculate for many seconds.
CALCULATING_SUITES = "A business in a closed loop|LifeEvaluationTests|TransactionParserFuzzTests"
STORING = "LedgerStore|Postgres"
STREAMING = "Kafka|KafkaIngest|Deliveries"
# The targets and suites that take minutes without optimisation, or wait for brokers.
NOT_QUICK = (
    "Training|Detection|Generator|RaftSimulator|LedgerSimulator|Identity|LedgerStore|Kafka|KafkaIngest|Chaos|Released"
)
NOT_QUICK_SUITES = (
    f"{CALCULATING_SUITES}|ImportUndoTests|The history of a model's scores"
    r"|^LedgerTests\.(ModelInput|Import|CacheSize|Counter)Tests"
)


@dataclass(frozen=True)
class Plan:
    speed: Speed
    seed: int
    lints: bool
    # The first words of the steps' names; empty for all that the speed has.
    only: Sequence[str]
    # A part of the names of the tests.
    word: str
    scratch: Path
    port_offset: int

    @property
    def _configuration(self) -> str:
        """A debug build compiles only the files that a change concerns."""
        return "debug" if self.speed == "quick" else "release"

    @property
    def _built(self) -> Path:
        return REPOSITORY / ".build" / self._configuration

    @property
    def _template(self) -> Path:
        return self.scratch / "postgres"

    def _wants(self, name: str) -> bool:
        if self.only:
            return name in self.only
        if self.speed == "quick":
            return name in ("unit", "drills") or (name == "lint" and self.lints)
        if self.speed == "drill":
            return name in DRILL_AREAS
        if name in ("upgrades", "engine", "mutants"):
            return self.speed == "full"
        return self.lints if name == "lint" else name != "pictures"

    @property
    def _wants_current_librdkafka(self) -> bool:
        """Whether unit tests are repeated with the library of the image."""
        return self._wants("unit") and self.speed != "quick" and not self.word

    def phases(self) -> Iterator[Phase]:
        """A phase is planned when the one before has ended, because it may ask what that one has built."""
        cores = os.cpu_count() or 2
        areas = [self._area(name) for name in (*AREAS, "pictures") if self._wants(name)]
        lints = {name: self._lint(name) for name in LINTS if self._wants("lint") and self.word in name}
        tools = ["system"] * (bool(areas) and self.speed != "quick") + ["lint"] * bool(lints)
        tools += ["kubernetes"] * (self.speed == "full" and self._wants("kubernetes") and has_namespaces())
        tools += ["compose"] * (self._wants("compose") and has_namespaces())
        tools += ["engine"] * self._wants("engine")
        tools += ["kafka"] * (self._wants("security") or self._wants_current_librdkafka)
        yield [[self._shell("packages", "install_test_packages", *tools, self.speed)]], 1

        # A build leaves a core idle while modules wait for each other. What needs no program takes that time.
        builds_all = any(map(self._wants, ("unit", "simulator", "faults", "upgrades")))
        build = self._shell("build", "build_for_tests", self._configuration, *["--all"] * builds_all)
        beside = [self._shell(f"tools {name}", f"install_{name}_tools") for name in tools]
        beside += [self._shell("tools postgres", "make_postgres_template", str(self._template))] * bool(areas)
        beside += [lints.pop(name) for name in ("format", "scripts", "python", "node") if name in lints]
        beside += [self._area("runner", "Tests/Runner")] * self._wants("runner")
        yield [[] if self.speed == "drill" else [build], beside], 2

        # A copy, so that a build does not replace the program while nodes start.
        shutil.copy(os.environ.get("REDOUBT_BINARY", self._built / "redoubt"), self.scratch / "redoubt")
        is_full = self.speed == "full"
        areas.sort(key=lambda step: is_full and step.name not in LONG_AREAS)
        simulators = list(self._simulators()) * self._wants("simulator")
        steps = areas + list(self._units()) * self._wants("unit") + simulators * (not is_full)
        yield [[step] for step in (*steps, *lints.values())], min(cores * 3 // 2, 8)

        if self._wants("faults"):
            # The longest ones come last in the list, and should begin first.
            faults = list(self._faults())[::-1]
            if self.word in "disasters":
                # The short form follows the quick scenario, while `everything` still runs.
                faults.insert(0 if is_full else len(faults), self._disasters())
            yield [[step] for step in faults if step.name not in HEAVY_FAULTS], cores
            yield [[step] for step in faults if step.name in HEAVY_FAULTS], 1

        # A mutant compiles few files, and leaves a core idle. What only calculates takes that time.
        upgrades = list(self._upgrades()) * self._wants("upgrades")
        yield [[self._mutants()] * self._wants("mutants"), simulators * is_full + [old for old, _ in upgrades]], 2
        recalls = [self._recall() for _, upgrade in upgrades if upgrade.name == "upgrades 0.3.0"]
        yield [[upgrade for _, upgrade in upgrades] + recalls], 1
        yield [[self._engine()] * self._wants("engine")], 1

    def _shell(self, name: str, *words: str) -> Step:
        """Runs a function of tools.sh."""
        command = ["bash", "-euo", "pipefail", "-c", 'source Tests/Runner/tools.sh; "$@"', "bash", *words]
        return Step(name, command, limit_minutes=60)

    def _lint(self, name: str) -> Step:
        return Step(f"lint {name}", [".ci/lint", name], self._environment())

    def _environment(self) -> dict[str, str]:
        found = {"REDOUBT_BINARY": str(self.scratch / "redoubt"), "REDOUBT_TEST_SEED": str(self.seed)}
        return found | {"TMPDIR": str(self.scratch)} | ({"REDOUBT_TEST_FULL": "1"} if self.speed == "full" else {})

    def _area(self, name: str, folder: str | None = None) -> Step:
        folder = folder or f"Tests/System/{'console' if name == 'pictures' else name}"
        word = self.word or ("FirstPayment.test_directly" if self.speed == "quick" and not self.only else "")
        command = [sys.executable, "Tests/Runner/area.py", folder, "-k", word]
        command += ["--files", "pictures.py"] * (name == "pictures")
        paths = [REPOSITORY / "Tests/System/harness", REPOSITORY / "clients/python/src"]
        # For the driver of the browser.
        paths += [REPOSITORY / "Tests/System/console"] * (name == "shop")
        environment = self._environment() | {
            "PYTHONPATH": ":".join([*map(str, paths), os.environ["REDOUBT_TEST_PACKAGES"]]),
            "REDOUBT_TEST_POSTGRES_TEMPLATE": str(self._template),
            "REDOUBT_TEST_PORT_OFFSET": str(self.port_offset + PORTS_OF_AN_AREA * [*AREAS, name].index(name)),
        }
        lack = None
        if name == "kubernetes":
            command[:0] = UNSHARE
            if not shutil.which("kustomize") and not shutil.which("micromamba"):
                lack = NEEDS_MICROMAMBA
            lack = lack if has_namespaces() else NEEDS_ROOT
        if name == "compose":
            command[:0] = UNSHARE
            lack = None if shutil.which("micromamba") else NEEDS_MICROMAMBA
            lack = lack if has_namespaces() else NEEDS_ROOT
        limit = 120 if self.speed == "full" else 30
        return Step(name, command, environment, selector="--test", is_late=ends_as_late, lack=lack, limit_minutes=limit)

    def _units(self) -> Iterator[Step]:
        def targets(names: str) -> str:
            return rf"^({names})Tests\."

        calculating = f"{targets(CALCULATING)}|{CALCULATING_SUITES}"
        groups = {
            "unit storing": ["--filter", targets(STORING)],
            "unit streaming": ["--filter", targets(STREAMING)],
            "unit others": ["--skip", calculating + "|" + targets(f"{STORING}|{STREAMING}|RaftLog")],
            "unit calculating": ["--filter", calculating],
            "unit log": ["--filter", targets("RaftLog")],
        }
        if self._wants_current_librdkafka:
            groups["unit librdkafka"] = ["--filter", targets("Kafka|KafkaIngest" if self.speed == "full" else "Kafka")]
        if self.word:
            groups = {"unit": ["--filter", re.escape(self.word).replace(r"\ ", " ")]}
        for name, words in groups.items():
            events = self.scratch / f"{name}.events"
            command = [self._built / "redoubtPackageTests.xctest", "--testing-library", "swift-testing", *words]
            if self.speed == "quick" and not self.word:
                command += ["--skip", f"{targets(NOT_QUICK)}|{NOT_QUICK_SUITES}"]
            command += ["--event-stream-output-path", events, "--event-stream-version", "0"]
            # A test's deadline also runs while it waits for its turn, so only a few run at a time.
            environment = {"REDOUBT_TEST_SEED": str(self.seed), "SWT_EXPERIMENTAL_MAXIMUM_PARALLELIZATION_WIDTH": "8"}
            lack = None
            if name == "unit librdkafka":
                environment["LD_LIBRARY_PATH"] = os.environ["REDOUBT_TEST_LIBRDKAFKA"]
                lack = None if shutil.which("micromamba") else NEEDS_MICROMAMBA

            def read(_: Path, events: Path = events) -> Findings:
                return read_events(events)

            yield Step(name, command, environment, read, "--filter", lack=lack)

    def _simulators(self) -> Iterator[Step]:
        for name, count, words in (("raft", 500, []), ("ledger", 100, ["--ledger"])):
            seeds = f"{self.seed}..{self.seed + count * (20 if self.speed == 'full' else 1) - 1}"
            if self.word in name:
                command = [self._built / "redoubt-sim", *words, "--seeds", seeds]
                yield Step(f"simulator {name}", command, limit_minutes=60 if self.speed == "full" else 30)

    def _mutants(self) -> Step:
        script = 'source Tests/Runner/tools.sh; speed_up_compilers; exec chaos/mutants/run "$@"'
        words = ["--seconds", "900", "--seeds", "1000", *["--only", self.word] * bool(self.word)]
        return Step("mutants", ["bash", "-euc", script, "bash", *words], limit_minutes=180)

    def _chaos(self, name: str, number: int, words: list[object], is_loopback: bool) -> Step:
        """Runs with different numbers have different networks and ports."""
        program = self._built / "redoubt-chaos"
        place = ["--world", (self.port_offset // 10 + number) % 100, "--home", self.scratch / f"faults-{number}"]
        place += ["--loopback"] * is_loopback
        command, clean_up = [program, *words, *place], [program, "clean", *place]
        lack = None if is_loopback or has_namespaces() else NEEDS_ROOT
        return Step(name, command, self._environment(), is_late=chaos_is_late, clean_up=clean_up, lack=lack)

    def _faults(self) -> Iterator[Step]:
        listing = subprocess.check_output([self._built / "redoubt-chaos", "list"], text=True)
        scenarios = [line.split()[:2] for line in listing.splitlines()]
        chosen = random.Random(self.seed).sample([name for name, mark in scenarios if mark == "quick"], 1)
        for number, (name, _) in enumerate(scenarios):
            # It needs no root, so that every user's run has a scenario.
            is_volume = name == "kafka-volume"
            is_usual = name in (*chosen, "everything", "checkout-short") or (is_volume and not has_namespaces())
            if self.word in name and (is_usual or self.speed == "full" or self.word):
                words = ["run", name, "--seed", self.seed, "--output", REPOSITORY / ".build/test-logs/faults"]
                words += ["--minutes", 0.5] * (is_volume and self.speed != "full")
                is_shortened = name == "everything" and self.speed != "full"
                words += ["--minutes", 0.6] * is_shortened
                step = self._chaos(f"faults {name}", number, words, is_loopback=is_volume or "checkout" in name)
                if is_shortened:
                    step.environment["REDOUBT_CHAOS_NO_UNDO"] = "1"
                yield step

    def _disasters(self) -> Step:
        """It has the ports of the first area, which has ended by then."""
        command = ["chaos/disasters", "--seed", self.seed, "--output", REPOSITORY / ".build/test-logs/faults"]
        command += ["--minutes", 15] if self.speed == "full" else ["--short"]
        environment = self._environment() | {"REDOUBT_TEST_PORT_OFFSET": str(self.port_offset)}
        return Step("faults disasters", command, environment)

    def _recall(self) -> Step:
        """It needs the program of 0.3.0, and has the ports of the first area."""
        environment = self._environment() | {
            "PYTHONPATH": str(REPOSITORY / "Tests/System/harness"),
            "REDOUBT_TEST_PORT_OFFSET": str(self.port_offset),
            "REDOUBT_TEST_RELEASED": str(self.scratch / "redoubt-0.3.0"),
        }
        command = [sys.executable, "Tests/Runner/area.py", "Tests/System/upgrades"]
        return Step("upgrades 0.3.0 recall", command, environment)

    def _engine(self) -> Step:
        """It runs alone, because its emulated machine takes two cores."""
        environment = self._environment() | {"PYTHONPATH": str(REPOSITORY / "Tests/System/harness")}
        command = [sys.executable, "Tests/Runner/area.py", "Tests/System/engine", "-k", self.word]
        return Step("engine", command, environment, selector="--test", is_late=ends_as_late, limit_minutes=120)

    def _upgrades(self) -> Iterator[tuple[Step, Step]]:
        """For each release, its build and the upgrade from it."""
        for store in sorted(REPOSITORY.glob(f"Tests/ReleasedTests/*{self.word}*/store.tar.xz")):
            version = store.parent.name
            released = self.scratch / f"redoubt-{version}"
            build = ["bash", "-ec", 'program=$(chaos/released "$1"); cp "$program" "$2"', "bash", version, released]
            length: list[object] = ["--rounds", 2] if self.speed == "full" else ["--short"]
            yield (
                Step(f"upgrades {version} build", build, limit_minutes=60),
                self._chaos(f"upgrades {version}", 0, ["upgrade", "--from", released, *length], is_loopback=True),
            )


def chaos_is_late(status: int, log: Path) -> bool:
    """`redoubt-chaos upgrade` ends with 1 for every failure, and lists them in one line."""
    only_slow = re.search(r"(?m)^FAIL: no payment took more than \d+ ms longer than disk and cores$", log.read_text())
    return ends_as_late(status, log) or bool(only_slow)
