"""The released versions, and their programs in the cache."""

from __future__ import annotations

import os
from pathlib import Path

from steps import REPOSITORY

# The oldest first.
RELEASES: list[str] = sorted(
    (store.parent.name for store in REPOSITORY.glob("Tests/ReleasedTests/*/store.tar.xz")),
    key=lambda version: [int(number) for number in version.split(".")],
)


def released_program(version: str) -> Path:
    """Where `chaos/released` keeps it. It may not have been built."""
    return Path(os.environ.get("REDOUBT_RELEASED") or os.environ["REDOUBT_CACHE"], version, "redoubt")
