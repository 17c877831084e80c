"""The Node client still has every class, function, option and field that a release had, in its code and its types."""

from __future__ import annotations

import unittest
from pathlib import Path

from programs import REPOSITORY, run

RELEASES = REPOSITORY / "Tests/ReleasedTests"
LIST_NAMES = 'source "$0"; install_typescript >&2; node "$@" "$TOOLS/typescript/typescript"'


def offered() -> set[str]:
    words = [REPOSITORY / "Tests/Runner/tools.sh", Path(__file__).with_name("node_names.mjs")]
    return set(run("bash", "-euo", "pipefail", "-c", LIST_NAMES, *words, REPOSITORY / "clients/node").splitlines())


class Released(unittest.TestCase):
    def test_nothing_is_gone(self) -> None:
        files = list(RELEASES.glob("*/node-client.txt"))
        self.assertTrue(files)
        today = offered()
        for file in files:
            with self.subTest(file.parent.name):
                self.assertEqual(set(file.read_text().splitlines()) - today, set())
