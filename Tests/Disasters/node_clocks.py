"""Gives each node a wall clock that the scenario can move, with chaos/shims/clock.c."""

from __future__ import annotations

import shlex
import shutil
import sys
from pathlib import Path

from clusters import NODES
from programs import PROGRAM, REPOSITORY, run

# The scripts start a node as `redoubt node --config …/node-N/node.yaml`. Other commands keep the machine's clock.
LAUNCHER = """#!/bin/sh
if [ "$1" = node ]; then
    directory=${{3%/node.yaml}}
    export LD_PRELOAD={folder}/clock.so REDOUBT_SHIM_CONTROL={folder}/"${{directory##*/}}"
fi
exec {program} "$@"
"""


class NodeClocks:
    def __init__(self, folder: Path) -> None:
        self._folder = folder
        for node in NODES:
            self._file(node).parent.mkdir(parents=True)
            self._file(node).write_bytes(bytes(8))
        compiler = shutil.which("gcc") or shutil.which("clang")
        assert compiler, "the nodes' clocks need gcc or clang"
        run(compiler, "-O2", "-shared", "-fPIC", REPOSITORY / "chaos/shims/clock.c", "-o", folder / "clock.so")
        self.launcher = folder / "redoubt"
        self.launcher.write_text(LAUNCHER.format(folder=shlex.quote(str(folder)), program=shlex.quote(PROGRAM)))
        self.launcher.chmod(0o755)

    def set_ahead(self, seconds: int, *nodes: int) -> None:
        for node in nodes:
            # The node has mapped the file, so it must never be truncated.
            with self._file(node).open("r+b") as control:
                control.write(seconds.to_bytes(8, sys.byteorder, signed=True))

    def _file(self, node: int) -> Path:
        return self._folder / f"node-{node}/clock"
