"""Which steps a run has at each speed, and which of them share the machine."""

from __future__ import annotations

import os
import re
import shutil
import sys
from collections.abc import Iterator, Sequence, Set
from dataclasses import dataclass
from pathlib import Path

import faults
import units
from run import AREAS, Run
from skips import NEEDS_MICROMAMBA, NEEDS_ROOT, UNSHARE, has_namespaces
from steps import REPOSITORY, Chain, Findings, Step
from swift_events import read_events

# Chains, and how many of them run at a time.
Phase = tuple[Sequence[Chain], int]

# So many of them take longer than the unit tests.
LONGEST_AREAS = 4
# With --full these take longest.
LONG_AREAS = ("imports", "kubernetes", "security", "backup", "packaging")
DRILL_AREAS = ("console", "drills", "released")
LINTS = ("format", "scripts", "python", "node", "warnings", "deployment")
ONLY_FULL = ("engine", "mutants", "allocations")
NAMES = (*AREAS, "unit", "simulator", "faults", "upgrades", "docs", "runner", "lint", *ONLY_FULL, "pictures")
# How many seeds the simulators get at each speed.
SEEDS = {
    "raft": {"quick": 0, "usual": 300, "full": 10_000},
    "ledger": {"quick": 5, "usual": 40, "full": 2_000},
}


@dataclass(frozen=True)
class Plan:
    run: Run
    lints: bool
    # The first words of the steps' names; empty for all that the speed has.
    only: Sequence[str]
    # The targets whose unit tests run.
    targets: Set[str]

    @property
    def _template(self) -> Path:
        return self.run.scratch / "postgres"

    def _wants(self, name: str) -> bool:
        if self.only:
            return name in self.only
        if self.run.speed == "quick":
            return name in ("unit", "simulator", "drills", "docs") or (name == "lint" and self.lints)
        if self.run.speed == "drill":
            return name in DRILL_AREAS
        if name in ONLY_FULL:
            return self.run.speed == "full"
        return self.lints if name == "lint" else name != "pictures"

    @property
    def _wants_current_librdkafka(self) -> bool:
        """Whether unit tests are repeated with the library of the image."""
        return self._wants("unit") and self.run.speed != "quick" and not self.run.word

    def phases(self) -> Iterator[Phase]:
        """A phase is planned when the one before has ended, because it may ask what that one has built."""
        cores = os.cpu_count() or 2
        is_full = self.run.speed == "full"
        areas = [self._area(name) for name in (*AREAS, "pictures") if self._wants(name)]
        lints = {name: self._lint(name) for name in LINTS if self._wants("lint") and self.run.word in name}
        tools = ["system"] * ((bool(areas) and self.run.speed != "quick") or self._wants("allocations"))
        tools += ["lint"] * bool(lints)
        tools += ["docs"] * self._wants("docs")
        tools += ["kubernetes"] * (is_full and self._wants("kubernetes") and has_namespaces())
        tools += ["compose"] * (self._wants("compose") and has_namespaces())
        tools += ["engine"] * self._wants("engine")
        tools += ["kafka"] * (self._wants("security") or self._wants_current_librdkafka)
        yield [[self._shell("packages", "install_test_packages", *tools, self.run.speed)]], 1

        # A build leaves a core idle while modules wait for each other. What needs no program takes that time.
        build = self._shell("build", "build_for_tests", "release" if is_full else "tests")
        beside = [self._shell(f"tools {name}", f"install_{name}_tools") for name in tools]
        beside += [self._shell("tools postgres", "make_postgres_template", str(self._template))] * bool(areas)
        beside += [lints.pop(name) for name in ("format", "scripts", "python", "node") if name in lints]
        beside += [self._area("runner", "Tests/Runner")] * self._wants("runner")
        beside += [self._docs("pages", "test_*.py")] * (self._wants("docs") and self.run.word in "pages")
        needs_build = self.run.speed != "drill" and not self._needs_no_program
        yield [[build] * needs_build, beside], 2
        if self._needs_no_program:
            return

        # A copy, so that a build does not replace the program while nodes start.
        shutil.copy(os.environ.get("REDOUBT_BINARY", self.run.built / "redoubt"), self.run.scratch / "redoubt")
        areas.sort(key=lambda step: is_full and step.name not in LONG_AREAS)
        simulators = list(self._simulators()) * self._wants("simulator")
        # The longest ones come last in the list, and should begin first.
        scenarios = list(faults.scenarios(self.run))[::-1] if self._wants("faults") else []
        wants_disasters = self.run.word in "disasters" and (is_full or bool(self.run.word))
        scenarios[:0] = [faults.disasters(self.run)] * (self._wants("faults") and wants_disasters)
        upgrades = list(faults.upgrades(self.run)) * self._wants("upgrades")
        last = [self._docs("commands", "check_commands.py")] * (self._wants("docs") and self.run.word in "commands")
        last += lints.values()
        unit_tests = list(self._units()) * self._wants("unit")
        width = min(cores * 3 // 2, 8)
        if not is_full:
            # Nothing has a time limit, so all steps share the machine. The unit tests keep many threads busy: they come
            # after the fault scenarios, which prove too little if their clients get no processor time.
            chains: list[Chain] = [[step] for step in scenarios if step.name not in faults.HEAVY]
            chains += upgrades
            chains += [[step] for step in (*areas[:LONGEST_AREAS], *unit_tests, *last, *areas[LONGEST_AREAS:])]
            chains += [[step] for step in simulators]
            yield chains, width
            yield [[step] for step in scenarios if step.name in faults.HEAVY], 1
            return

        yield [[step] for step in (*areas, *unit_tests, *last)], width
        yield [[step] for step in scenarios if step.name not in faults.HEAVY], cores
        yield [[step] for step in scenarios if step.name in faults.HEAVY], 1
        # A mutant compiles few files, and leaves a core idle. What only calculates takes that time.
        yield [[self._mutants()] * self._wants("mutants"), simulators + [chain[0] for chain in upgrades]], 2
        yield [[step for chain in upgrades for step in chain[1:]]], 1
        yield [[self._allocations()] * self._wants("allocations")], 1
        yield [[self._engine()] * self._wants("engine")], 1

    @property
    def _needs_no_program(self) -> bool:
        parts = {"docs": ("pages",), "lint": ("format", "scripts", "python", "node")}
        return bool(self.only) and all(name == "runner" or self.run.word in parts.get(name, ()) for name in self.only)

    def _shell(self, name: str, *words: str) -> Step:
        """Runs a function of tools.sh."""
        command = ["bash", "-euo", "pipefail", "-c", 'source Tests/Runner/tools.sh; "$@"', "bash", *words]
        return Step(name, command, limit_minutes=60, prepares=True)

    def _lint(self, name: str) -> Step:
        return Step(f"lint {name}", [".ci/lint", name], self.run.environment())

    def _area(self, name: str, folder: str | None = None) -> Step:
        folder = folder or f"Tests/System/{'console' if name == 'pictures' else name}"
        word = self.run.word or ("FirstPayment.test_directly" if self.run.speed == "quick" and not self.only else "")
        command = [sys.executable, "Tests/Runner/area.py", folder, "-k", word]
        command += ["--files", "pictures.py"] * (name == "pictures")
        paths = [REPOSITORY / "Tests/System/harness", REPOSITORY / "clients/python/src"]
        # For the driver of the browser.
        paths += [REPOSITORY / "Tests/System/console"] * (name == "shop")
        environment = self.run.environment() | {
            "PYTHONPATH": ":".join([*map(str, paths), os.environ["REDOUBT_TEST_PACKAGES"]]),
            "REDOUBT_TEST_POSTGRES_TEMPLATE": str(self._template),
            "REDOUBT_TEST_PORT_OFFSET": self.run.ports(name),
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
        limit = 120 if self.run.speed == "full" else 30
        return Step(name, command, environment, has_tests=True, lack=lack, limit_minutes=limit)

    def _docs(self, name: str, files: str) -> Step:
        """The check of commands finds the other programs beside redoubt."""
        environment = self.run.environment() | {
            "REDOUBT_BINARY": str(self.run.built / "redoubt"),
            "PYTHONPATH": os.environ["REDOUBT_TEST_MARKDOWN"],
        }
        command = [sys.executable, "Tests/Runner/area.py", "Tests/Documentation", "--files", files]
        return Step(f"docs {name}", command, environment)

    @property
    def unit_groups(self) -> list[units.Group]:
        """Empty unless whole targets run."""
        return list(units.groups(self.targets)) if self._wants("unit") and not self.run.word else []

    def _units(self) -> Iterator[Step]:
        for group in self.unit_groups:
            step = self._unit(f"unit {group.name}", group.options)
            if group.name == "calculating":
                # The program's allocator is faster than the system's. The other groups start many short processes.
                step.environment["LD_PRELOAD"] = os.environ["REDOUBT_TEST_ALLOCATOR"]
            yield step
        if self.run.word:
            yield self._unit("unit", ["--filter", re.escape(self.run.word).replace(r"\ ", " ")])
        if self._wants_current_librdkafka:
            targets = units.targets_of("Kafka KafkaIngest" if self.run.speed == "full" else "Kafka")
            lack = None if shutil.which("micromamba") else NEEDS_MICROMAMBA
            step = self._unit("unit librdkafka", units.whole_targets("librdkafka", targets).options, lack)
            step.environment["LD_LIBRARY_PATH"] = os.environ["REDOUBT_TEST_LIBRDKAFKA"]
            yield step

    def _unit(self, name: str, options: Sequence[str], lack: str | None = None) -> Step:
        events = self.run.scratch / f"{name}.events"
        command = [self.run.built / "redoubtPackageTests.xctest", "--testing-library", "swift-testing", *options]
        command += ["--event-stream-output-path", events, "--event-stream-version", "0"]
        # A test's deadline also runs while it waits for its turn, so only a few run at a time.
        environment = {"REDOUBT_TEST_SEED": str(self.run.seed), "SWT_EXPERIMENTAL_MAXIMUM_PARALLELIZATION_WIDTH": "8"}
        if self.run.speed != "full" and not self.run.word:
            environment["REDOUBT_TEST_SHORT"] = "1"

        def read(_: Path) -> Findings:
            return read_events(events)

        return Step(name, command, environment, read, has_tests=True, lack=lack)

    def _simulators(self) -> Iterator[Step]:
        for name, counts in SEEDS.items():
            count = counts.get(self.run.speed, counts["usual"])
            if count and self.run.word in name:
                command = [self.run.built / "redoubt-sim", *["--ledger"] * (name == "ledger")]
                command += ["--seeds", f"{self.run.seed}..{self.run.seed + count - 1}"]
                yield Step(f"simulator {name}", command, limit_minutes=60 if self.run.speed == "full" else 30)

    def _mutants(self) -> Step:
        script = 'source Tests/Runner/tools.sh; speed_up_compilers; exec chaos/mutants/run "$@"'
        words = ["--seconds", "900", "--seeds", "1000", *["--only", self.run.word] * bool(self.run.word)]
        return Step("mutants", ["bash", "-euc", script, "bash", *words], limit_minutes=180)

    def _allocations(self) -> Step:
        environment = self.run.environment() | {
            "PYTHONPATH": os.environ["REDOUBT_TEST_PACKAGES"],
            "REDOUBT_PORT_OFFSET": self.run.ports("allocations"),
        }
        lack = None if self.run.speed == "full" else "it needs the optimised build of --full"
        return Step("allocations", [sys.executable, "Benchmarks/allocations.py"], environment, lack=lack)

    def _engine(self) -> Step:
        """It runs alone, because its emulated machine takes two cores."""
        environment = self.run.environment() | {"PYTHONPATH": str(REPOSITORY / "Tests/System/harness")}
        command = [sys.executable, "Tests/Runner/area.py", "Tests/System/engine", "-k", self.run.word]
        return Step("engine", command, environment, has_tests=True, limit_minutes=120)
