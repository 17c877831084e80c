"""How the cluster scripts find the processes that they start."""

from __future__ import annotations

import sys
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

# As a node does, it replaces its program from another thread than the first.
RESTARTS = """
source "$1/cluster/lib.sh"
"$2" -Sc 'import os, sys, threading
threading.Thread(target=os.execv, args=(sys.executable, sys.orig_argv)).start()' 77 &
started=$!
await_program $started 77
for _ in {1..1000}; do find_process <(echo $started) 77 && echo found || echo lost; done
kill -KILL $started
wait $started || true
set -e
if find_process <(echo $started) 77; then echo alive; else echo ended; fi
"""


class Processes(unittest.TestCase):
    def test_a_program_that_was_awaited_is_found_from_then_on(self) -> None:
        self.assertEqual(set(run("bash", "-c", STARTS, "bash", REPOSITORY).split()), {"found"})

    def test_a_program_that_restarts_itself_is_found_until_it_ends(self) -> None:
        answers = run("bash", "-c", RESTARTS, "bash", REPOSITORY, sys.executable).split()
        self.assertEqual(answers, ["found"] * 1000 + ["ended"])
