"""Commands try a change on the latest payments: a person is asked, and a script is warned."""

from __future__ import annotations

import json
import os
import pty
import subprocess
from pathlib import Path

from histories import ImportTest
from programs import PROGRAM

RULES = "version: 2\nlists: {thieves: user}\nrules: [{id: thief, when: user in list thieves, decision: block}]\n"


def lightgbm_text(margin: float) -> str:
    """A model of one leaf, as LightGBM saves it."""
    header = "tree\nversion=v4\nnum_class=1\nnum_tree_per_iteration=1\nmax_feature_idx=0\nobjective=binary sigmoid:1\n"
    return f"{header}feature_names=amount\n\nTree=0\nnum_leaves=1\nnum_cat=0\nleaf_value={margin}\n\nend of trees\n"


class Trials(ImportTest):
    def write(self, name: str, text: str) -> Path:
        (self.folder / name).write_text(text)
        return self.folder / name

    def in_script(self, *words: object) -> subprocess.CompletedProcess[str]:
        command = [str(word) for word in (PROGRAM, *words)]
        environment = self.nodes.environment
        return subprocess.run(command, env=environment, stdin=subprocess.DEVNULL, capture_output=True, text=True)

    def at_terminal(self, answer: str, *words: object) -> tuple[int, str]:
        """The exit code and standard error."""
        ours, theirs = pty.openpty()
        self.addCleanup(os.close, ours)
        self.addCleanup(os.close, theirs)
        os.write(ours, f"{answer}\n".encode())
        command = [str(word) for word in (PROGRAM, *words)]
        pipes = {"stdin": theirs, "stdout": theirs, "stderr": subprocess.PIPE}
        done = subprocess.run(command, env=self.nodes.environment, text=True, timeout=60, **pipes)
        return done.returncode, done.stderr

    def behind_pipe(self, text: str, answer: str, *words: str) -> int:
        """The exit code of a command that a pipe feeds in the foreground of a terminal."""
        ours, theirs = pty.openpty()
        self.addCleanup(os.close, ours)
        self.addCleanup(os.close, theirs)
        os.write(ours, f"{answer}\n".encode())
        command = ["setsid", "--ctty", "--wait", "sh", "-c", 'printf %s "$0" | "$@"', text, str(PROGRAM), *words]
        pipes = {"stdin": theirs, "stdout": theirs, "stderr": theirs}
        return subprocess.run(command, env=self.nodes.environment, timeout=60, **pipes).returncode

    def entries(self) -> list[str]:
        return [entry["value"] for entry in self.nodes.redoubt("lists", "get", "thieves")["entries"]]

    def test_a_drastic_change_is_questioned(self) -> None:
        self.nodes = self.cluster()
        self.nodes.script("up", "--no-sample", "--nodes", "1")
        self.nodes.redoubt("rules", "put", self.write("rules.yaml", RULES))
        users = [f"c{number}" for number in range(40)]
        payments = [{"user_id": user, "amount": 20, "currency": "EUR", "merchant": "Shop"} for user in users]
        self.nodes.ask("POST", "/transactions/batch", "\n".join(map(json.dumps, payments)))
        self.check_lists(users)
        self.check_files()
        self.check_models()

    def check_lists(self, users: list[str]) -> None:
        code, said = self.at_terminal("n", "lists", "add", "thieves", "c0")
        self.assertEqual((code, self.entries()), (0, ["c0"]))
        self.assertRegex(said, r"^.* latest 40 payments, the change stops 1 and blocks 1 .* stops 0 and blocks 0.\n$")

        many = ("lists", "add", "thieves", *users[:10])
        code, said = self.at_terminal("", *many)
        self.assertEqual((code, self.entries()), (1, ["c0"]))
        self.assertIn("Make this change?", said)
        piped = ("lists", "add", "thieves", "--file", "-")
        self.assertEqual((self.behind_pipe("\n".join(users[:10]), "n", *piped), self.entries()), (1, ["c0"]))
        tried = self.nodes.redoubt(*many, "--dry-run")
        self.assertEqual((tried["with_change"]["blocked"], tried["drastic"], self.entries()), (10, True, ["c0"]))
        self.assertEqual((self.at_terminal("y", *many)[0], self.entries()), (0, users[:10]))

        self.assertEqual((self.behind_pipe("\n".join(users[:16]), "y", *piped), self.entries()), (0, users[:16]))
        self.assertEqual(self.at_terminal("n", "lists", "add", "thieves", *users[:30], "--yes"), (0, ""))
        done = self.in_script("lists", "add", "thieves", *users)
        self.assertEqual((done.returncode, self.entries()), (0, users))
        self.assertIn("Warning: this is a drastic change", done.stderr)

    def check_files(self) -> None:
        first, second = self.write("a.txt", "ada\n"), self.write("b.txt", "bob\n")
        put = ("lists", "put", "thieves", "--kind", "user", "--file", first)
        self.assertIn("is the name of a file", self.nodes.refusal(*put, second))
        self.nodes.redoubt(*put, "--file", second)
        self.assertEqual(self.entries(), ["ada", "bob"])
        self.assertIn("--file takes one value", self.nodes.refusal("label", "--file", first, "--file", second))

    def check_models(self) -> None:
        def push(margin: float) -> subprocess.CompletedProcess[str]:
            return self.in_script("model", "push", self.write("own.txt", lightgbm_text(margin)))

        sound = push(-6)
        self.assertEqual((sound.returncode, "Warning" in sound.stdout + sound.stderr), (0, False))
        self.assertIn("Class weights", push(-1).stdout)
        honesty = push(3)
        self.assertIn("predict honesty", honesty.stdout)
        self.assertIn("the change stops 40", honesty.stderr)
        self.assertEqual(self.at_terminal("no", "model", "push", self.folder / "own.txt", "--activate")[0], 1)
        self.assertIsNone(self.nodes.redoubt("model", "list").get("active"))
