"""Fingerprints of the working tree, which show whether an earlier result still holds."""

from __future__ import annotations

import hashlib
import os
import subprocess
from collections.abc import Iterable
from pathlib import Path


def fingerprint(parts: Iterable[str]) -> str:
    return hashlib.sha256("\0".join(parts).encode(errors="surrogateescape")).hexdigest()


def file_digests(root: Path) -> dict[str, str]:
    """The SHA-256 of each file that git does not ignore, by its path in the tree."""
    paths = (root / name for name in sorted(set(_names(root))))
    return {str(path.relative_to(root)): _digest(path) for path in paths if path.is_file()}


def _digest(path: Path) -> str:
    return hashlib.sha256(path.read_bytes()).hexdigest()


def _names(root: Path) -> list[str]:
    if (root / ".git").exists():
        listing = subprocess.check_output(
            ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"], cwd=root
        )
        return os.fsdecode(listing).split("\0")
    # An unpacked archive. What builds and clusters leave in it is hidden.
    tops = [top for top in root.iterdir() if not top.name.startswith(".")]
    return [str(path.relative_to(root)) for top in tops for path in (top, *top.rglob("*"))]
