"""The manual shows the commands and options that the programs have.

These tests need a build, so the file's name keeps them out of the folder's usual run. With REDOUBT_BINARY set:

    Tests/Runner/area.py Tests/Documentation --files check_commands.py
"""

import unittest

from command_lines import command_lines, options_in
from pages import MANUAL, read_page
from program_help import built_programs, program_fault
from scripts import options_of_all_scripts


class Commands(unittest.TestCase):
    def test_programs_have_the_commands_and_options_that_are_shown(self):
        lines = [(path, line) for path in MANUAL for line in command_lines(read_page(path))]
        self.assertLessEqual(built_programs().keys(), {line.program for _, line in lines})
        faults = [
            f"{path}: {line}: {fault}" for path, line in lines if (fault := program_fault(line, built_programs()))
        ]
        self.assertFalse(faults, "\n".join(["", *faults]))

    def test_an_option_without_a_command_belongs_to_a_program_or_a_script(self):
        known = options_of_all_scripts().union(*(program.all_options() for program in built_programs().values()))
        faults = [
            f"{path}: nothing has {option}"
            for path in MANUAL
            for span in read_page(path).spans
            for option in options_in(span.split()[:1])
            if option not in known
        ]
        self.assertFalse(faults, "\n".join(["", *faults]))
