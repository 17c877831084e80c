"""What a failed run keeps beside the nodes' logs."""

from __future__ import annotations

import http.client
import shutil
from contextlib import suppress
from pathlib import Path

from world import World


def save_evidence(world: World, folder: Path) -> None:
    """Each node's view, and the backup with its keys, so that the restore can be repeated by hand."""
    with (folder / "status.txt").open("w") as file:
        for node in sorted(world.cluster.running):
            for path in ("/health/ready", "/cluster", "/cluster/backup"):
                try:
                    answer = world.cluster.request("GET", path, node=node)[1]
                except (OSError, http.client.HTTPException) as error:
                    answer = repr(error)
                print(f"node {node} {path}: {answer}", file=file)
    shutil.copytree(world.keys, folder / "keys")
    # The cluster may delete a file meanwhile. The others are copied all the same.
    with suppress(shutil.Error):
        shutil.copytree(world.target, folder / "backups")
