"""The reasons for which a test may be left out. Any other reason fails the run, and so does one that is not true."""

from __future__ import annotations

import os
import platform
import shutil
import subprocess
from functools import cache
from pathlib import Path

from releases import RELEASES, released_program

NEEDS_ROOT = "needs root and namespaces"
NEEDS_MICROMAMBA = "needs micromamba, which installs from conda-forge"
NEEDS_RELEASE = "needs the last release in the cache, which `chaos/released latest` builds"
NEEDS_X86 = "needs an x86-64 processor"
# Before a command, whose network, mounts and processes then end with it.
UNSHARE = ("unshare", "--net", "--mount", "--pid", "--mount-proc", "--kill-child")


@cache
def has_namespaces() -> bool:
    """Containers often give root none."""
    return os.geteuid() == 0 and subprocess.call([*UNSHARE, "true"], stderr=subprocess.DEVNULL) == 0


def declared(is_full: bool) -> set[str]:
    """The reasons that are true of this run."""
    release = Path("/etc/os-release")
    reasons = {
        "only with --full": not is_full,
        NEEDS_ROOT: not has_namespaces(),
        "needs Debian": not release.exists() or "ID=debian" not in release.read_text().splitlines(),
        "needs PgBouncer, which root installs": os.geteuid() != 0,
        NEEDS_MICROMAMBA: not shutil.which("micromamba"),
        NEEDS_RELEASE: not is_full and not released_program(RELEASES[-1]).exists(),
        NEEDS_X86: platform.machine() != "x86_64",
        # Neither Debian nor conda-forge has these three.
        "needs Apache Kafka in KAFKA_HOME": "KAFKA_HOME" not in os.environ,
        "needs the handbook's data in REDOUBT_HANDBOOK_DATA": "REDOUBT_HANDBOOK_DATA" not in os.environ,
        "needs hadolint": not shutil.which("hadolint"),
    }
    return {reason for reason, is_true in reasons.items() if is_true}
