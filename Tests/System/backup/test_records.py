"""Backups and snapshots carry the state's records."""

from clusters import NODES, ClusterTest
from programs import only_full
from waiting import eventually


class Records(ClusterTest):
    @only_full
    def test_another_node_backs_up_only_what_has_changed(self) -> None:
        cluster = self.start()

        def back_up() -> dict:
            cluster.redoubt("backup", "now")
            return dict(cluster.redoubt("backup", "list")["full_backups"][-1])

        def maker() -> int:
            return int(cluster.redoubt("backup", "status")["node"])

        for _ in range(30):
            cluster.pay(1_000)
        back_up()
        first = maker()
        cluster.redoubt("cluster", "transfer", "--to", first)
        eventually("another node's turn", lambda: maker() != first)
        cluster.pay(100)
        second = back_up()
        # The last piece of the payments has up to 6 MiB, and the records have more than 8.
        self.assertLess(second["written_bytes"], 7 << 20)
        self.assertEqual(cluster.restored_digest(second["index"]), second["digest"])
        self.assertEqual(cluster.redoubt("backup", "verify", "--level", "blocks")["faults"], [])

        cluster.ask("POST", "/users/user-1/erasure")
        self.assertEqual(back_up()["unswept_erasures"], 0)

    @only_full
    def test_a_restored_cluster_with_other_limits_passes_its_records_on(self) -> None:
        old = self.start()
        for _ in range(10):
            old.pay(1_000)
        old.redoubt("backup", "now")
        old.pay(500)
        index, digest = old.digest()
        old.wait_for("log", index)
        old.script("down")

        # Its second and third node get a snapshot.
        new = self.cluster(limits={"users_remembered": 1_000})
        self.assertIn(digest, new.script("restore", "--from", self.target, "--keys", old.keys, "--to", index))
        new.pay(500)
        new.script("restart", 2)
        self.assertTrue(new.redoubt("verify", "--full")["equal"])
        states = [new.home / f"node-{node}/data/state" for node in NODES]
        eventually("one store for each node", lambda: all(len(list(state.iterdir())) == 1 for state in states))
