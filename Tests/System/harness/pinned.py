"""What the last release offered, from its folder in Tests/ReleasedTests."""

from __future__ import annotations

from programs import REPOSITORY

RELEASES = REPOSITORY / "Tests/ReleasedTests"
LAST_RELEASE = max(RELEASES.glob("[0-9]*"), key=lambda release: [int(number) for number in release.name.split(".")])


def lines(name: str) -> list[str]:
    """The lines of one of its lists, without comments."""
    return [line for line in (LAST_RELEASE / name).read_text().splitlines() if line and not line.startswith("#")]


def removed(name: str) -> set[str]:
    """The entries of that list that have gone on purpose."""
    rows = ([column.strip() for column in line.split("|", 2)] for line in lines("removed.txt"))
    return {entry for _, file, entry in rows if file == name}
