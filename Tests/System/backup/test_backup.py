"""Backups go on while nodes die and the target is away."""

import random
import time
from datetime import UTC, datetime

from clusters import ClusterTest
from programs import REPOSITORY, only_full
from waiting import eventually


class Backups(ClusterTest):
    @only_full
    def test_each_entry_is_restored_with_its_digest_though_nodes_die(self) -> None:
        cluster = self.start(backup={"log_seconds": 1})
        cluster.redoubt("model", "push", REPOSITORY / "cluster/models/default.model", "--activate")
        digests = []
        with cluster.load():
            for number in range(30):
                time.sleep(random.uniform(0, 0.2))
                digests.append(cluster.digest())
                cluster.redoubt("label", cluster.pay(1)[0], random.choice(["fraud", "legitimate"]))
                if number % 10 in (1, 3):
                    victim = cluster.leader() if number % 10 == 1 else cluster.redoubt("backup", "status")["node"]
                    cluster.ask("POST", "/cluster/backup")
                    time.sleep(random.uniform(0, 0.8))
                    cluster.script("kill", victim)
                    cluster.script("up", "--no-sample")
        stored = cluster.redoubt("verify")["transactions"]
        moment = datetime.now(UTC).isoformat()
        cluster.pay(3)
        cluster.redoubt("backup", "now")
        eventually("a follower's turn", lambda: cluster.redoubt("backup", "status")["node"] != cluster.leader())
        cluster.wait_for("log", cluster.digest()[0])

        self.assertEqual([(index, cluster.restored_digest(index)) for index, _ in digests], digests)
        print(f"{len(digests)} equal digests")
        report = cluster.redoubt("backup", "verify", "--level", "restore", "--to", moment)
        self.assertEqual(report["transactions"], stored)
        self.assertEqual(cluster.redoubt("backup", "verify", "--level", "blocks")["faults"], [])
        self.assertEqual(len(cluster.redoubt("backup", "list")["restorable"]), 1)
        self.assertIn("wrong backup key", cluster.refusal("backup", "list", "--key", cluster.keys / "sealing.key"))
        database = cluster.environment["REDOUBT_DATABASES"].split()[1]
        self.assertIn("holds node 2", cluster.refusal("backup", "verify", "--level", "restore", "--postgres", database))

    @only_full
    def test_a_target_that_is_away_costs_no_payment(self) -> None:
        cluster = self.start(backup={"log_seconds": 1})
        cluster.redoubt("backup", "status", "--check")
        away = self.target.rename(self.folder / "away")
        cluster.pay(100)
        failure = eventually("a failure", lambda: cluster.redoubt("backup", "status")["log"]["failure"])
        self.assertIn(f"{self.target}: cannot open", failure)
        cluster.refusal("backup", "status", "--check")
        cluster.redoubt("cluster", "transfer")
        cluster.pay(100)
        eventually("an age", lambda: all(cluster.metric("redoubt_backup_log_age_seconds", n) >= 2 for n in (1, 2, 3)))
        index, digest = cluster.digest()
        away.rename(self.target)
        cluster.wait_for("log", index)
        self.assertEqual(cluster.restored_digest(index), digest)
        eventually("no age", lambda: cluster.metric("redoubt_backup_log_age_seconds") == 0)

        # Somebody empties the target. Then the cluster is stopped right after a payment.
        (self.target / cluster.name).rename(away)
        cluster.pay(1)
        self.assertIn("is it mounted", eventually("a doubt", lambda: cluster.redoubt("backup")["log"]["failure"]))
        cluster.redoubt("backup", "now")
        cluster.pay(1)
        last = cluster.ask("GET", "/cluster", node=cluster.leader())["commit_index"]
        cluster.script("down")
        self.assertGreaterEqual(cluster.redoubt("backup", "list")["restorable"][0]["through"]["index"], last)

    @only_full
    def test_the_log_has_a_bound_and_a_full_backup_follows(self) -> None:
        cluster = self.start(backup={"log_bytes": 128 << 20, "bytes_per_second": 1 << 30})
        away = self.target.rename(self.folder / "away")
        shipped = cluster.digest()[0]

        def is_compacted() -> bool:
            return bool(cluster.ask("GET", "/cluster", node=cluster.leader())["first_index"] > shipped)

        # The log also stays until two checkpoints are newer, and they are 64 MiB apart.
        while not is_compacted() and cluster.metric("redoubt_log_bytes") < 384 << 20:
            cluster.pay(1_000, merchant="m" * 256)
        eventually("compaction", is_compacted)
        away.rename(self.target)
        cluster.wait_for("full", shipped)
        spans = cluster.redoubt("backup", "list")["restorable"]
        self.assertEqual(len(spans), 2)
        self.assertEqual(cluster.redoubt("backup", "verify", "--level", "restore")["transactions"], cluster.stored())
        # A node may have read further entries before their compaction, and shipped them since.
        gap = min(span["through"]["index"] for span in spans) + 1
        self.assertIn("does not reach", cluster.refusal("backup", "verify", "--level", "restore", "--to", gap))
