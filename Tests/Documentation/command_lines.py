"""The command lines that a page shows.

Pages show shell with placeholders and fragments, such as `redoubt rules put FILE [--comment TEXT]`, which a shell's
parser refuses. So this only cuts a text at the shell's operators, and ignores quotes. That also finds the command in
`"$(redoubt token mint)"`.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import dataclass
from itertools import dropwhile

from pages import Page

# Words that come before the name of a program.
PREFIXES = ("sudo", "exec", "do", "then", "if", "!")


@dataclass(frozen=True)
class CommandLine:
    program: str
    arguments: Sequence[str]

    @property
    def options(self) -> list[str]:
        return options_in(self.arguments)

    def __str__(self) -> str:
        return " ".join([self.program, *self.arguments])


def options_in(words: Sequence[str]) -> list[str]:
    """The names of long options, also of `--name=value` and `[--name]`."""
    return [found[1] for word in words if (found := re.match(r"\[?(--[a-z][a-z-]*)", word))]


def command_lines(page: Page) -> list[CommandLine]:
    return [line for text in page.shell_blocks + page.spans for line in parse_shell(text)]


def parse_shell(text: str) -> list[CommandLine]:
    text = re.sub(r"(?m)(^|[ \t])#.*", "", text.replace("\\\n", " "))
    commands = (list(dropwhile(is_prefix, command.split())) for command in re.split(r"[;|&\n]|\$\(", text))
    return [CommandLine(re.sub(r"^(\$|\.build/release/|\./)", "", words[0]), words[1:]) for words in commands if words]


def is_prefix(word: str) -> bool:
    is_assignment = "=" in word and not word.startswith("-")
    return is_assignment or word in PREFIXES
