"""Starts with the wrong data directory or the wrong database, and the start after the mistake is corrected."""

import http.client
import itertools
import json
import re
import shutil
import subprocess
from contextlib import suppress

from clusters import ClusterTest
from programs import only_full, run, runs
from waiting import eventually

KINDS = ("right", "empty", "older", "foreign", "missing")
EVERY_COMBINATION = list(itertools.product(KINDS, KINDS))
# The first line that fits the data directory and the database has the words in a node's log. None fits every kind.
CAUSES = [
    (("right",), ("right",), None),
    (("foreign",), None, r"data_directory \S+: it belongs to node 1 of cluster"),
    (None, ("missing",), r"redoubt_missing\W+ does not exist"),
    (None, ("foreign",), "the database belongs to node"),
    # Nothing shows that these two are not a new cluster, or the whole machine from an earlier time.
    (("empty", "missing"), ("empty",), None),
    (("older",), ("older",), None),
    (("empty", "missing"), None, r"the data directory \S+ is empty, but the database holds"),
    (None, ("empty",), "the database is empty, and the log begins"),
    (("right",), ("older",), "the database is an older copy"),
    (("older",), ("right",), r"the data directory \S+ is older than the database"),
]


def cause(directory, database):
    return next(
        words
        for directories, databases, words in CAUSES
        if directory in (directories or KINDS) and database in (databases or KINDS)
    )


class WrongStarts(ClusterTest):
    def prepare(self, count):
        """Leaves a cluster whose nodes are stopped, with older copies and with the data of another cluster."""
        stranger = self.cluster()
        stranger.script("up", "--nodes", 1, "--no-model")
        stranger.shell("stop_node 1")
        self.dumps = {("foreign", node): self.dump(stranger, 1) for node in range(1, count + 1)}
        self.foreign = stranger.home / "node-1/data"

        self.nodes = self.cluster()
        self.numbers = range(1, count + 1)
        self.nodes.script("up", "--nodes", count, "--no-model")
        self.settings = {node: self.file(node).read_text() for node in self.numbers}
        self.acknowledged = []
        self.pay_and_stop()
        for node in self.numbers:
            run("cp", "--archive", self.nodes.home / f"node-{node}/data", self.folder / f"older-{node}")
            self.dumps["older", node] = self.dump(self.nodes, node)
        self.start_right()
        self.pay_and_stop()

    def pay_and_stop(self):
        self.acknowledged += self.nodes.pay(20)
        # An erasure is the quickest way to a log that does not reach back.
        number = self.nodes.ask("POST", "/users/nobody/erasure")["number"]
        eventually("the purge", lambda: self.nodes.ask("GET", f"/erasures/{number}")["complete"])
        self.nodes.kill_all()

    def file(self, node):
        return self.nodes.home / f"node-{node}/node.yaml"

    @staticmethod
    def address(cluster, node):
        return cluster.environment["REDOUBT_DATABASES"].split()[node - 1]

    def dump(self, cluster, node):
        return cluster.shell(f'"$(postgres_programs)/pg_dump" --no-owner --no-acl "{self.address(cluster, node)}"')

    def misconfigure(self, node, directory, database):
        text = self.settings[node]
        if directory != "right":
            wrong = self.folder / f"wrong-{node}"
            shutil.rmtree(wrong, ignore_errors=True)
            if directory == "empty":
                wrong.mkdir(0o700)
            elif directory != "missing":
                run("cp", "--archive", self.foreign if directory == "foreign" else self.folder / f"older-{node}", wrong)
            text = re.sub(r"(?m)^data_directory: .*", f"data_directory: {wrong}", text)
        if database != "right":
            name = "redoubt_missing" if database == "missing" else "redoubt_scratch"
            text = re.sub(r'(?m)^(postgres: .*/)redoubt"', rf'\1{name}"', text)
            script = "DROP SCHEMA public CASCADE; CREATE SCHEMA public;" + self.dumps.get((database, node), "")
            psql = ["psql", self.address(self.nodes, node) + "_scratch", "-Xq", "-v", "ON_ERROR_STOP=1"]
            subprocess.run(psql, input=script, text=True, capture_output=True, check=True)
        self.file(node).write_text(text)

    def start_all(self):
        for node in self.numbers:
            (self.nodes.home / f"node-{node}/log").write_text("")
        self.nodes.shell("; ".join(f"start_node {node}" for node in self.numbers))

    def start_right(self):
        for node in self.numbers:
            self.file(node).write_text(self.settings[node])
        self.start_all()
        self.nodes.shell("wait_ready " + " ".join(map(str, self.numbers)))

    def try_to_pay(self):
        """Waits for a leader only as long as an election takes."""
        payment = json.dumps({"user_id": "ada", "amount": 5, "currency": "EUR", "merchant": "Books"})
        headers = {"Content-Type": "application/json", "Prefer": "wait=2"}
        for node in filter(lambda node: runs(self.nodes.pid(node)), self.numbers):
            with suppress(OSError, http.client.HTTPException):
                status, answer = self.nodes.request("POST", "/transactions", payment, headers, node)
                if status < 300:
                    self.acknowledged.append(json.loads(answer)["transaction_id"])
                return

    def check(self, count, combinations, wrong=None):
        """`wrong` has the nodes with the mistake. By default all have it."""
        self.prepare(count)
        for directory, database in combinations:
            what = f"{directory} data directory, {database} database"
            for node in wrong or self.numbers:
                self.misconfigure(node, directory, database)
            self.start_all()
            words = cause(directory, database)
            if wrong:
                eventually(what, lambda: all(self.nodes.log(node) for node in self.numbers))
                self.nodes.shell("pause 3")
            elif words:
                eventually(what, lambda words=words: any(re.search(words, self.nodes.log(n)) for n in self.numbers))
            else:
                self.nodes.shell("wait_ready 1")
            if words or wrong:
                self.try_to_pay()
            self.nodes.kill_all()
            self.assertEqual(list(self.nodes.home.glob("node-*/data/former-*")), [], what)

            self.start_right()
            self.acknowledged += self.nodes.pay(1)
            for node in self.numbers:
                self.nodes.ask("GET", f"/transactions/{self.acknowledged[-1]}", node=node)
                stored = self.nodes.query("SELECT txn(id) FROM transactions", node).decode().split()
                self.assertLessEqual(set(self.acknowledged), set(stored), what)
            self.nodes.check_equal()
            self.nodes.kill_all()

    def test_one_node(self):
        self.check(1, [("right", "empty"), ("missing", "right"), ("older", "right"), ("foreign", "right")])

    def test_three_nodes(self):
        self.check(3, [("right", "older"), ("empty", "right")])

    @only_full
    def test_one_node_with_every_combination(self):
        self.check(1, EVERY_COMBINATION)

    @only_full
    def test_three_nodes_with_every_combination(self):
        self.check(3, EVERY_COMBINATION)

    @only_full
    def test_two_of_three_nodes(self):
        self.check(3, [("right", "empty"), ("older", "right"), ("empty", "right"), ("empty", "empty")], wrong=(2, 3))
