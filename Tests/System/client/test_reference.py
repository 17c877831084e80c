"""The references of the API and of the commands must not fall behind."""

import json
import re
import sys
import unittest

from programs import PROGRAM, REPOSITORY, run


class Reference(unittest.TestCase):
    def test_it_is_what_openapi_yaml_generates(self):
        generated = run(sys.executable, REPOSITORY / "docs/api_reference.py")
        stored = (REPOSITORY / "docs/integrate/api-reference.md").read_text()
        self.assertTrue(generated == stored, "run docs/api_reference.py > docs/integrate/api-reference.md")

    def test_commands_md_has_the_commands_of_the_program(self):
        page = (REPOSITORY / "docs/operate/commands.md").read_text()
        rows = re.findall(r"(?m)^\| (`redoubt [^|]*)\|([^|]*)\|", page)
        listed = {name: subcommands for names, subcommands in rows for name in re.findall(r"`redoubt (\w+)`", names)}
        program = json.loads(run(PROGRAM, "--experimental-dump-help"))["command"]
        commands = {one["commandName"]: one for one in program["subcommands"] if one["shouldDisplay"]}
        self.assertEqual(set(listed), commands.keys() - {"help"})
        for name, subcommands in listed.items():
            for subcommand in commands[name].get("subcommands", []):
                self.assertIn(f"`{subcommand['commandName']}`", subcommands, f"redoubt {name}")
