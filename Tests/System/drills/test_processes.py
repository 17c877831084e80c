"""How the cluster scripts find the processes that they start."""

from __future__ import annotations

import unittest

from programs import REPOSITORY, run

STARTS = """
source "$1/cluster/lib.sh"
for _ in {1..50}; do
    setsid nohup sleep 77 >/dev/null 2>&1 </dev/null &
    started=$!
    await_program $started 77
    for _ in {1..10}; do runs_with $started 77 && echo found || echo lost; done
    kill $started
done
"""


class Processes(unittest.TestCase):
    def test_a_program_that_was_awaited_is_found_from_then_on(self) -> None:
        self.assertEqual(set(run("bash", "-c", STARTS, "bash", REPOSITORY).split()), {"found"})
