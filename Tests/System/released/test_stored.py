"""What each release stored opens with today's program. The scripts in ReleasedTests/Cluster say what is in it."""

import fcntl
import json
import os
import re
import shutil
from pathlib import Path

from clusters import NODES, ClusterTest
from programs import REPOSITORY
from waiting import eventually

RELEASES = REPOSITORY / "Tests/ReleasedTests"
# A release's folder has a stored cluster, and its subfolders have further ones.
STORES = [archive.parent for archive in RELEASES.glob("**/store.tar.xz")]
NEWEST = max(RELEASES.glob("[0-9]*"), key=lambda release: [int(number) for number in release.name.split(".")])


def cluster_version(store):
    """That of the release, unless the stored answers name another."""
    release = store.relative_to(RELEASES).parts[0]
    status = json.loads((store / "answers.json").read_text()).get("/cluster")
    return status["cluster_version"] if status else release.rpartition(".")[0]


def settings(store):
    file = store / "settings.json"
    return json.loads(file.read_text()) if file.exists() else {}


def released_metrics():
    lines = [line for file in RELEASES.glob("*/metrics.txt") for line in file.read_text().splitlines()]
    return {(*words[:2], *sorted(words[2:])) for words in map(str.split, lines) if words[0] != "#"}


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
    def open(self, store):
        # The stored members have their ports, so only one such cluster runs at a time.
        lock = self.enterContext(Path("/tmp", f"redoubt-stored-{os.getuid()}.lock").open("w"))
        fcntl.flock(lock, fcntl.LOCK_EX)
        cluster = self.cluster(client_limits={"per_second": 1_000_000}, **settings(store))
        cluster.variables["REDOUBT_KAFKA_TOPIC"] = "more-payments"
        cluster.run(RELEASES / "Cluster/unpack", REPOSITORY, store / "store.tar.xz")
        return cluster

    def check_decisions(self, cluster):
        def pay(user):
            payment = {"user_id": user, "amount": "8.50", "currency": "EUR", "merchant": "Books", "location": "DE"}
            return json.loads(cluster.request("POST", "/transactions", json.dumps(payment), {"Prefer": "wait=30"})[1])

        self.assertIn("kept_rule", [reason["code"] for reason in pay("ada")["reasons"]])
        self.assertEqual(pay("mallory")["decision"], "block")

    def check_kafka(self, cluster):
        def read():
            offsets = cluster.ask("GET", "/pipeline")["offsets"]
            return sum(one["next_offset"] for one in offsets if one["topic"] == "more-payments")

        cluster.redoubt("kafka", "produce", "--records", 20, "--users", 10, "--window", 5_000)
        eventually("the records", lambda: read() >= 20)

    def check_metrics(self, cluster):
        # Through Kafka, and enough for a model's drift to be measured.
        cluster.redoubt("kafka", "produce", "--records", 11_000, "--users", 100, "--window", 5_000)
        missing = released_metrics()
        try:
            eventually("every metric", lambda: missing.difference_update(metrics(cluster)) or not missing)
        finally:
            self.assertEqual(missing, set())

    def check_recall(self, cluster, store):
        """After the recall the forgotten customers are back, and the others have kept their profiles."""
        if (answers := store / "answers-after-recall.json").exists():
            for node in NODES:
                eventually("the recall", lambda node=node: not cluster.ask("GET", "/cluster", node=node).get("recall"))
            cluster.run(RELEASES / "Cluster/answers", answers)

    def check(self, store):
        cluster = self.open(store)
        backups = cluster.home / "backups"
        if backups.exists():
            self.check_backup(cluster, store, shutil.copytree(backups, self.target))
        cluster.script("up", "--no-sample", "--kafka", "mock", "--backup", backups)
        cluster.run(RELEASES / "Cluster/answers", store / "answers.json")
        verified = cluster.redoubt("verify")
        if (store / "digest").exists():
            self.assertEqual(verified["nodes"][0]["digest"].split("-")[0], (store / "digest").read_text().strip())
        self.check_decisions(cluster)
        self.check_kafka(cluster)
        if store == NEWEST:
            self.check_metrics(cluster)

        receipt = cluster.redoubt("cluster", "upgrade", "finish")
        today = (REPOSITORY / "VERSION").read_text().rpartition(".")[0]
        self.assertEqual([receipt["from"], receipt["to"]], [cluster_version(store), today])
        self.check_recall(cluster, store)
        self.check_decisions(cluster)
        cluster.digest()
        self.assertEqual(cluster.redoubt("rules", "backtest", "--version", "as-they-were")["state"], "finished")

    def check_backup(self, old, store, backups):
        """Today's program computes from the backup's log the digest that the release had."""
        index, digest = (store / "backup-digest").read_text().split()
        new = self.cluster()
        self.assertIn(f"Digest: {digest}", new.script("restore", "--from", backups, "--keys", old.keys, "--to", index))
        self.check_decisions(new)
        new.digest()
        new.script("down", "--wipe")


for store in STORES:
    name = re.sub(r"\W", "_", str(store.relative_to(RELEASES)))
    setattr(Stored, f"test_version_{name}", lambda self, store=store: self.check(store))
