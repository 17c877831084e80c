"""Each problem of the status is provoked, shows with its next step and its metric, and goes away with that step."""

import json
import re
import shutil
import time
import unittest
from datetime import UTC, datetime, timedelta

from clusters import NOT_PROTECTED, ClusterTest
from programs import PROGRAM, REPOSITORY, only_full, run
from skips import NEEDS_ROOT, has_namespaces
from waiting import eventually

PAYMENT = {"user_id": "ada", "amount": 4, "currency": "EUR", "merchant": "bakery", "country": "DE"}


class Status(ClusterTest):
    def begin(self, *options, **settings):
        self.nodes = self.cluster(**settings)
        self.nodes.script("up", "--no-sample", "--nodes", 1, *options)

    def status(self):
        """Whatever its exit code."""
        return json.loads(self.nodes.run("bash", "-c", '"$0" cluster status --json || true', PROGRAM))

    def find(self, kind, detail=""):
        problems = self.status()["problems"]
        return next((problem for problem in problems if problem["kind"] == kind and detail in problem["detail"]), None)

    def shows(self, kind, detail, step):
        began = time.monotonic()
        # A lost target may first show as the node's own problem, which has the same kind as that of the log.
        problem = eventually(f"the problem {kind} with '{detail}'", lambda: self.find(kind, detail))
        print(f"{kind} shows after {time.monotonic() - began:.0f} s: {problem['detail']}")
        self.assertIn(step, problem["next_step"])
        self.assertEqual(self.nodes.metric(f'redoubt_problem{{kind="{kind}"}}'), 1)
        if problem["ends_protection"]:
            self.assertEqual(self.status()["verdict"], "unprotected")

    def ends(self, kind):
        eventually(f"the end of the problem {kind}", lambda: not self.find(kind))
        self.assertEqual(self.nodes.metric(f'redoubt_problem{{kind="{kind}"}}'), 0)

    def pay(self, token):
        headers = {"Authorization": f"Bearer {token}", "Content-Type": "application/json"}
        return self.nodes.request("POST", "/transactions", json.dumps(PAYMENT), headers)[0]

    def test_the_exit_code_says_whether_payments_are_protected(self):
        self.begin()
        self.assertRegex(self.nodes.status(code=NOT_PROTECTED), r"\ANOT PROTECTED")
        self.assertEqual(self.pay(self.nodes.token("shop", "ingest", "1h")), 202)
        self.ends("no_payments")
        self.shows("no_model", "model", "model")
        self.shows("token_expires", '"shop" posts payments expires in', "redoubt token mint")
        self.assertRegex(self.nodes.status(), r"\AProtected")
        self.nodes.redoubt("model", "push", REPOSITORY / "cluster/models/default.model", "--activate")
        self.ends("no_model")

        self.nodes.redoubt("observe", "on")
        self.assertEqual(json.loads(self.nodes.status("--json", code=NOT_PROTECTED))["verdict"], "unprotected")
        self.nodes.script("stop", 1)
        self.nodes.status(code=1)

    @only_full
    def test_one_node_becomes_fit_to_run_and_grows_to_three(self):
        self.begin()
        self.shows("no_payments", "no payment has come yet", "checkout")
        self.assertRegex(self.nodes.status(code=NOT_PROTECTED), r"\ANOT PROTECTED, with \d problems:\n- No pay")
        self.nodes.pay(1)
        self.ends("no_payments")

        self.shows("no_backup", "nothing is backed up", "--backup TARGET")
        self.nodes.script("up", "--no-sample", "--backup", self.target)
        self.ends("no_backup")
        self.nodes.wait_for("test")
        away = self.target.rename(self.folder / "away")
        self.nodes.pay(1)
        self.shows("backup", "the log is not backed up", "redoubt backup now")
        away.rename(self.target)
        self.nodes.redoubt("backup", "now")
        self.ends("backup")

        self.nodes.redoubt("observe", "on")
        self.shows("observing", "approves every payment", "redoubt observe off")
        self.nodes.redoubt("observe", "off")
        self.ends("observing")

        self.assertEqual(self.pay(self.nodes.token("shop", "viewer")), 403)
        self.shows("token_refused", "lacks the role ingest", "redoubt token mint")
        self.assertEqual(self.pay(self.nodes.token("shop", "ingest", "10d")), 202)
        self.ends("token_refused")
        self.shows("token_expires", '"shop" posts payments expires in', "redoubt token mint")
        self.assertEqual(self.pay(self.nodes.token("shop", "ingest", "90d")), 202)
        self.ends("token_expires")
        self.assertEqual(self.status()["verdict"], "protected")

        self.nodes.script("add", 2)
        self.shows("two_voters", "the loss of either", "third")
        self.nodes.script("add", 3)
        self.ends("two_voters")
        self.assertIn("join: true", (self.nodes.home / "node-1/node.yaml").read_text())
        self.nodes.script("kill", 3)
        self.shows("member_away", "node 3 can't be reached", "Start that node")
        self.nodes.script("kill", 2)
        self.shows("no_leader", "no payment is judged", "Start the nodes")
        self.nodes.script("up", "--no-sample")
        self.ends("no_leader")
        self.ends("member_away")

    @only_full
    def test_retention_that_is_behind(self):
        self.begin(limits={"sweep_rows_per_second": 10})
        old = PAYMENT | {"occurred_at": (datetime.now(UTC) - timedelta(days=33)).strftime("%FT%TZ")}
        self.nodes.ask("POST", "/transactions/batch", "\n".join([json.dumps(old)] * 3_000))
        self.nodes.redoubt("retention", "set", "--days", 30, "--yes")
        self.shows("retention", "3 days", "limits.sweep_rows_per_second")
        self.assertGreater(self.nodes.metric("redoubt_retention_lag_seconds"), 3 * 86_400 - 1)
        file = self.nodes.home / "node-1/node.yaml"
        file.write_text(re.sub(r'(sweep_rows_per_second"): 10', r"\1: 5000", file.read_text()))
        self.nodes.script("restart", 1)
        self.ends("retention")
        self.assertEqual(self.nodes.stored(), 0)

    @unittest.skipUnless(has_namespaces(), NEEDS_ROOT)
    def test_missing_room(self):
        self.begin()
        data = self.move_to_small_disk(self.nodes, 1, megabytes=400)
        self.nodes.script("start", 1)
        # The state has no files before its first checkpoint.
        eventually("the node", lambda: self.nodes.request("GET", "/health/ready")[0] == 200)
        self.nodes.pay(10)
        self.nodes.restart_with_checkpoint(1)
        run("fallocate", "--length", shutil.disk_usage(data).free - (30 << 20), data / "ballast")
        self.shows("state_room", "MiB more free space", "Free space")
        self.shows("disk_room", "less than a tenth free", "Free space")
        (data / "ballast").unlink()
        self.ends("state_room")
        eventually("room", lambda: "data directory" not in str(self.find("disk_room")))

    @only_full
    def test_a_job_that_keeps_failing(self):
        self.begin()
        key = self.nodes.keys / "sealing.key"
        away = key.rename(self.folder / "sealing.key")
        self.shows("job", "sealing.key", "Remove that cause")
        away.rename(key)
        self.ends("job")

    @only_full
    def test_damage_that_a_check_has_found_and_a_node_with_another_target(self):
        self.begin("--backup", self.target)
        self.nodes.wait_for("test")
        self.nodes.pay(100)
        self.nodes.redoubt("backup", "now")
        for piece in self.target.glob("*/pieces/*"):
            piece.write_bytes(b"")
        self.nodes.refusal("backup", "verify")
        self.shows("backup", "damage", "redoubt backup now")
        self.nodes.redoubt("backup", "now")
        self.assertNotIn("may not restore", str(self.find("backup")))

        self.nodes.script("add", 2, 3)
        node = min({1, 2, 3} - {self.nodes.leader(), self.nodes.redoubt("backup", "status")["node"]})
        file = self.nodes.home / f"node-{node}/node.yaml"
        file.write_text((before := file.read_text()).replace(str(self.target), str(self.folder)))
        self.nodes.script("restart", node)
        eventually("the problem", lambda: "the same target" in str(self.status()["problems"]))
        file.write_text(before)
        self.nodes.script("restart", node)
        self.assertNotIn("the same target", self.nodes.status())

    @only_full
    def test_payments_that_stop(self):
        self.begin()
        end = (time.time() // 60 + 2) * 60 + 1
        while time.time() < end:
            self.nodes.pay(15)
            time.sleep(0.5)
        self.shows("no_payments", "payments have stopped", "checkout")
        self.nodes.pay(1)
        self.ends("no_payments")
