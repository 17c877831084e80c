"""What each release stored opens with today's program. The scripts in ReleasedTests/Cluster say what is in it."""

import fcntl
import http.client
import json
import os
import random
import re
import shutil
import time
from pathlib import Path

from clusters import NODES, ClusterTest
from programs import REPOSITORY, only_full
from waiting import eventually

RELEASES = REPOSITORY / "Tests/ReleasedTests"
# A release's folder has a stored cluster, and its subfolders have further ones.
STORES = [archive.parent for archive in RELEASES.glob("**/store.tar.xz")]
NEWEST = max(RELEASES.glob("[0-9]*"), key=lambda release: [int(number) for number in release.name.split(".")])
# Today's version rounds amounts otherwise, and has another measure of a model's precision and drift.
CONVERTED = {"cluster_version", "sequence_digest", "precision", "psi"}
CONVERTED |= {"largest_amount_eur", "mean_amount_eur", "log2_amount_mean", "log2_amount_deviation"}
# These have blocked payments, which earlier versions counted.
WITH_BLOCKS = {"/users/mallory/profile", "/merchants/books/profile", "/merchants/bakery/profile"}
FINISHED = "the conversion is finished"
TODAY = (REPOSITORY / "VERSION").read_text().rpartition(".")[0]


def settings(store):
    file = store / "settings.json"
    return json.loads(file.read_text()) if file.exists() else {}


def corrected(part):
    """0.4.0 counted two blocks that were found legitimate as money stopped: one of 99.99, and one of 7.25."""
    right = {"4239.87": ("4132.63", 14), "125.49": ("25.50", 2), "7.25": ("0.00", 0)}
    stopped = part.get("stopped")
    if isinstance(stopped, dict) and stopped.get("amount") in right:
        stopped["amount"], stopped["payments"] = right[stopped["amount"]]
    return part


def lasting(answer):
    """Without what a conversion changes."""
    if isinstance(answer, list):
        return [lasting(part) for part in answer]
    if isinstance(answer, dict):
        return {name: lasting(part) for name, part in answer.items() if name not in CONVERTED}
    return answer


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


def all_ready(cluster):
    try:
        return all(cluster.request("GET", "/health/ready", node=node)[0] == 200 for node in NODES)
    except (OSError, http.client.HTTPException):
        return False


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

    def check_answers(self, cluster, store):
        """After a conversion the forgotten customers are back too."""
        for answers in store.glob("answers*.json"):
            kept = json.loads(answers.read_text(), object_hook=corrected)
            if store != NEWEST:
                for question in [question for question in kept if "dry_run" in question]:
                    self.check_counters(cluster, question, kept.pop(question))
                kept = {question: lasting(answer) for question, answer in kept.items() if question not in WITH_BLOCKS}
            file = cluster.home / answers.name
            file.write_text(json.dumps(kept))
            cluster.run(RELEASES / "Cluster/answers", file)

    def check_counters(self, cluster, question, kept):
        """Their values are in the reason of a rule. The model's reasons follow the profiles."""
        found = cluster.ask("POST", *question.split(" ", 1))
        counts = [[one for one in answer["reasons"] if one["code"] == "kept_counts"] for answer in (kept, found)]
        self.assertEqual(counts[1], counts[0], question)
        self.assertEqual(found["decision"], kept["decision"], question)

    def check(self, store):
        cluster = self.open(store)
        backups = cluster.home / "backups"
        if backups.exists():
            self.check_backup(cluster, store, shutil.copytree(backups, self.target))
        cluster.script("up", "--no-sample", "--kafka", "mock", "--backup", backups)
        self.check_answers(cluster, store)
        cluster.digest()
        if store != NEWEST and (store / "backup-digest").exists():
            # The conversion asks for a full backup.
            cluster.wait_for("full", int((store / "backup-digest").read_text().split()[0]) + 1)
        self.check_decisions(cluster)
        self.check_kafka(cluster)
        if store == NEWEST:
            self.check_metrics(cluster)

        receipt = cluster.redoubt("cluster", "upgrade", "finish")
        self.assertEqual([receipt["from"], receipt["to"]], [NEWEST.stem if store == NEWEST else TODAY, TODAY])
        self.check_decisions(cluster)
        cluster.digest()
        self.assertEqual(cluster.redoubt("rules", "backtest", "--version", "as-they-were")["state"], "finished")

    def check_backup(self, old, store, backups):
        """Today's program computes from the backup's log the digest that the release had."""
        index, digest = (store / "backup-digest").read_text().split()
        if store != NEWEST:
            # That of the tables. The state is converted.
            digest = digest.partition("-")[0]
        new = self.cluster()
        self.assertIn(f"Digest: {digest}", new.script("restore", "--from", backups, "--keys", old.keys, "--to", index))
        self.check_decisions(new)
        new.digest()
        new.script("down", "--wipe")

    def test_a_conversion_waits_for_all_and_outlasts_kills(self):
        store = RELEASES / "0.3.0"
        cluster = self.open(store)
        self.wait_without_a_change(cluster)
        # Each round kills all nodes, a moment after a node has reached this step.
        for step in ("waits for a leader", "Step 1 of 2", "Step 1 of 2", FINISHED):
            if all(FINISHED in cluster.log(node) for node in NODES):
                break
            before = self.count(cluster, step)
            cluster.shell("for node in 1 2 3; do start_node $node; done")
            # A node that was killed between its checkpoint and its last words, or that gets a snapshot, says no more.
            eventually(step, lambda step=step, before=before: self.count(cluster, step) > before or all_ready(cluster))
            time.sleep(random.uniform(0, 0.3))
            cluster.kill_all()
        cluster.script("up", "--no-sample")
        self.check_answers(cluster, store)
        self.check_decisions(cluster)
        cluster.digest()

        # The log has lost the entries that a new member could not apply.
        for node in NODES:
            eventually("the compaction", lambda node=node: cluster.ask("GET", "/cluster", node=node)["first_index"] > 1)

    @only_full
    def test_a_leader_that_cannot_finish_its_conversion_hands_over(self):
        cluster = self.open(RELEASES / "0.3.0")
        cluster.shell("make_keys; make_tokens; for node in 1 2 3; do write_node_configuration $node; done")
        for node in (2, 3):
            with (cluster.home / f"node-{node}/node.yaml").open("a") as file:
                file.write("--- # Node 1 wins the election.\nraft: {election_milliseconds: 10000}\n")
        cluster.shell("stop_postgres 1; for node in 1 2 3; do start_node $node; done")
        eventually("the wait of node 1", lambda: "It waits for PostgreSQL" in cluster.log(1))
        cluster.shell("wait_ready 2 3")
        self.assertNotEqual(cluster.ask("GET", "/cluster", node=2)["leader"], 1)
        self.assertNotIn(FINISHED, cluster.log(1))
        cluster.script("up", "--no-sample")
        self.check_decisions(cluster)

    def count(self, cluster, text):
        """How often a node has reached this step, or the end."""
        return sum(cluster.log(node).count(words) for node in NODES for words in (text, FINISHED))

    def wait_without_a_change(self, cluster):
        def stored():
            checkpoints = [file.name for file in (cluster.home / "node-1/data").glob("checkpoints/*")]
            return checkpoints, cluster.shell('psql "$(database_uri 1)" -XAtc "SELECT * FROM ledger"')

        before = stored()
        cluster.shell("make_keys; make_tokens; for node in 1 2 3; do write_node_configuration $node; done")
        for node in NODES:
            (cluster.home / f"node-{node}/log").write_text("")
        cluster.shell("start_node 1; start_node 2")
        eventually("the two ways on", lambda: "waits for node 3. Nothing was changed" in cluster.log(1))
        self.assertEqual(stored(), before)
        cluster.kill_all()


for store in STORES:
    name = re.sub(r"\W", "_", str(store.relative_to(RELEASES)))
    setattr(Stored, f"test_version_{name}", lambda self, store=store: self.check(store))
