"""The client still has every class, function, parameter and field that the last release had."""

from __future__ import annotations

import inspect
import unittest
from collections.abc import Iterator
from contextlib import suppress
from typing import Any

import pinned
import redoubt


def parameters(name: str, function: Any) -> Iterator[str]:
    """A parameter that can be given by position is listed with that position too."""
    with suppress(ValueError):
        found = [one for one in inspect.signature(function).parameters.values() if one.name != "self"]
        for position, one in enumerate(found):
            # A required parameter may become optional, and not the reverse.
            yield f"{name}({one.name})"
            if one.default is not one.empty:
                yield f"{name}({one.name}={one.default!r})"
            if one.kind is one.POSITIONAL_OR_KEYWORD:
                yield f"{name}({position}: {one.name})"


def describe(name: str, thing: Any) -> Iterator[str]:
    yield name
    if inspect.isfunction(thing) or inspect.isclass(thing):
        yield from parameters(name, thing)
    if inspect.isclass(thing):
        yield from (f"{name} is {base.__name__}" for base in thing.__mro__[1:-1] if issubclass(base, Exception))
        for member in set(dir(thing)) - set(dir(Exception)) - {"add_note"}:
            if not member.startswith("_"):
                yield from describe(f"{name}.{member}", getattr(thing, member))


def offered() -> set[str]:
    things = {name: getattr(redoubt, name) for name in redoubt.__all__}
    client = redoubt.Client("https://127.0.0.1", token="t")
    for name in ("payments", "labels", "outcomes", "alerts", "cases", "counters", "placeholders", "allowances"):
        things[name] = type(getattr(client, name))
    return {line for name, thing in things.items() for line in describe(name, thing) if "cluster" not in line}


class Released(unittest.TestCase):
    def test_nothing_is_gone(self) -> None:
        released = set(pinned.lines("client.txt")) - pinned.removed("client.txt")
        self.assertTrue(released)
        self.assertEqual(released - offered(), set())
