"""The checks see what a page names. A check that overlooks something would pass in silence."""

import random
import unittest

from command_lines import CommandLine, parse_shell
from pages import parse_page
from program_help import parse_command, program_fault
from scripts import script_fault

PAGE = """# A `code` [title](one.md), again!

| [cell](two.md#part) | `a | b` | [<img src="three.png">](four.png) |
|---|---|---|

## Twice
## Twice

<div>
![picture](f%C3%BCnf.svg) `over
lines` `[no link](six.md)`
</div>

1. A step:

   ```sh
   # No heading
   cluster/up
   ```

```yaml
`no span`: "[no link](seven.md)"
```
"""


class Markdown(unittest.TestCase):
    def test_finds_links_anchors_spans_and_shell_blocks(self):
        page = parse_page(PAGE)
        self.assertEqual(page.links, ["one.md", "two.md#part", "four.png", "three.png", "fünf.svg"])
        self.assertEqual(page.anchors, {"a-code-title-again", "twice", "twice-1"})
        self.assertEqual(page.spans, ["code", "a | b", "over lines", "[no link](six.md)"])
        self.assertEqual(page.shell_blocks, ["# No heading\ncluster/up\n"])


class Shell(unittest.TestCase):
    """The runner seeds `random` for each test."""

    def test_finds_the_commands_of_a_random_script(self):
        arguments = {"put": [], "a#b": [], "KEY=1": [], "-k": [], "if": [], "--json": ["--json"]}
        arguments |= {"--rate=5": ["--rate"], "[--dry-run]": ["--dry-run"]}
        for _ in range(300):
            text, expected = "", []
            for _ in range(random.randrange(5)):
                program = random.choice(["redoubt", "cluster/up", ".ci/run"])
                words = random.choices(list(arguments), k=random.randrange(5))
                expected.append((program, words, [option for word in words for option in arguments[word]]))
                before = random.choices(["sudo", "exec", "do", "then", "if", "!", "A=1"], k=random.randrange(3))
                name = random.choice(["", "./", "$", ".build/release/"]) + program
                text += "".join(word + random.choice([" ", "\t", " \\\n  "]) for word in [*before, name, *words])
                text += random.choice(["\n", ";", "&&", "||", "|", "&", "; B=$(", "# no; command\n", "\n# none\n"])
            self.assertEqual([(one.program, one.arguments, one.options) for one in parse_shell(text)], expected, text)

    def test_any_text_gives_words_of_that_text(self):
        for _ in range(300):
            text = "".join(random.choices(" \t\n\\#$()|&;=-[]'\"./aé", k=random.randrange(40)))
            for line in parse_shell(text):
                for word in (line.program, *line.arguments, *line.options):
                    self.assertIn(word, text)
                    self.assertNotRegex(word, r"[\s;|&]", text)


class Faults(unittest.TestCase):
    def test_of_scripts(self):
        self.assertIsNone(script_fault(CommandLine("cluster/down", ["--wipe"])))
        self.assertIsNone(script_fault(CommandLine("curl", ["--wip"])))
        self.assertEqual(script_fault(CommandLine("cluster/down", ["--wip"])), "cluster/down has no --wip")
        self.assertEqual(script_fault(CommandLine("cluster/dawn", [])), "there is no cluster/dawn")

    def test_of_programs(self):
        show = {"commandName": "show", "arguments": [{"names": [{"name": "json"}]}]}
        put = {"commandName": "put", "aliases": ["set"], "arguments": [{"names": [{"name": "file"}]}, {}]}
        programs = {"tool": parse_command({"defaultSubcommand": "show", "subcommands": [show, put]})}
        for text, fault in {
            "tool --json": None,
            "tool COMMAND": None,
            "tool set name --file FILE": None,
            "other get --all": None,
            "tool get": "tool has no get",
            "tool --file": "tool has no --file",
            "tool put [--json]": "tool put has no --json",
        }.items():
            self.assertEqual(program_fault(parse_shell(text)[0], programs), fault, text)
