"""cluster/test --quick runs the unit tests that a change concerns, and leaves none out."""

import random
import re
import subprocess
import tempfile
import unittest
from pathlib import Path

import units
from changes import IMPORT, OTHER_INPUTS, Changes
from sources import file_digests
from steps import REPOSITORY

TREE = {
    "Package.swift": "",
    ".gitignore": ".build",
    "docs/rules.md": "",
    "console/app.js": "",
    "Sources/Base/Basics/Bytes.swift": "",
    "Sources/Fraud/Detection/Rules/Rule.swift": "public import Basics",
    "Sources/Server/Gateway/Gateway.swift": "import CEmbeddedFiles\npackage import Detection",
    "Tests/Support/Fixture/Fixture.swift": "import Detection",
    "Tests/Base/BasicsTests/BytesTests.swift": "import Basics",
    "Tests/Fraud/DetectionTests/PageTests.swift": "import Detection\nlet page = repositoryRoot",
    "Tests/Server/GatewayTests/RouteTests.swift": "import Gateway",
    "Tests/Store/LedgerTests/LedgerTests.swift": "import Fixture",
    "Tests/ReleasedTests/NameTests.swift": "let root = #filePath",
}


class Selection(unittest.TestCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        subprocess.run(["git", "init", "-q", self.root], check=True)
        for path, text in (TREE | {".build/program": ""}).items():
            self.write(path, text)
        self.assertEqual(self.pass_changed(), "Basics Detection Gateway Ledger Released")

    def write(self, path, text):
        (self.root / path).parent.mkdir(parents=True, exist_ok=True)
        (self.root / path).write_text(text)

    def changes(self):
        return Changes(self.root, file_digests(self.root))

    def pass_changed(self):
        changes = self.changes()
        targets = changes.changed_targets
        changes.record(targets, [])
        return " ".join(sorted(target.removesuffix("Tests") for target in targets))

    def test_a_change_concerns_its_module_and_those_that_import_it(self):
        for path, expected in {
            "Sources/Fraud/Detection/Rules/Rule.swift": "Detection Gateway Ledger",
            "Sources/Server/Gateway/New.swift": "Gateway Released",
            "Tests/Support/Fixture/Fixture.swift": "Ledger",
            "Tests/Base/BasicsTests/BytesTests.swift": "Basics",
            "docs/rules.md": "Detection Released",
            "console/app.js": "Detection Gateway Released",
            "Package.swift": "Basics Detection Gateway Ledger Released",
            ".build/program": "",
        }.items():
            self.write(path, TREE.get(path, "") + "\n// changed")
            self.assertEqual(self.pass_changed(), expected, path)

    def test_a_deleted_file_is_a_change(self):
        subprocess.run(["git", "-C", self.root, "add", "."], check=True)
        (self.root / "Sources/Base/Basics/Bytes.swift").unlink()
        self.assertEqual(self.pass_changed(), "Basics Detection Gateway Ledger")

    def test_a_target_runs_until_it_has_passed(self):
        self.changes().record([], ["GatewayTests"])
        self.assertEqual([self.pass_changed(), self.pass_changed()], ["Gateway", ""])

    def test_an_edit_during_the_run_is_a_change(self):
        changes = self.changes()
        self.write("Sources/Server/Gateway/Gateway.swift", "")
        changes.record(changes.all_targets, [])
        self.assertEqual(self.pass_changed(), "Gateway Released")

    def test_every_form_of_an_import_is_found(self):
        for _ in range(200):
            modules = [f"Module{number}" for number in range(random.randrange(5))]
            lines = [
                random.choice(["", "    "])
                + random.choice(["", "@preconcurrency ", "@_exported "])
                + random.choice(["", "public ", "package "])
                + random.choice([f"import {module}", f"import struct {module}.Thing"])
                for module in modules
            ]
            text = "\n".join([*lines, "/// An import of a file.", "let imported = try store.import(file)"])
            self.assertEqual(IMPORT.findall(text), modules)


class ThisRepository(unittest.TestCase):
    def test_each_test_target_of_the_package_is_in_a_group(self):
        manifest = (REPOSITORY / "Package.swift").read_text()
        declared = {f"{name}Tests" for name in re.findall(r'\.tests\(\s*"\w+/(\w+)"', manifest)}
        declared |= set(re.findall(r'\.testTarget\(\s*name: "(\w+)"', manifest))
        targets = Changes(REPOSITORY, file_digests(REPOSITORY)).all_targets
        self.assertEqual({target for group in units.groups(targets) for target in group.targets}, declared)

    def test_each_embedded_file_counts_for_its_target(self):
        for source in REPOSITORY.glob("Sources/C/*/*.[ch]"):
            for path in re.findall(r'(?m)^#embed (?:FILE\(|")([^)"]+)', source.read_text()):
                embedded = str((source.parent / path).resolve().relative_to(REPOSITORY))
                self.assertTrue(embedded.startswith(OTHER_INPUTS.get(source.parent.name, ())), f"{source}: {path}")
