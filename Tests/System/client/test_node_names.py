"""The Node client still has every class, function, option and field of the last release, in its code and its types."""

from __future__ import annotations

import unittest
from pathlib import Path

import pinned
from programs import REPOSITORY, run

LIST_NAMES = 'source "$0"; install_typescript >&2; node "$@" "$TOOLS/typescript/typescript"'


def offered() -> set[str]:
    words = [REPOSITORY / "Tests/Runner/tools.sh", Path(__file__).with_name("node_names.mjs")]
    return set(run("bash", "-euo", "pipefail", "-c", LIST_NAMES, *words, REPOSITORY / "clients/node").splitlines())


class Released(unittest.TestCase):
    def test_nothing_is_gone(self) -> None:
        released = set(pinned.lines("node-client.txt")) - pinned.removed("node-client.txt")
        self.assertTrue(released)
        self.assertEqual(released - offered(), set())
