"""A run is green only if everything passed: the runner against tests that fail, are late or are left out."""

import json
import random
import sys
import tempfile
import textwrap
import unittest
from contextlib import redirect_stdout
from io import StringIO
from pathlib import Path
from unittest import mock

import report
from schedule import Schedule
from steps import Findings, Step, ends_as_late, read_lines
from swift_events import read_events
from waiting import Late, eventually

AREA = """
import unittest
from pathlib import Path
from waiting import Late

def turn(name):
    with Path(__file__).with_name("turns").open("a+") as file:
        file.write(name + " ")
        file.seek(0)
        return file.read().split().count(name)

class Sample(unittest.TestCase):
    def test_sound(self):
        turn("sound")

    def test_doubtful(self):
        first = turn("doubtful") == 1
"""


class RunnerTest(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.schedule = Schedule(self.folder, {"needs Debian"}, ["--seed", "7"])


class Verdicts(RunnerTest):
    def run_steps(self, *steps):
        with redirect_stdout(StringIO()) as printed:
            self.schedule.run([steps], 1)
            self.schedule.repeat_late_tests()
        return printed.getvalue()

    def run_area(self, body):
        """Returns what was printed, and the tests in the order in which they ran."""
        (self.folder / "test_sample.py").write_text(AREA + textwrap.indent(textwrap.dedent(body), " " * 8))
        command = [sys.executable, "Tests/Runner/area.py", self.folder]
        printed = self.run_steps(Step("drills", command, selector="--test", is_late=ends_as_late))
        return printed, (self.folder / "turns").read_text().split()

    def test_a_fault_that_shows_once_fails_the_run_and_says_how_to_repeat_it(self):
        printed, turns = self.run_area("assert not first, 'the nodes differ'")
        self.assertEqual((self.schedule.has_failed, turns), (True, ["doubtful", "sound"]))
        self.assertIn("the nodes differ", printed)
        self.assertIn("cluster/test --seed 7 --only drills -k test_sample.Sample.test_doubtful\n", printed)

    def test_a_late_test_is_repeated_alone(self):
        _, turns = self.run_area("if first: raise Late('slow')")
        self.assertEqual((self.schedule.has_failed, turns), (False, ["doubtful", "sound", "doubtful"]))
        self.assertIn(
            "deadline: 1\n2 passed, 0 failed", report.table(self.schedule.outcomes, 1, self.schedule.repetitions)
        )

    def test_a_test_that_is_late_twice_has_failed(self):
        _, turns = self.run_area("raise Late('slow')")
        self.assertEqual((self.schedule.has_failed, turns.count("doubtful")), (True, 2))

    def test_a_late_test_whose_nodes_differ_at_its_end_is_not_repeated(self):
        _, turns = self.run_area("if first: self.addCleanup(self.fail, 'the nodes differ'); raise Late('slow')")
        self.assertEqual((self.schedule.has_failed, turns.count("doubtful")), (True, 1))

    def test_a_deadline_does_not_excuse_the_failure_before_it(self):
        _, turns = self.run_area("try: self.fail('a payment is lost')\nfinally: raise Late('slow')")
        self.assertEqual((self.schedule.has_failed, turns.count("doubtful")), (True, 1))

    def test_a_failure_in_a_subtest_counts(self):
        self.run_area("with self.subTest(): self.fail()")
        self.assertTrue(self.schedule.has_failed)

    def test_a_declared_skip_is_in_the_table(self):
        self.run_area("self.skipTest('needs Debian')")
        self.assertFalse(self.schedule.has_failed)
        self.assertRegex(report.table(self.schedule.outcomes, 1, 0), r"drills +\d+ +1 +passed +1 needs Debian")

    def test_any_other_skip_fails_the_run(self):
        printed, _ = self.run_area("self.skipTest('needs promtool')")
        self.assertTrue(self.schedule.has_failed)
        self.assertIn("not declared or not true: needs promtool", printed)

    def test_no_step_begins_after_a_failure(self):
        self.run_steps(Step("first", ["false"]), Step("second", ["true"]))
        self.assertEqual([(one.step.name, one.verdict) for one in self.schedule.outcomes], [("first", "failed")])

    def test_only_a_step_with_deadlines_can_be_late(self):
        self.run_steps(Step("simulator", ["sh", "-c", "exit 3"]))
        self.assertEqual((self.schedule.has_failed, self.schedule.repetitions), (True, 0))

    def test_a_step_that_does_not_end_has_failed(self):
        self.assertIn("stopped after", self.run_steps(Step("hanging", ["sleep", 600], limit_minutes=0)))
        self.assertTrue(self.schedule.has_failed)


class Waiting(unittest.TestCase):
    def wait(self, ready, seconds):
        """For something that happens at that time of a clock that only pauses move."""
        now = [0.0]
        clock = mock.Mock(monotonic=lambda: now[0], sleep=lambda pause: now.__setitem__(0, now[0] + pause))
        with mock.patch("waiting.time", clock):
            return eventually("it", lambda: now[0] >= ready and "found", seconds)

    def test_what_comes_after_its_deadline_is_late_and_what_never_comes_has_failed(self):
        self.assertEqual(self.wait(9, 10), "found")
        self.assertRaises(Late, self.wait, 11, 10)
        self.assertRaises(AssertionError, self.wait, 1e9, 10)
        self.assertEqual(self.wait(290, 300), "found")


class Readers(RunnerTest):
    def fates(self, *kinds):
        """Tests with odd names, and what becomes of each."""
        pieces = ["a", "é", " ", ": ", "/", "`", '"', "passed: ", "(seed:)"]
        names = (f"T{number}{''.join(random.choices(pieces, k=4))}." for number in range(random.randint(1, 9)))
        return {name: random.choice(kinds) for name in names}

    def test_lines_are_read_as_they_were_printed(self):
        for _ in range(200):
            fates, lines = self.fates("passed", "failed", "late", "left out"), []
            for name, fate in fates.items():
                lines += [f"{fate}: {name}" + ": needs Debian" * (fate == "left out"), f"  ok: {fate}: other output"]
            (log := self.folder / "log").write_text("\n".join(lines))
            passed, failed, late, skipped = (
                [name for name in fates if fates[name] == fate] for fate in ("passed", "failed", "late", "left out")
            )
            self.assertEqual(
                read_lines(log), Findings(len(passed), failed, late, [(name, "needs Debian") for name in skipped])
            )

    def test_no_test_of_swift_passes_unless_it_ended_without_an_issue(self):
        stories = {
            "passed": ["testStarted", "testEnded"],
            "failed": ["testStarted", "issueRecorded", "testEnded"],
            "crashed": ["testStarted"],
            "skipped": ["testSkipped"],
        }
        for _ in range(200):
            fates, events = self.fates(*stories), []
            for name, fate in fates.items():
                test, messages = f"{name}/File.swift:1:2", [{"text": 'Test x skipped: "needs Debian"'}]
                events += [{"kind": "function", "id": test}]
                events += [{"kind": kind, "testID": test, "messages": messages} for kind in stories[fate]]
            text = "".join(json.dumps({"payload": event}) + "\n" for event in events)
            (file := self.folder / "events").write_text(text + text[: random.randrange(20)])
            found = read_events(file)
            self.assertEqual(found.passed, list(fates.values()).count("passed"))
            self.assertEqual(found.failed, sorted(name for name in fates if fates[name] in ("failed", "crashed")))
            self.assertEqual(found.skipped, [(name, "needs Debian") for name in fates if fates[name] == "skipped"])

    def test_a_run_of_swift_without_events_has_failed(self):
        self.assertTrue(read_events(self.folder / "missing").failed)
