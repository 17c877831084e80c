"""Which steps a run has at each speed, and which of them share the machine."""

from __future__ import annotations

import os
import random
import re
import shutil
import subprocess
import sys
from collections.abc import Iterator, Sequence, Set
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Literal

import units
from releases import RELEASES, released_program
from skips import NEEDS_MICROMAMBA, NEEDS_RELEASE, NEEDS_ROOT, UNSHARE, has_namespaces
from steps import REPOSITORY, Findings, Step
from swift_events import read_events

Speed = Literal["quick", "drill", "usual", "full"]
Chain = Sequence[Step]
# Chains, and how many of them run at a time.
Phase = tuple[Sequence[Chain], int]

# The folders of Tests/System, the longest first.
AREAS = (
    "drills",
    "console",
    "released",
    "services",
    "security",
    "imports",
    "client",
    "backup",
    "shop",
    "packaging",
    "kubernetes",
    "compose",
)
# So many of them take longer than the unit tests.
LONGEST_AREAS = 4
# With --full these take longest.
LONG_AREAS = ("imports", "kubernetes", "security", "backup", "packaging")
DRILL_AREAS = ("console", "drills", "released")
# Each runs alone: its load takes two cores, and a node must catch up beside that.
HEAVY_FAULTS = ("faults postgres-away", "faults kafka-volume", "faults checkout")
LINTS = ("format", "scripts", "python", "node", "warnings", "deployment")
NAMES = (*AREAS, "unit", "simulator", "faults", "upgrades", "docs", "runner", "lint", "engine", "mutants", "pictures")
# After the numbers of the fault scenarios, whose networks and ports it must not share.
UPGRADE_WORLD = 60
TEST_BUILD = REPOSITORY / ".build/tests/release"
RELEASE_BUILD = REPOSITORY / ".build/release"
# How many seeds the simulators get at each speed.
SEEDS = {
    "raft": {"quick": 0, "usual": 500, "full": 10_000},
    "ledger": {"quick": 5, "usual": 100, "full": 2_000},
}
# The exit code of `redoubt-chaos run` if nothing is wrong but what a busy machine can cause.
LATE = 3
# An area runs up to three clusters, whose ports are ten apart.
PORTS_OF_AN_AREA = 30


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
    # The targets whose unit tests run.
    targets: Set[str]

    @property
    def _built(self) -> Path:
        """Only --full holds the program to time limits, and so only --full needs the build of a release."""
        if self.speed == "drill":
            programs = [folder / "redoubt" for folder in (TEST_BUILD, RELEASE_BUILD) if (folder / "redoubt").exists()]
            return max(programs, key=os.path.getmtime, default=TEST_BUILD / "redoubt").parent
        return RELEASE_BUILD if self.speed == "full" else TEST_BUILD

    @property
    def _template(self) -> Path:
        return self.scratch / "postgres"

    def _wants(self, name: str) -> bool:
        if self.only:
            return name in self.only
        if self.speed == "quick":
            return name in ("unit", "simulator", "drills", "docs") or (name == "lint" and self.lints)
        if self.speed == "drill":
            return name in DRILL_AREAS
        if name in ("engine", "mutants"):
            return self.speed == "full"
        return self.lints if name == "lint" else name != "pictures"

    @property
    def _wants_current_librdkafka(self) -> bool:
        """Whether unit tests are repeated with the library of the image."""
        return self._wants("unit") and self.speed != "quick" and not self.word

    def phases(self) -> Iterator[Phase]:
        """A phase is planned when the one before has ended, because it may ask what that one has built."""
        cores = os.cpu_count() or 2
        is_full = self.speed == "full"
        areas = [self._area(name) for name in (*AREAS, "pictures") if self._wants(name)]
        lints = {name: self._lint(name) for name in LINTS if self._wants("lint") and self.word in name}
        tools = ["system"] * (bool(areas) and self.speed != "quick") + ["lint"] * bool(lints)
        tools += ["docs"] * self._wants("docs")
        tools += ["kubernetes"] * (is_full and self._wants("kubernetes") and has_namespaces())
        tools += ["compose"] * (self._wants("compose") and has_namespaces())
        tools += ["engine"] * self._wants("engine")
        tools += ["kafka"] * (self._wants("security") or self._wants_current_librdkafka)
        yield [[self._shell("packages", "install_test_packages", *tools, self.speed)]], 1

        # A build leaves a core idle while modules wait for each other. What needs no program takes that time.
        build = self._shell("build", "build_for_tests", "release" if is_full else "tests")
        beside = [self._shell(f"tools {name}", f"install_{name}_tools") for name in tools]
        beside += [self._shell("tools postgres", "make_postgres_template", str(self._template))] * bool(areas)
        beside += [lints.pop(name) for name in ("format", "scripts", "python", "node") if name in lints]
        beside += [self._area("runner", "Tests/Runner")] * self._wants("runner")
        beside += [self._docs("pages", "test_*.py")] * (self._wants("docs") and self.word in "pages")
        needs_build = self.speed != "drill" and not self._needs_no_program
        yield [[build] * needs_build, beside], 2
        if self._needs_no_program:
            return

        # A copy, so that a build does not replace the program while nodes start.
        shutil.copy(os.environ.get("REDOUBT_BINARY", self._built / "redoubt"), self.scratch / "redoubt")
        areas.sort(key=lambda step: is_full and step.name not in LONG_AREAS)
        simulators = list(self._simulators()) * self._wants("simulator")
        # The longest ones come last in the list, and should begin first.
        faults = list(self._faults())[::-1] if self._wants("faults") else []
        faults[:0] = [self._disasters()] * (self._wants("faults") and self.word in "disasters")
        upgrades = list(self._upgrades()) * self._wants("upgrades")
        last = [self._docs("commands", "check_commands.py")] * (self._wants("docs") and self.word in "commands")
        last += lints.values()
        unit_tests = list(self._units()) * self._wants("unit")
        width = min(cores * 3 // 2, 8)
        if not is_full:
            # Nothing has a time limit, so all steps share the machine. The unit tests keep many threads busy: they come
            # after the fault scenarios, which prove too little if their clients get no processor time.
            chains: list[Chain] = [[step] for step in faults if step.name not in HEAVY_FAULTS]
            chains += upgrades
            chains += [[step] for step in (*areas[:LONGEST_AREAS], *unit_tests, *last, *areas[LONGEST_AREAS:])]
            chains += [[step] for step in simulators]
            yield chains, width
            yield [[step] for step in faults if step.name in HEAVY_FAULTS], 1
            return

        yield [[step] for step in (*areas, *unit_tests, *last)], width
        yield [[step] for step in faults if step.name not in HEAVY_FAULTS], cores
        yield [[step] for step in faults if step.name in HEAVY_FAULTS], 1
        # A mutant compiles few files, and leaves a core idle. What only calculates takes that time.
        yield [[self._mutants()] * self._wants("mutants"), simulators + [chain[0] for chain in upgrades]], 2
        yield [[step for chain in upgrades for step in chain[1:]]], 1
        yield [[self._engine()] * self._wants("engine")], 1

    @property
    def _needs_no_program(self) -> bool:
        parts = {"docs": ("pages",), "lint": ("format", "scripts", "python", "node")}
        return bool(self.only) and all(name == "runner" or self.word in parts.get(name, ()) for name in self.only)

    def _shell(self, name: str, *words: str) -> Step:
        """Runs a function of tools.sh."""
        command = ["bash", "-euo", "pipefail", "-c", 'source Tests/Runner/tools.sh; "$@"', "bash", *words]
        return Step(name, command, limit_minutes=60, prepares=True)

    def _lint(self, name: str) -> Step:
        return Step(f"lint {name}", [".ci/lint", name], self._environment())

    def _environment(self) -> dict[str, str]:
        found = {"REDOUBT_BINARY": str(self.scratch / "redoubt"), "REDOUBT_TEST_SEED": str(self.seed)}
        return found | {"TMPDIR": str(self.scratch)} | ({"REDOUBT_TEST_FULL": "1"} if self.speed == "full" else {})

    def _ports(self, name: str) -> str:
        """The offset of an area. The other steps with clusters share the one after the last area."""
        return str(self.port_offset + PORTS_OF_AN_AREA * [*AREAS, name].index(name))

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
            "REDOUBT_TEST_PORT_OFFSET": self._ports(name),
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
        return Step(name, command, environment, has_tests=True, lack=lack, limit_minutes=limit)

    def _docs(self, name: str, files: str) -> Step:
        """The check of commands finds the other programs beside redoubt."""
        environment = self._environment() | {
            "REDOUBT_BINARY": str(self._built / "redoubt"),
            "PYTHONPATH": os.environ["REDOUBT_TEST_MARKDOWN"],
        }
        command = [sys.executable, "Tests/Runner/area.py", "Tests/Documentation", "--files", files]
        return Step(f"docs {name}", command, environment)

    @property
    def unit_groups(self) -> list[units.Group]:
        """Empty unless whole targets run."""
        return list(units.groups(self.targets)) if self._wants("unit") and not self.word else []

    def _units(self) -> Iterator[Step]:
        for group in self.unit_groups:
            yield self._unit(f"unit {group.name}", group.options)
        if self.word:
            yield self._unit("unit", ["--filter", re.escape(self.word).replace(r"\ ", " ")])
        if self._wants_current_librdkafka:
            targets = units.targets_of("Kafka KafkaIngest" if self.speed == "full" else "Kafka")
            lack = None if shutil.which("micromamba") else NEEDS_MICROMAMBA
            step = self._unit("unit librdkafka", units.whole_targets("librdkafka", targets).options, lack)
            step.environment["LD_LIBRARY_PATH"] = os.environ["REDOUBT_TEST_LIBRDKAFKA"]
            yield step

    def _unit(self, name: str, options: Sequence[str], lack: str | None = None) -> Step:
        events = self.scratch / f"{name}.events"
        command = [self._built / "redoubtPackageTests.xctest", "--testing-library", "swift-testing", *options]
        command += ["--event-stream-output-path", events, "--event-stream-version", "0"]
        # A test's deadline also runs while it waits for its turn, so only a few run at a time.
        environment = {"REDOUBT_TEST_SEED": str(self.seed), "SWT_EXPERIMENTAL_MAXIMUM_PARALLELIZATION_WIDTH": "8"}
        if self.speed == "quick" and not self.word:
            environment["REDOUBT_TEST_QUICK"] = "1"

        def read(_: Path) -> Findings:
            return read_events(events)

        return Step(name, command, environment, read, has_tests=True, lack=lack)

    def _simulators(self) -> Iterator[Step]:
        for name, counts in SEEDS.items():
            count = counts.get(self.speed, counts["usual"])
            if count and self.word in name:
                command = [self._built / "redoubt-sim", *["--ledger"] * (name == "ledger")]
                command += ["--seeds", f"{self.seed}..{self.seed + count - 1}"]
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
        command = [program, *words, *place, *["--untimed"] * (self.speed != "full")]
        clean_up = [program, "clean", *place]
        lack = None if is_loopback or has_namespaces() else NEEDS_ROOT
        return Step(name, command, self._environment(), is_late=chaos_is_late, clean_up=clean_up, lack=lack)

    def _faults(self) -> Iterator[Step]:
        listing = subprocess.check_output([self._built / "redoubt-chaos", "list"], text=True)
        scenarios = [line.split()[:2] for line in listing.splitlines()]
        others = [name for name, mark in scenarios if mark == "quick" and name != "partition-leader"]
        usual = ("everything", "checkout-short", "partition-leader", random.Random(self.seed).choice(others))
        for number, (name, _) in enumerate(scenarios):
            # It needs no root, so that every user's run has a scenario.
            is_volume = name == "kafka-volume"
            is_usual = name in usual or (is_volume and not has_namespaces())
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
        command = ["chaos/disasters", "--seed", self.seed, "--output", REPOSITORY / ".build/test-logs/faults"]
        command += ["--minutes", 15] if self.speed == "full" else ["--short"]
        environment = self._environment() | {"REDOUBT_TEST_PORT_OFFSET": self._ports("disasters")}
        return Step("faults disasters", command, environment)

    def _recall(self) -> Step:
        """It needs the program of 0.3.0."""
        environment = self._environment() | {
            "PYTHONPATH": str(REPOSITORY / "Tests/System/harness"),
            "REDOUBT_TEST_PORT_OFFSET": self._ports("recall"),
            "REDOUBT_TEST_RELEASED": str(released_program("0.3.0")),
        }
        command = [sys.executable, "Tests/Runner/area.py", "Tests/System/upgrades"]
        return Step("upgrades 0.3.0 recall", command, environment)

    def _engine(self) -> Step:
        """It runs alone, because its emulated machine takes two cores."""
        environment = self._environment() | {"PYTHONPATH": str(REPOSITORY / "Tests/System/harness")}
        command = [sys.executable, "Tests/Runner/area.py", "Tests/System/engine", "-k", self.word]
        return Step("engine", command, environment, has_tests=True, limit_minutes=120)

    def _upgrades(self) -> Iterator[Chain]:
        """With --full, or for a release that is named, its build and the upgrade from it. Else the last release's."""
        builds = self.speed == "full" or bool(self.word)
        for version in [one for one in RELEASES if self.word in one] if builds else RELEASES[-1:]:
            released = released_program(version)
            length: list[object] = ["--rounds", 2] if self.speed == "full" else ["--short"]
            words = ["upgrade", "--from", released, *length]
            upgrade = self._chaos(f"upgrades {version}", UPGRADE_WORLD, words, is_loopback=True)
            if builds:
                build = Step(f"upgrades {version} build", ["chaos/released", version], limit_minutes=60, prepares=True)
                yield [build, upgrade, *[self._recall()] * (version == "0.3.0")]
            else:
                yield [upgrade if released.exists() else replace(upgrade, lack=NEEDS_RELEASE)]


def chaos_is_late(status: int, log: Path) -> bool:
    """`redoubt-chaos upgrade` ends with 1 for every failure, and lists them in one line."""
    only_slow = re.search(r"(?m)^FAIL: no payment took more than \d+ ms longer than disk and cores$", log.read_text())
    return status == LATE or bool(only_slow)
