"""The package as pip installs it."""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from programs import REPOSITORY, only_full


class Installation(unittest.TestCase):
    def run_program(self, folder: str, *words: str) -> str:
        environment = {name: value for name, value in os.environ.items() if name != "PYTHONPATH"}
        done = subprocess.run(words, cwd=folder, env=environment, capture_output=True, text=True, timeout=600)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout

    @only_full
    def test_pip_installs_it_from_a_git_url_and_nothing_else(self) -> None:
        with tempfile.TemporaryDirectory() as source, tempfile.TemporaryDirectory() as target:
            # A repository of its own, so that changes count before they are committed.
            shutil.copytree(REPOSITORY / "clients", f"{source}/clients", symlinks=True)
            for name in ("LICENSE", "VERSION"):
                shutil.copy(REPOSITORY / name, source)
            for words in ("init", "add .", "-c user.name=test -c user.email=test@example.com commit -m Test"):
                self.run_program(source, "git", *words.split())
            self.run_program(target, sys.executable, "-m", "venv", "--without-pip", ".")
            python, url = f"{target}/bin/python", f"git+file://{source}#subdirectory=clients/python"
            self.run_program(target, sys.executable, "-m", "pip", "--python", python, "install", url)
            code = "import redoubt; redoubt.Client('https://127.0.0.1', token='t').close(); print(redoubt.__file__)"
            package = Path(self.run_program(target, python, "-c", code).strip()).parent
            self.assertTrue(package.is_relative_to(target) and (package / "py.typed").exists())
            version = (REPOSITORY / "VERSION").read_text()
            self.assertEqual(
                self.run_program(target, python, "-c", "import redoubt; print(redoubt.__version__)"), version
            )
            installed = self.run_program(target, sys.executable, "-m", "pip", "--python", python, "list")
            self.assertIn(version.replace("-dev", ".dev0"), installed)
            self.assertEqual(
                sorted(one.name.split("-")[0] for one in package.parent.iterdir()), ["redoubt", "redoubt_client"]
            )
