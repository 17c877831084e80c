"""A node that dies, or loses its leader, in the middle of a snapshot."""

import os
import signal
import subprocess

from clusters import NODES, Cluster, ClusterTest
from programs import REPOSITORY, only_full
from waiting import after_long_work, eventually

# The transaction that wrote the oldest payment.
OLDEST = "SELECT xmin FROM transactions ORDER BY id LIMIT 1"


def half_installed(cluster: Cluster, node: int) -> bytes:
    try:
        return cluster.query(f"SELECT ({OLDEST}) FROM ledger WHERE applied_index = 0", node).strip()
    except subprocess.CalledProcessError:
        return b""


def crash(cluster: Cluster, node: int) -> None:
    os.kill(cluster.pid(node), signal.SIGKILL)
    cluster.shell(f"stop_node {node}")


class Pieces(ClusterTest):
    @only_full
    def test_a_replaced_node_goes_on_after_a_crash_and_with_another_leader(self) -> None:
        cluster = self.cluster()
        cluster.script("up", "--no-sample")
        for _ in range(150):
            cluster.pay(2_000)
        # The log is gone after an erasure, so a new node needs a snapshot.
        self.assertTrue(cluster.redoubt("users", "erase", "nobody")["complete"])
        leader = cluster.leader()
        successor, lost = sorted(set(NODES) - {leader})

        def stored() -> int:
            return cluster.stored(lost) if half_installed(cluster, lost) else 0

        def shows_progress() -> bool:
            return "PostgreSQL has" in str(cluster.request("GET", "/cluster", node=leader)[1])

        command = [REPOSITORY / "cluster/replace", str(lost)]
        script = subprocess.Popen(command, env=cluster.environment, stdout=subprocess.DEVNULL, start_new_session=True)
        # After a failure it would wait for a day.
        self.addCleanup(lambda: script.poll() is None and os.killpg(script.pid, signal.SIGTERM))
        with cluster.load():
            writer = eventually("the first piece", lambda: half_installed(cluster, lost))
            self.assertEqual(cluster.request("GET", "/transactions?limit=1", node=lost)[0], 503)
            eventually("the leader shows progress", shows_progress)
            crash(cluster, lost)
            before = stored()
            self.assertGreater(before, 0)
            cluster.shell(f"start_node {lost}")
            eventually("further pieces", lambda: stored() > before + 10_000)
            # The leader looks for both lives of the node now. Only its first try may interrupt the transfer.
            self.assertLessEqual(cluster.log(lost).count("sends no piece: the connection was lost"), 1)
            cluster.redoubt("cluster", "transfer", "--to", successor)
            self.assertEqual(script.wait(180), 0)
        self.assertIn("the leader has changed", cluster.log(lost))
        self.assertEqual(cluster.query(OLDEST, lost).strip(), writer)
        self.assertTrue(cluster.redoubt("verify", "--full")["equal"])

    @only_full
    def test_a_node_that_was_away_keeps_its_content_until_it_has_all_pieces(self) -> None:
        cluster = self.cluster(limits={"log_retained_bytes": 64 << 20})
        cluster.script("up", "--no-sample")
        for _ in range(25):
            cluster.pay(2_000)
        cluster.digest()
        leader = cluster.leader()
        away = max(set(NODES) - {leader})
        pieces, writer = cluster.home / f"node-{away}/data/snapshots/pieces", cluster.query(OLDEST, away).strip()
        cluster.shell(f"stop_node {away}")
        first = min((cluster.home / f"node-{leader}/data/log").glob("*.segment"))
        while first.exists():
            cluster.pay(2_000, node=leader)
        with cluster.load():
            cluster.shell(f"start_node {away}")
            eventually("a fetched piece", lambda: any(pieces.glob("*")))
            crash(cluster, away)
            self.assertEqual((cluster.stored(away), half_installed(cluster, away)), (50_000, b""))
            cluster.shell(f"start_node {away}")
            eventually("the installation", lambda: half_installed(cluster, away))
            crash(cluster, away)
            self.assertTrue(half_installed(cluster, away))
            cluster.shell(f"start_node {away}")
            after_long_work("no pieces", lambda: not pieces.exists())
        self.assertEqual(cluster.query(OLDEST, away).strip(), writer)
        self.assertTrue(cluster.redoubt("verify", "--full")["equal"])
