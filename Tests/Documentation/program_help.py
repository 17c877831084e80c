"""The commands and options of the built programs, as `--experimental-dump-help` lists them."""

from __future__ import annotations

import json
import os
import re
import subprocess
from collections.abc import Iterator
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from typing import Any

from command_lines import CommandLine


@dataclass(frozen=True)
class Command:
    # Includes those of the subcommand that runs if none is named.
    options: frozenset[str]
    # By name and by alias.
    subcommands: dict[str, Command]

    def all_options(self) -> Iterator[str]:
        yield from self.options
        for subcommand in self.subcommands.values():
            yield from subcommand.all_options()


def parse_command(dump: dict[str, Any]) -> Command:
    subcommands = {
        name: parse_command(subcommand)
        for subcommand in dump.get("subcommands", [])
        for name in (subcommand["commandName"], *subcommand.get("aliases", []))
    }
    names = (name["name"] for argument in dump.get("arguments", []) for name in argument.get("names", []))
    options = frozenset(f"--{name}" for name in names if len(name) > 1)
    if default := dump.get("defaultSubcommand"):
        options |= subcommands[default].options
    return Command(options, subcommands)


@cache
def built_programs() -> dict[str, Command]:
    """REDOUBT_BINARY names `redoubt`, and the others are in its folder."""
    redoubt = Path(os.environ["REDOUBT_BINARY"]).absolute()
    files = {"redoubt": redoubt} | {name: redoubt.with_name(name) for name in ("redoubt-sim", "redoubt-chaos")}
    dumps = {name: subprocess.check_output([file, "--experimental-dump-help"]) for name, file in files.items()}
    return {name: parse_command(json.loads(dump)["command"]) for name, dump in dumps.items()}


def program_fault(line: CommandLine, programs: dict[str, Command]) -> str | None:
    """None if the line is right, or if it runs none of these programs."""
    if line.program not in programs:
        return None
    name, command = line.program, programs[line.program]
    for word in line.arguments:
        if word in command.subcommands:
            name, command = f"{name} {word}", command.subcommands[word]
        elif command.subcommands and re.fullmatch(r"[a-z][a-z-]*", word):
            return f"{name} has no {word}"
        else:
            break
    unknown = [option for option in line.options if option not in command.options]
    return f"{name} has no {unknown[0]}" if unknown else None
