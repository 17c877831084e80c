"""The repository's scripts. A script counts as having each option that its text names."""

from __future__ import annotations

import re
from functools import cache
from pathlib import Path

from command_lines import CommandLine
from pages import REPOSITORY

FOLDERS = ("cluster", "chaos", ".ci")


@cache
def options_of(script: Path) -> frozenset[str]:
    try:
        return frozenset(re.findall(r"--[a-z][a-z-]*", script.read_text(encoding="utf-8")))
    except UnicodeDecodeError:
        return frozenset()


def options_of_all_scripts() -> set[str]:
    files = (file for folder in (*FOLDERS, "Benchmarks") for file in (REPOSITORY / folder).rglob("*") if file.is_file())
    return {option for file in files for option in options_of(file)}


def script_fault(line: CommandLine) -> str | None:
    """None if the line is right, or if it runs no script."""
    folder, _, name = line.program.partition("/")
    if folder not in FOLDERS or not name:
        return None
    script = REPOSITORY / line.program
    if not script.exists():
        return f"there is no {line.program}"
    unknown = [option for option in line.options if script.is_file() and option not in options_of(script)]
    return f"{line.program} has no {unknown[0]}" if unknown else None
