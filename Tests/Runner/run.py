"""What all steps of a run share: its speed, its seed, its build, its folder and its ports."""

from __future__ import annotations

import os
from dataclasses import dataclass
from pathlib import Path
from typing import Literal

from steps import REPOSITORY

Speed = Literal["quick", "drill", "usual", "full"]

# The folders of Tests/System, the longest first.
AREAS = (
    "drills",
    "console",
    "released",
    "services",
    "imports",
    "client",
    "security",
    "packaging",
    "backup",
    "shop",
    "kubernetes",
    "compose",
)
# An area runs up to three clusters, whose ports are ten apart.
PORTS_OF_AN_AREA = 30
TEST_BUILD = REPOSITORY / ".build/tests/release"
RELEASE_BUILD = REPOSITORY / ".build/release"


@dataclass(frozen=True)
class Run:
    speed: Speed
    seed: int
    # A part of the names of the tests.
    word: str
    scratch: Path
    port_offset: int

    @property
    def built(self) -> Path:
        """Only --full holds the program to time limits, and so only --full needs the build of a release."""
        if self.speed == "drill":
            programs = [folder / "redoubt" for folder in (TEST_BUILD, RELEASE_BUILD) if (folder / "redoubt").exists()]
            return max(programs, key=os.path.getmtime, default=TEST_BUILD / "redoubt").parent
        return RELEASE_BUILD if self.speed == "full" else TEST_BUILD

    def environment(self) -> dict[str, str]:
        found = {"REDOUBT_BINARY": str(self.scratch / "redoubt"), "REDOUBT_TEST_SEED": str(self.seed)}
        return found | {"TMPDIR": str(self.scratch)} | ({"REDOUBT_TEST_FULL": "1"} if self.speed == "full" else {})

    def ports(self, name: str) -> str:
        """The offset of an area. The other steps with clusters share the one after the last area."""
        return str(self.port_offset + PORTS_OF_AN_AREA * [*AREAS, name].index(name))
