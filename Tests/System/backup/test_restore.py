"""New clusters from backups."""

import os
import random
import shutil
import signal
import subprocess
import time
from subprocess import PIPE

from clusters import NODES, Cluster, ClusterTest
from programs import IS_SHORT, PROGRAM, only_full, runs
from waiting import eventually


class Restores(ClusterTest):
    def wait_for_shipment(self, cluster: Cluster) -> None:
        """Of what is committed now. Payments go on, but too few to fill a file, so only their age can cause it."""
        index = max(cluster.ask("GET", "/cluster", node=node)["commit_index"] for node in NODES)
        eventually(
            "a shipment", lambda: cluster.pay(1) and (cluster.redoubt("backup", "status")["log"]["index"] or 0) >= index
        )

    def test_the_loss_of_all_nodes_costs_only_what_was_not_shipped_yet(self) -> None:
        cluster = self.start(backup={"log_seconds": 2})
        for _ in range(1 if IS_SHORT else 5):
            cluster.wait_for("full")
            cluster.pay(20)
            self.wait_for_shipment(cluster)
            with cluster.load() as acknowledged:
                eventually("payments", lambda: len(acknowledged) >= 200)
                shipped = set(acknowledged.copy())
                self.wait_for_shipment(cluster)
                cluster.ask("POST", "/cluster/backup")
                time.sleep(random.uniform(0, 1.5))
                cluster.kill_all()
            # The old cluster can't add to its backup from here on.
            self.target = self.target.rename(self.folder / f"after-{cluster.name}")
            source = ["--from", self.target, "--cluster", cluster.name]
            index = cluster.redoubt("backup", "list", *source)["restorable"][-1]["through"]["index"]
            if int(cluster.query("SELECT applied_index FROM ledger")) < index:
                cluster.script("up", "--no-sample")
            expected = cluster.digest_of_tables(index)
            keys = shutil.copytree(cluster.keys, self.folder / "keys", dirs_exist_ok=True)
            cluster.script("down", "--wipe")

            cluster = self.cluster()
            self.assertIn(f"Digest: {expected}-", cluster.script("restore", *source, "--keys", keys))
            self.assertGreater(cluster.digest()[0], index + 1_000_000)
            kept = set(cluster.query("SELECT txn(id) FROM transactions").decode().split())
            self.assertEqual(shipped - kept, set())
        cluster.pay(5)
        # The history is read across the entries that the restore has skipped.
        stored = cluster.redoubt("verify")["transactions"]
        self.assertEqual(cluster.redoubt("rules", "backtest", "--version", "as-they-were")["processed"], stored)

    @only_full
    def test_a_restore_that_is_killed_is_done_again(self) -> None:
        old = self.start()
        for node in (1, 2):
            old.pay(3_000)
            old.redoubt("cluster", "maintenance", node, "on")
        old.pay(3_000)
        index, digest = old.digest()
        old.wait_for("log", index)
        self.assertIn("another cluster_id", old.refusal("restore"))

        new = self.cluster()
        source = ["--from", self.target, "--keys", old.keys]
        self.assertIn("does not reach", new.script("restore", *source, "--to", index + 1_000, fails=True))
        config, data = new.home / "node-1/node.yaml", new.home / "node-1/data"
        (data / "maintenance").touch()
        command = [PROGRAM, "restore", "--config", str(config), "--to", str(index)]
        # Later and later, until one comes to its end.
        delay, interrupted = 0.0, 0
        while not (data / "identity").exists() or (data / "restoring").exists():
            with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
                time.sleep(delay)
                process.kill()
            self.assertLessEqual(process.returncode, 0)
            if (data / "restoring").exists():
                interrupted += 1
                self.assertIn("a restore is unfinished", new.refusal("node", "--config", config))
            delay = 1.1 * delay + 0.005
        print(f"{interrupted} restores were killed half-way")
        self.assertGreater(interrupted, 0)
        self.assertIn("holds a node", new.refusal(*command[1:]))
        self.assertIn("restored already", new.script("restore", *source, fails=True))
        new.script("restore", *source, "--to", index + 1_000)
        # The new cluster's audit log goes on with its first request.
        new.digest()
        self.assertEqual(new.digest_of_tables(index), digest.split("-")[0])

    @only_full
    def test_a_node_in_maintenance_leads_after_recover(self) -> None:
        cluster = self.cluster()
        cluster.script("up", "--no-sample")
        cluster.redoubt("cluster", "maintenance", 1, "on")
        cluster.script("down")
        config = cluster.home / "node-1/node.yaml"
        cluster.run(PROGRAM, "recover", "--config", config, "--accept-data-loss", "--cluster-id", cluster.name)
        (cluster.home / "nodes").write_text("1\n")
        cluster.script("up", "--no-sample")
        self.assertEqual(cluster.leader(), 1)

    @only_full
    def test_a_recovery_outlives_kills_and_waits_for_a_target_that_is_not_mounted(self) -> None:
        cluster = self.start()
        cluster.pay(3_000)
        cluster.digest()
        cluster.kill_all()
        config, data = cluster.home / "node-1/node.yaml", cluster.home / "node-1/data"
        cluster.run(PROGRAM, "recover", "--config", config, "--accept-data-loss", "--cluster-id", cluster.name)
        away = self.target.rename(self.folder / "away")
        delay, kills = 0.0, 0
        while (data / "recovered").exists():
            with subprocess.Popen([PROGRAM, "node", "--config", config], stderr=subprocess.DEVNULL) as process:
                time.sleep(delay)
                process.kill()
            self.assertEqual(process.returncode, -9)
            delay, kills = 1.05 * delay + 0.002, kills + 1
        self.assertGreater(kills, 3)
        # The scripts stop only the nodes in their list.
        cluster.script("down")
        (cluster.home / "nodes").write_text("1\n")
        cluster.script("up", "--no-sample")
        eventually("the failure", lambda: "is it mounted" in str(cluster.redoubt("backup", "status")["log"]))
        away.rename(self.target)
        cluster.wait_for("full", 1 << 32)
        self.assertEqual(cluster.stored(), 3_000)
        self.assertEqual(cluster.redoubt("backup", "list")["full_backups"][-1]["transactions"], 3_000)

    @only_full
    def test_a_restore_test_ends_with_its_node(self) -> None:
        cluster = self.cluster()
        cluster.script("up", "--no-sample")
        # A restore waits for whoever is making a table of the same name.
        for database in cluster.environment["REDOUBT_DATABASES"].split():
            command = ["psql", f"{database}_scratch", "-XAtq"]
            psql = self.enterContext(subprocess.Popen(command, stdin=PIPE, stdout=PIPE, text=True, bufsize=1))
            print("BEGIN; CREATE TABLE transactions (); SELECT 'held';", file=psql.stdin)
            self.assertEqual(psql.stdout.readline(), "held\n")
        cluster.script("up", "--no-sample", "--backup", self.target)
        node = eventually("a node for backups", lambda: cluster.redoubt("backup", "status")["node"])
        search = ["pgrep", "--parent", str(cluster.pid(node)), "--full", "backup verify"]
        restore = int(eventually("a restore test", lambda: subprocess.run(search, stdout=PIPE, check=False).stdout))
        os.kill(cluster.pid(node), signal.SIGKILL)
        eventually("the end of the restore test", lambda: not runs(restore))

    @only_full
    def test_a_start_empties_what_a_killed_test_has_left_in_the_scratch_database(self) -> None:
        cluster = self.start()
        node = cluster.redoubt("backup", "status")["node"]
        psql = ("psql", cluster.environment["REDOUBT_DATABASES"].split()[node - 1] + "_scratch", "-XAtqc")
        cluster.run(*psql, "INSERT INTO counter_fills VALUES (1, 'left')")
        cluster.script("restart", node)
        eventually("the emptying", lambda: cluster.run(*psql, "SELECT count(*) FROM counter_fills") == "0\n")

    @only_full
    def test_beside_the_old_cluster_webhooks_and_kafka_wait(self) -> None:
        deliveries = {"allow_plain_http": True, "allowed_ranges": ["127.0.0.0/8"]}
        old = self.start("--kafka", "mock", deliveries=deliveries)
        received = self.receive_alerts(old)
        old.redoubt("kafka", "produce", "--records", 300)
        eventually("the first records", lambda: old.stored() == 300)
        index = old.digest()[0]
        old.redoubt("kafka", "produce", "--records", 200, "--yes")
        old.wait_for("log", index)

        new = self.cluster(deliveries=deliveries)
        new.script("restore", "--from", self.target, "--keys", old.keys, "--to", index)
        # Not by --kafka, which would ask the mock brokers to create topics.
        section = "kafka:" + (old.home / "node-1/node.yaml").read_text().split("\nkafka:")[1]
        for node in (1, 2, 3):
            with (new.home / f"node-{node}/node.yaml").open("a") as file:
                file.write(section)
            new.script("restart", node)
        (waiting,) = new.pay(1, "kiosk")
        (delivered,) = old.pay(1, "kiosk")
        eventually("the old cluster's alert", lambda: delivered in received and old.stored() == 501)
        self.assertEqual(new.redoubt("verify")["transactions"], 301)
        self.assertNotIn(waiting, received)
        self.assertIn("then run `redoubt cluster resume`", new.run(PROGRAM, "cluster", "status"))

        old.kill_all()
        highest = max(received.values())
        self.assertTrue(new.redoubt("cluster", "resume")["changed"])
        eventually("the later records", lambda: waiting in received and new.stored() >= 502)
        ids = "SELECT txn(id) FROM transactions"
        self.assertEqual(set(new.query(ids).split()) - set(old.query(ids).split()), {waiting.encode()})
        self.assertGreater(received[waiting], highest + 1_000_000)

    def receive_alerts(self, cluster: Cluster) -> dict[str, int]:
        """Payments at the kiosk are alerts. Gives those that a webhook gets, with their entries."""
        received: dict[str, int] = {}

        def note(alert: dict) -> None:
            received[alert["id"]] = int(alert["position"].split(".")[0])

        self.receive(cluster, note)
        cluster.redoubt("lists", "put", "watched_merchants", "--kind", "merchant", "kiosk")
        return received
