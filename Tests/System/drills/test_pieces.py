"""A node that dies while it fetches a snapshot, and again while it installs it."""

import os
import signal
import subprocess

from clusters import NODES, ClusterTest
from programs import REPOSITORY, only_full
from waiting import eventually


class Pieces(ClusterTest):
    @only_full
    def test_a_node_that_is_killed_half_way_keeps_its_pieces(self) -> None:
        cluster = self.cluster()
        cluster.script("up", "--no-sample")
        for _ in range(100):
            cluster.pay(2_000)
        # The log is gone after an erasure, so a new node needs a snapshot.
        self.assertTrue(cluster.redoubt("users", "erase", "nobody")["complete"])
        lost = max(set(NODES) - {cluster.leader()})
        pieces = cluster.home / f"node-{lost}/data/snapshots/pieces"
        oldest = "SELECT xmin FROM transactions ORDER BY id LIMIT 1"

        def half_installed() -> bytes:
            try:
                return cluster.query(f"SELECT ({oldest}) FROM ledger WHERE applied_index = 0", lost).strip()
            except subprocess.CalledProcessError:
                return b""

        def shows_progress() -> bool:
            return "PostgreSQL has" in str(cluster.request("GET", "/cluster", node=cluster.leader())[1])

        command = [REPOSITORY / "cluster/replace", str(lost)]
        script = subprocess.Popen(command, env=cluster.environment, stdout=subprocess.DEVNULL, start_new_session=True)
        # After a failure it would wait for a day.
        self.addCleanup(lambda: script.poll() is None and os.killpg(script.pid, signal.SIGTERM))
        with cluster.load():
            eventually("a fetched piece", lambda: any(pieces.glob("*")))
            os.kill(cluster.pid(lost), signal.SIGKILL)
            cluster.shell(f"stop_node {lost}; start_node {lost}")
            writer = eventually("the first piece", half_installed)
            # The leader looks for both lives of the node now. Only its first try may interrupt the transfer.
            self.assertLessEqual(cluster.log(lost).count("sends no piece: the connection was lost"), 1)
            self.assertEqual(cluster.request("GET", "/transactions?limit=1", node=lost)[0], 503)
            eventually("the leader shows progress", shows_progress)
            os.kill(cluster.pid(lost), signal.SIGKILL)
            self.assertTrue(half_installed())
            cluster.shell(f"stop_node {lost}; start_node {lost}")
            self.assertEqual(script.wait(180), 0)
        self.assertEqual(cluster.query(oldest, lost).strip(), writer)
        self.assertTrue(cluster.redoubt("verify", "--full")["equal"])
        eventually("no pieces", lambda: not pieces.exists())
