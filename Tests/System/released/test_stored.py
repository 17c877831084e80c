"""What each release stored opens with today's program. ReleasedTests/Cluster/keep says what is in it."""

import fcntl
import json
import os
import re
import shutil
import tarfile
from pathlib import Path

from clusters import NODES, ClusterTest
from programs import REPOSITORY
from waiting import eventually

RELEASES = REPOSITORY / "Tests/ReleasedTests"
START_DATABASES = """
for node in 1 2 3; do make_node_directory $node; make_postgres $node; start_supervisor $node; done
for node in 1 2 3; do wait_postgres $node; database_uri $node; done"""


def metrics(cluster):
    """As in metrics.txt: the type, name and labels of each metric that any node shows."""
    found = set()
    for node in NODES:
        types = {}
        for line in cluster.ask("GET", "/metrics", node=node).splitlines():
            if line.startswith("# TYPE "):
                _, _, name, types[name] = line.split()
            elif not line.startswith("#"):
                name, labels = re.match(r"(\w+)(?:\{(.*)\})? ", line).groups()
                if name not in types:
                    name = re.sub("_(bucket|sum|count)$", "", name)
                names = set(re.findall(r'(\w+)="(?:[^"\\]|\\.)*"', labels or "")) - {"le"}
                found.add((types[name], name, *sorted(names)))
    return found


class Stored(ClusterTest):
    def open(self, release):
        # The stored members have their ports, so only one such cluster runs at a time.
        lock = self.enterContext(Path("/tmp", f"redoubt-stored-{os.getuid()}.lock").open("w"))
        fcntl.flock(lock, fcntl.LOCK_EX)
        cluster = self.cluster(client_limits={"per_second": 1_000_000})
        with tarfile.open(release / "store.tar.xz") as archive:
            archive.extractall(cluster.home)
        cluster.home.chmod(0o711)
        cluster.variables["REDOUBT_KAFKA_TOPIC"] = "more-payments"
        databases = re.findall("postgresql://.*", cluster.shell(START_DATABASES))
        for node, database in zip(NODES, databases, strict=True):
            if (dump := cluster.home / f"node-{node}/postgres.sql").exists():
                cluster.run("psql", database, "-Xq", "-v", "ON_ERROR_STOP=1", "-f", dump)
        data = cluster.home / "node-3/data"
        (data / "installing").write_text(str(data / "snapshots/incoming-1.part"))
        return cluster

    def check_decisions(self, cluster):
        def pay(user):
            payment = {"user_id": user, "amount": "8.50", "currency": "EUR", "merchant": "Books", "location": "DE"}
            return json.loads(cluster.request("POST", "/transactions", json.dumps(payment), {"Prefer": "wait=30"})[1])

        self.assertIn("kept_rule", [reason["code"] for reason in pay("ada")["reasons"]])
        self.assertEqual(pay("mallory")["decision"], "block")

    def check(self, version):
        release = RELEASES / version
        cluster = self.open(release)
        backups = cluster.home / "backups"
        if backups.exists():
            self.check_backup(cluster, release, shutil.copytree(backups, self.target))
        cluster.script("up", "--no-sample", "--kafka", "mock", "--backup", backups)
        cluster.run(RELEASES / "Cluster/answers", release / "answers.json")
        verified = cluster.redoubt("verify")
        if (release / "digest").exists():
            self.assertEqual(verified["nodes"][0]["digest"].split("-")[0], (release / "digest").read_text().strip())
        self.check_decisions(cluster)

        # Through Kafka, and enough for a model's drift to be measured.
        cluster.redoubt("kafka", "produce", "--records", 11_000, "--users", 100, "--window", 5_000)
        lines = [line.split() for line in (release / "metrics.txt").read_text().splitlines() if line[0] != "#"]
        missing = {(*line[:2], *sorted(line[2:])) for line in lines}
        try:
            eventually("every metric", lambda: missing.difference_update(metrics(cluster)) or not missing)
        finally:
            self.assertEqual(missing, set())

        receipt = cluster.redoubt("cluster", "upgrade", "finish")
        today = (REPOSITORY / "VERSION").read_text()
        self.assertEqual([receipt["from"], receipt["to"]], [one.rpartition(".")[0] for one in (version, today)])
        self.check_decisions(cluster)
        cluster.digest()
        self.assertEqual(cluster.redoubt("rules", "backtest", "--version", "as-they-were")["state"], "finished")

    def check_backup(self, old, release, backups):
        """Today's program computes from the backup's log the digest that the release had."""
        index, digest = (release / "backup-digest").read_text().split()
        new = self.cluster()
        self.assertIn(f"Digest: {digest}", new.script("restore", "--from", backups, "--keys", old.keys, "--to", index))
        self.check_decisions(new)
        new.digest()
        new.script("down", "--wipe")


for store in RELEASES.glob("*/store.tar.xz"):
    version = store.parent.name
    setattr(Stored, f"test_version_{version.replace('.', '_')}", lambda self, version=version: self.check(version))
