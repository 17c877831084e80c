"""The state on disk: small caches, an erasure, and a store that is damaged or takes no writes."""

import json
import re
import shutil
import unittest
from contextlib import suppress

from clusters import NODES, ClusterTest
from programs import only_full, run
from skips import NEEDS_ROOT, has_namespaces
from waiting import eventually


def is_ready(cluster, node):
    with suppress(OSError):
        return cluster.request("GET", "/health/ready", node=node)[0] == 200
    return False


def tables(cluster, node):
    return list(cluster.home.glob(f"node-{node}/data/checkpoints/*.records/*.sst"))


class State(ClusterTest):
    def setUp(self):
        super().setUp()
        self.nodes = self.cluster(limits={"users_remembered": 1000, "scrub_rest_seconds": 1})
        self.nodes.script("up", "--no-sample")
        self.ada = [self.pay("ada", number) for number in range(3)]
        self.grace = [self.pay("grace", 0)]
        self.crowd()

    def pay(self, user, number):
        payment = {"user_id": user, "amount": 4, "currency": "EUR", "merchant": "bakery", "country": "DE"}
        payment |= {"reference": f"order-{number}-of-{user}", "device_id": f"phone of {user}", "ip": "203.0.113.9"}
        return self.nodes.ask("POST", "/transactions", json.dumps(payment))["transaction_id"]

    def crowd(self):
        for _ in range(4):
            self.nodes.pay(600, node=self.nodes.leader())

    def known_payments(self, user, node):
        return self.nodes.ask("GET", f"/users/{user}/profile", node=node)["payments"]

    def follower(self):
        return max(set(NODES) - {self.nodes.leader()})

    def test_nodes_with_different_caches_forget_nothing_and_stay_equal(self):
        node = self.follower()
        self.nodes.restart_with_checkpoint(node)
        file = self.nodes.home / f"node-{node}/node.yaml"
        text, changes = re.subn(r'(users_remembered"?): 1000', r"\1: 50000", file.read_text())
        self.assertEqual(changes, 1)
        file.write_text(text)
        self.nodes.shell(f"stop_node {node}; start_node {node}")
        eventually("the node", lambda: is_ready(self.nodes, node))
        self.crowd()
        self.assertEqual(self.pay("ada", 1), self.ada[1])
        self.assertEqual([self.known_payments("ada", node) for node in NODES], [3, 3, 3])
        eventually("the metric", lambda: self.nodes.metric("redoubt_state_records") > 4_000)

    def keys_of(self, payments):
        """The hash of the customer, as the store writes it. Those of references stay as tombstones."""
        ids = ", ".join(f"'{payment}'" for payment in payments)
        user = int(self.nodes.query(f"SELECT min(user_key) FROM transactions WHERE txn(id) IN ({ids})")) % 2**64
        return {user.to_bytes(8, "little")}

    def found(self, keys):
        folders = ("data/state", "data/checkpoints/*")
        files = (found for folder in folders for found in self.nodes.files(folder))
        # A checkpoint's head is no file of the store. It lists the erasures, so that a restore can repeat them.
        content = b"".join(content for file, content in files if file.name != "HEAD")
        return {key for key in keys if key in content}

    def test_an_erased_customers_keys_are_in_no_file_of_the_store(self):
        self.nodes.digest()
        erased, kept = self.keys_of(self.ada), self.keys_of(self.grace)
        self.assertEqual(self.found(erased), erased)
        self.assertEqual(self.found({b"grace", b"bakery", b"order-", b"203.0.113"}), set())
        self.assertTrue(self.nodes.redoubt("users", "erase", "ada")["complete"])
        self.assertEqual(self.found(erased), set())
        self.assertEqual(self.found(kept), kept)

    def damage(self, node):
        """Checkpoints share their files with the store."""
        table = max(tables(self.nodes, node), key=lambda file: file.stat().st_size)
        with table.open("r+b") as file:
            file.seek(table.stat().st_size // 3)
            file.write(bytes(range(256)) * 64)

    def wait_for_event(self, words, node):
        history = self.nodes.home / f"node-{node}/data/history.jsonl"
        eventually(words, lambda: words in history.read_text())

    @only_full
    def test_a_store_that_loses_a_file_is_rebuilt_from_the_log(self):
        node = self.follower()
        self.nodes.restart_with_checkpoint(node)
        for table in self.nodes.home.glob(f"node-{node}/data/state/*/*.sst"):
            table.unlink()
        self.assertTrue(self.nodes.redoubt("users", "erase", "grace")["complete"])
        self.wait_for_event("the state is rebuilt", node)
        self.assertEqual(self.known_payments("ada", node), 3)

    @only_full
    def test_a_node_whose_state_is_lost_votes_until_the_others_are_well_and_then_gets_a_copy(self):
        # The purge removes the log and all checkpoints but one.
        self.nodes.redoubt("users", "erase", "grace")
        self.nodes.shell("stop_node 2")
        self.damage(3)
        self.wait_for_event("state is lost", 3)
        eventually("a leader with its vote", lambda: self.nodes.request("GET", "/health/leader")[0] == 200)
        self.pay("ada", 3)
        self.assertEqual([one["kind"] for one in self.nodes.ask("GET", "/cluster", node=3)["problems"]], ["state"])
        self.assertEqual(self.nodes.request("GET", "/users/ada/profile?consistency=local", node=3)[0], 503)
        self.nodes.shell("start_node 2")
        eventually("the second node", lambda: is_ready(self.nodes, 2))
        eventually("the new node", lambda: is_ready(self.nodes, 3))
        self.assertEqual(self.known_payments("ada", 3), 4)

    @only_full
    def test_a_node_whose_only_checkpoint_has_a_damaged_head_gets_a_copy(self):
        self.nodes.redoubt("users", "erase", "grace")
        self.nodes.shell("stop_node 3")
        for head in self.nodes.home.glob("node-3/data/checkpoints/*.checkpoint"):
            head.write_bytes(head.read_bytes()[:-1])
        self.nodes.shell("start_node 3")
        eventually("the new node", lambda: is_ready(self.nodes, 3))
        self.assertEqual(self.known_payments("ada", 3), 3)

    def missing_bytes(self):
        return int(self.nodes.metric("redoubt_state_missing_bytes", node=3))

    @unittest.skipUnless(has_namespaces(), NEEDS_ROOT)
    @only_full
    def test_the_room_that_the_status_asks_for_is_enough_for_an_erasure(self):
        data = self.move_to_small_disk(self.nodes, 3, megabytes=300)
        self.nodes.shell("start_node 3")
        eventually("the node", lambda: is_ready(self.nodes, 3))

        size = shutil.disk_usage(data).used + (40 << 20)
        run("mount", "--no-mtab", "-o", f"remount,size={size}", data)
        eventually("the warning", lambda: self.missing_bytes() > 0)
        self.assertTrue(is_ready(self.nodes, 3))
        run("mount", "--no-mtab", "-o", f"remount,size={size + self.missing_bytes() + (4 << 20)}", data)
        self.assertTrue(self.nodes.redoubt("users", "erase", "grace")["complete"])
        self.assertTrue(is_ready(self.nodes, 3))

    @only_full
    def test_a_leader_that_cannot_write_its_state_says_so_and_goes_on_later(self):
        node = self.nodes.leader()
        other = self.follower()
        (folder,) = self.nodes.home.glob(f"node-{node}/data/state/*")
        hidden = folder.rename(folder.with_name("hidden"))
        folder.touch()
        for _ in range(3):
            self.nodes.pay(600, node=other)
        eventually("another leader", lambda: self.nodes.leader() != node)
        kinds = {problem["kind"] for problem in self.nodes.ask("GET", "/cluster", node=node)["problems"]}
        # Merges fail too without their folder.
        self.assertEqual(kinds - {"state_room"}, {"state"})
        self.assertFalse(is_ready(self.nodes, node))
        folder.unlink()
        hidden.rename(folder)
        eventually("the node", lambda: is_ready(self.nodes, node))
