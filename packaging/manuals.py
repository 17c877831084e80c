"""manuals.py PROGRAM FOLDER VERSION DATE: writes a man page for the program and one for each of its commands.

All words come from the program's own help.
"""

import json
import re
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

Entry = dict[str, Any]


def escaped(text: str) -> str:
    text = text.replace("\\", r"\e").replace("-", r"\-").replace("'", r"\(aq")
    text = re.sub(r"`([^`]+)`", r"\\fB\1\\fR", text)
    text = "".join(letter if letter.isascii() else rf"\[u{ord(letter):04X}]" for letter in text)
    return r"\&" + text if text.startswith(".") else text


def shown(command: Entry, kind: str) -> list[Entry]:
    """Its arguments or subcommands, without hidden ones and those that every command has."""
    return [
        entry
        for entry in command.get(kind, [])
        if entry["shouldDisplay"]
        and entry.get("commandName") != "help"
        and entry.get("preferredName", {}).get("name") not in ("help", "version")
    ]


def prose(text: str) -> Iterator[str]:
    """Indented paragraphs are examples, and keep their lines."""
    for paragraph in filter(None, text.split("\n\n")):
        lines = [escaped(line) for line in paragraph.splitlines()]
        yield ".PP"
        yield from [".EX", *lines, ".EE"] if paragraph.startswith(" ") else lines


def spelling(argument: Entry) -> str:
    value = rf"\fI{escaped(argument.get('valueName', ''))}\fR"
    if argument["kind"] == "positional":
        return value
    names = (("--" if name["kind"] == "long" else "-") + name["name"] for name in argument["names"])
    words = " | ".join(rf"\fB\%{escaped(name)}\fR" for name in names)
    return words if argument["kind"] == "flag" else f"{words} {value}"


def synopsis(name: str, command: Entry) -> Iterator[str]:
    yield rf"\fB{escaped(name)}\fR"
    if shown(command, "subcommands"):
        yield r"[\fIcommand\fR]" if "defaultSubcommand" in command else r"\fIcommand\fR"
    for argument in shown(command, "arguments"):
        words = f"[{spelling(argument)}]" if argument["isOptional"] else spelling(argument)
        yield words + ("..." if argument["isRepeating"] else "")


def description(command: Entry) -> Iterator[str]:
    yield from prose(command.get("abstract", ""))
    yield from prose(command.get("discussion", ""))
    if "defaultSubcommand" in command:
        yield from prose(f"Without a command: `{command['defaultSubcommand']}`.")
    for argument in shown(command, "arguments"):
        words = [argument.get("abstract"), argument.get("discussion")]
        if argument.get("allValues"):
            words.append(f"Values: {', '.join(argument['allValues'])}.")
        if argument.get("defaultValue"):
            words.append(f"Default: {argument['defaultValue']}.")
        yield from (".TP", spelling(argument), escaped(" ".join(" ".join(filter(None, words)).split())))


def sections(name: str, command: Entry) -> Iterator[str]:
    for subcommand in shown(command, "subcommands"):
        full = f"{name} {subcommand['commandName']}"
        yield f'.SS "{escaped(full)}"'
        yield from synopsis(full, subcommand)
        yield from description(subcommand)
        yield from sections(full, subcommand)


def page(name: str, command: Entry, commands: list[str], version: str, date: str) -> str:
    title = name.replace(" ", "-")
    lines = [f'.TH {title.upper()} 1 {date} "Redoubt {version}" "Redoubt manual"', ".ad l", ".nr HY 0", ".nh"]
    lines += [".SH NAME", rf"{escaped(title)} \- {escaped(command['abstract'].removesuffix('.'))}"]
    lines += [".SH SYNOPSIS", *synopsis(name, command), ".SH DESCRIPTION", *description(command)]
    if commands:
        lines += [".SH COMMANDS", *commands]
    lines += ['.SH "SEE ALSO"', r"\fBredoubt\fR(1), and the pages in \fIshare/doc/redoubt\fR."]
    return "\n".join(lines) + "\n"


def main(program: str, folder: str, version: str, date: str) -> None:
    root = json.loads(subprocess.check_output([program, "--experimental-dump-help"]))["command"]
    overview = []
    for command in shown(root, "subcommands"):
        name, title = f"redoubt {command['commandName']}", f"redoubt-{command['commandName']}"
        Path(folder, f"{title}.1").write_text(page(name, command, list(sections(name, command)), version, date))
        overview += [".TP", rf"\fB{escaped(title)}\fR(1)", escaped(command["abstract"])]
    Path(folder, "redoubt.1").write_text(page("redoubt", root, overview, version, date))


if __name__ == "__main__":
    main(*sys.argv[1:])
