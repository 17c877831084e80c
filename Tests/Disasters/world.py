"""What outlasts a disaster: the backup's target, the copy of the keys, the clients and their model."""

from __future__ import annotations

import os
import secrets
import shutil
from contextlib import ExitStack
from pathlib import Path
from random import Random

from clusters import NODES, new_folder
from database_folder import DatabaseFolder
from journal import step
from model import Moment
from node_clocks import NodeClocks
from watched_cluster import WatchedCluster
from workload import RULES, Workload

# The scenario measures no times, and must also work on a busy machine.
SETTINGS = {
    "raft": {"election_milliseconds": 1_000},
    "limits": {"request_deadline_milliseconds": 20_000, "scrub_rest_seconds": 3},
}


class World:
    def __init__(self, seed: int, logs: Path, clean_up: ExitStack) -> None:
        self._folder = new_folder()
        clean_up.callback(shutil.rmtree, self._folder)
        self._databases = DatabaseFolder()
        clean_up.callback(self._databases.remove)
        self._clean_up = clean_up
        self._logs = logs
        self._cluster_count = 0
        self.target = self._folder / "backups"
        self.target.mkdir()
        self.keys = self._folder / "keys"
        self.keys.mkdir(0o700)
        for name in ("backup.key", "sealing.key"):
            (self.keys / name).touch(0o600)
            (self.keys / name).write_text(secrets.token_hex(32))
        self.clocks = NodeClocks(self._folder / "clocks")
        # The single node that backups are restored into for a comparison. It makes no backups itself.
        self.spare = WatchedCluster(self._folder / "spare", 1, SETTINGS, logs)
        clean_up.callback(self.spare.destroy)
        self._databases.assign(self.spare)
        self.work = Workload(self.new_cluster(), Random(f"{seed} workload"))
        # From this entry on the backup is of the present timeline, and nothing has damaged it.
        self.sound_from = 0
        self.moments: list[Moment] = []

    @property
    def cluster(self) -> WatchedCluster:
        return self.work.cluster

    def new_cluster(self) -> WatchedCluster:
        """Not started yet. It has the ports of the one before."""
        self._cluster_count += 1
        backup = {"target": str(self.target), "key": str(self.keys / "backup.key"), "log_seconds": 1}
        home = self._folder / f"cluster-{self._cluster_count}"
        cluster = WatchedCluster(home, 0, {**SETTINGS, "backup": backup}, self._logs)
        cluster.variables["REDOUBT_BINARY"] = str(self.clocks.launcher)
        self._databases.assign(cluster)
        self._clean_up.callback(cluster.destroy)
        return cluster

    def start(self) -> None:
        step("start a cluster of three nodes")
        for cluster in (self.spare, self.cluster):
            shutil.copytree(self.keys, cluster.keys)
        self.spare.shell(
            "write_nodes 1; prepare_base; make_keys; make_tokens; make_postgres 1; write_node_configuration 1;"
            "start_supervisor 1; wait_postgres 1"
        )
        self.cluster.script("up", "--no-model")
        self.cluster.running = set(NODES)
        self.cluster.call("PUT", "/rules", RULES)
        self.cluster.wait(
            "the counters are filled",
            lambda: not any(one["filling"] for one in self.cluster.call("GET", "/counters")["counters"]),
        )
        self.work.use_features()
        self.ship()

    def ship(self) -> Moment:
        """Waits until the cluster says that its backup has the whole model. It asks for no backup."""
        moment = self.work.mark()
        self.cluster.wait_shipped(moment.index)
        self.moments.append(moment)
        return moment

    def forget_moments(self) -> None:
        """No later check restores to an entry that exists by now."""
        self.sound_from = self.cluster.view(self.cluster.leader())["last_index"] + 1
        self.moments.clear()

    def backup_files(self) -> set[Path]:
        return {Path(folder, name) for folder, _, names in os.walk(self.target / self.cluster.name) for name in names}
