"""The manual names files and scripts that the repository has."""

import re
import unittest

from command_lines import command_lines
from pages import MANUAL, REPOSITORY, read_page
from scripts import script_fault

# A fixed list, so that a path into a folder that is gone still counts as a path.
PATH = re.compile(r"((?:Sources|Tests|Benchmarks|cluster|chaos|docs|console|\.ci)/[\w./+-]*)(?::\d+)?")


class Paths(unittest.TestCase):
    def test_paths_in_code_spans_exist(self):
        words = [(page, word) for page in MANUAL for span in read_page(page).spans for word in span.split()]
        paths = [(page, found[1]) for page, word in words if (found := PATH.fullmatch(word))]
        self.assertTrue(paths)
        faults = [f"{page}: there is no {path}" for page, path in paths if not (REPOSITORY / path).exists()]
        self.assertFalse(faults, "\n".join(["", *faults]))

    def test_scripts_exist_and_have_the_options_that_are_shown(self):
        lines = [(page, line) for page in MANUAL for line in command_lines(read_page(page))]
        self.assertIn("cluster/test", {line.program for _, line in lines})
        faults = [f"{page}: {line}: {fault}" for page, line in lines if (fault := script_fault(line))]
        self.assertFalse(faults, "\n".join(["", *faults]))
