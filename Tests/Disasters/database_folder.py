"""Where the PostgreSQLs of a run keep their data.

A run makes and deletes many of them, each with a thousand files. On a disk that is mounted with `discard` one deletion
takes seconds, and stalls the tests beside it. No disaster cuts the power, so they are kept in memory if there is room.
"""

from __future__ import annotations

import os
import shutil
import tempfile
from pathlib import Path

from clusters import Cluster
from programs import REPOSITORY, run

MEMORY = "/dev/shm"
NEEDED_BYTES = 2 << 30


class DatabaseFolder:
    def __init__(self) -> None:
        has_room = os.access(MEMORY, os.W_OK) and shutil.disk_usage(MEMORY).free >= NEEDED_BYTES
        self._folder = Path(tempfile.mkdtemp(prefix="redoubt-disasters.", dir=MEMORY if has_room else None))
        # PostgreSQL's own user has to pass through.
        self._folder.chmod(0o711)

    def assign(self, cluster: Cluster) -> None:
        """The cluster's scripts will make its databases here, as copies of an empty one."""
        template = self._folder / "template"
        if not template.exists():
            script = 'source "$0"; make_postgres_template "$1"'
            run("bash", "-euc", script, REPOSITORY / "Tests/Runner/tools.sh", template)
        cluster.variables["REDOUBT_TEST_POSTGRES_TEMPLATE"] = str(template)
        root = self._folder / cluster.home.name
        root.mkdir()
        root.chmod(0o711)
        (cluster.home / "postgres-root").write_text(f"{root}\n")

    def remove(self) -> None:
        shutil.rmtree(self._folder)
