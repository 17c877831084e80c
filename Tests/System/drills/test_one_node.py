"""A single node has no peer that heals it, and no election that ends a wait."""

import json
import shutil
import socket
import subprocess
import unittest
from contextlib import suppress
from pathlib import Path

from clusters import ClusterTest
from programs import PROGRAM, only_full, run
from skips import NEEDS_ROOT, has_namespaces
from waiting import PATIENCE_SECONDS, eventually

PAYMENT = {"amount": 4, "currency": "EUR", "merchant": "bakery"}
# Loaded into the node. The first flush of a table after the file `fail` has appeared reports a lost write.
FAILING_FLUSH = """
#define _GNU_SOURCE
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>
int fdatasync(int descriptor) {
    char link[40], path[4096] = "";
    sprintf(link, "/proc/self/fd/%d", descriptor);
    if (readlink(link, path, sizeof path - 1) > 0 && strstr(path, ".sst") && unlink(TRIGGER) == 0) {
        errno = EIO;
        return -1;
    }
    return syscall(SYS_fdatasync, descriptor);
}
"""


class OneNode(ClusterTest):
    def setUp(self):
        super().setUp()
        self.node = self.cluster(limits={"users_remembered": 1000, "scrub_rest_seconds": 1})
        self.node.script("up", "--nodes", 1, "--no-model")
        self.data = self.node.home / "node-1/data"

    def pay(self, user, reference):
        return self.node.ask("POST", "/transactions", json.dumps(PAYMENT | {"user_id": user, "reference": reference}))

    def erase(self, user):
        number = self.node.ask("POST", f"/users/{user}/erasure")["number"]
        eventually("the purge", lambda: self.answer(f"/erasures/{number}").get("complete"))

    def answer(self, path):
        """Empty while the node restarts."""
        with suppress(OSError):
            return self.node.ask("GET", path)
        return {}

    def damage_records(self):
        for table in self.data.glob("checkpoints/*.records/*.sst"):
            with table.open("r+b") as file:
                file.write(bytes(range(64)))

    def wait_for_event(self, words):
        eventually(words, lambda: words in (self.data / "history.jsonl").read_text())
        self.node.shell("wait_ready 1")

    def test_it_computes_a_damaged_state_again_and_remembers_its_erasures(self):
        first = self.pay("ada", "order-1")["transaction_id"]
        self.pay("eve", "order-2")
        self.node.ask("PUT", "/lists/vip", json.dumps({"kind": "user", "entries": ["ada"]}))
        # The purge leaves one checkpoint, and no log before it.
        self.erase("eve")
        self.pay("ada", "order-3")
        name = Path(f"/proc/{self.node.pid(1)}/comm").read_text()
        for head in self.data.glob("checkpoints/*.checkpoint"):
            head.unlink()
        self.damage_records()

        self.wait_for_event("converted")
        self.assertEqual(Path(f"/proc/{self.node.pid(1)}/comm").read_text(), name)
        self.assertEqual(self.node.ask("GET", "/users/ada/profile")["payments"], 2)
        self.assertEqual(self.node.ask("GET", "/lists/vip")["entries"][0]["value"], "ada")
        self.assertEqual(self.pay("ada", "order-1")["transaction_id"], first)
        self.assertIn("erasure", str(self.pay("eve", "order-2")))
        self.assertEqual(self.node.request("GET", "/transactions/order-2")[0], 404)
        self.assertEqual(list(self.data.glob("former-*")), [])

    def test_it_refuses_another_key_although_its_log_has_no_payment(self):
        self.pay("ada", "order-1")
        self.erase("eve")
        self.node.kill_all()
        key = self.node.keys / "sealing.key"
        right = key.read_text()
        key.write_text("5" * 64 + "\n")
        self.assertIn("check the setting sealing_key", self.node.script("start", 1, fails=True))
        key.write_text(right)
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as systemd:
            systemd.bind(str(self.folder / "notify"))
            systemd.settimeout(PATIENCE_SECONDS)
            self.node.variables["NOTIFY_SOCKET"] = systemd.getsockname()
            self.node.script("start", 1)
            while not (message := systemd.recv(4096)).startswith(b"READY=1\n"):
                self.assertRegex(message, b"^STATUS=")
        self.assertEqual(eventually("the profile", lambda: self.answer("/users/ada/profile"))["payments"], 1)

    @only_full
    def test_it_computes_no_state_from_tables_that_lack_payments(self):
        self.pay("ada", "order-1")
        self.erase("eve")
        self.node.query("CREATE TABLE kept AS TABLE transactions; DELETE FROM transactions")
        self.damage_records()
        eventually("the refusal", lambda: "has 0 of its 1 payments" in self.node.log(1))
        self.node.kill_all()
        self.node.query("INSERT INTO transactions TABLE kept; DROP TABLE kept")
        self.node.script("start", 1)
        self.assertEqual(eventually("the profile", lambda: self.answer("/users/ada/profile"))["payments"], 1)

    @only_full
    def test_it_changes_nothing_without_a_checkpoint_and_starts_when_that_is_back(self):
        self.pay("ada", "order-1")
        self.erase("eve")
        self.node.kill_all()
        away = (self.data / "checkpoints").rename(self.folder / "away")
        self.assertIn("has no checkpoint since", self.node.script("start", 1, fails=True))
        shutil.rmtree(self.data / "checkpoints")
        away.rename(self.data / "checkpoints")
        self.node.script("start", 1)
        self.assertEqual(eventually("the profile", lambda: self.answer("/users/ada/profile"))["payments"], 1)

    @only_full
    def test_a_failed_flush_is_not_tried_again(self):
        source, trigger = self.folder / "flush.c", self.folder / "fail"
        source.write_text(FAILING_FLUSH)
        run("gcc", "-shared", "-fPIC", f'-DTRIGGER="{trigger}"', "-o", self.folder / "flush.so", source)
        self.node.shell(f"stop_node 1; LD_PRELOAD={self.folder}/flush.so start_node 1; wait_ready 1")
        self.pay("ada", "order-1")
        trigger.touch()
        self.erase("eve")
        self.wait_for_event("it can't be flushed")
        self.assertEqual(self.node.ask("GET", "/users/ada/profile")["payments"], 1)

    @only_full
    def test_it_ends_the_session_that_a_pooler_has_kept_of_its_last_process(self):
        self.node.kill_all()
        address = self.node.environment["REDOUBT_DATABASES"] + "?application_name=redoubt%20apply%20n1"
        holders = "SELECT count(*) FROM pg_locks WHERE locktype = 'advisory'"
        eventually("a free lock", lambda: self.node.query(holders) == b"0\n")
        with subprocess.Popen(["psql", address, "-Xqo", "/dev/null"], stdin=subprocess.PIPE, text=True) as session:
            print(f"SELECT pg_advisory_lock({int.from_bytes(b'Redoubt', 'big')});", file=session.stdin, flush=True)
            eventually("the lock", lambda: self.node.query(holders) == b"1\n")
            self.node.shell("start_node 1; wait_ready 1")
        self.assertRegex(self.node.log(1), r"(?s)pg_terminate_backend\(\d+\).*had lost its node")

    @unittest.skipUnless(has_namespaces(), NEEDS_ROOT)
    @only_full
    def test_on_a_full_disk_it_is_not_protected_and_still_answers(self):
        self.pay("ada", "order-0")
        # From now on the state has files.
        self.erase("eve")
        self.move_to_small_disk(self.node, 1, megabytes=200)
        self.node.shell("start_node 1; wait_ready 1")
        subprocess.run(["dd", "if=/dev/zero", f"of={self.data}/ballast", "bs=4k"], capture_output=True, check=False)
        self.assertIn("MiB more free space", self.node.refusal("rules", "backtest", "--version", "as-they-were"))
        large = json.dumps(PAYMENT | {"fields": {f"text{number}": "x" * 990 for number in range(15)}})
        headers = {"Content-Type": "application/x-ndjson"}
        while self.node.request("POST", "/transactions/batch", "\n".join([large] * 200), headers)[0] < 300:
            pass

        def verdict():
            command = [PROGRAM, "cluster", "status", "--json"]
            done = subprocess.run(command, env=self.node.environment, capture_output=True, check=False)
            return {problem["kind"] for problem in json.loads(done.stdout)["problems"] if problem["ends_protection"]}

        eventually("the verdict", lambda: "not_storing" in verdict())
        self.assertEqual(self.node.metric('redoubt_problem{kind="log_disk"}'), 1)
        self.assertEqual(self.node.request("GET", "/rules?consistency=local")[0], 503)
        (self.data / "ballast").unlink()
        eventually("the protection", lambda: "not_storing" not in verdict())
        self.pay("ada", "order-1")
