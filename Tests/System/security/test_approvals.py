"""Revoked tokens and four eyes on a cluster whose nodes die."""

from __future__ import annotations

import json
import subprocess
import time
from contextlib import closing
from functools import partial
from typing import Any

from clusters import NODES, Cluster, ClusterTest
from programs import PROGRAM, REPOSITORY
from waiting import eventually


class AccessTest(ClusterTest):
    nodes: Cluster

    def send(self, token: str, method: str, path: str, body: object = None, node: int = 1) -> tuple[int, Any]:
        """The status is 0 if the node does not answer."""
        headers = {"Authorization": f"Bearer {token}", "Content-Type": "application/json"}
        try:
            status, text = self.nodes.request(method, path, None if body is None else json.dumps(body), headers, node)
            return status, json.loads(text)
        except OSError:
            return 0, None

    def status(self, token: str, node: int) -> int:
        return self.send(token, "GET", "/console/session", node=node)[0]

    def everywhere(self, token: str, status: int) -> None:
        eventually(f"status {status} at all nodes", lambda: all(self.status(token, node) == status for node in NODES))

    def requested(self, token: str, *words: object) -> int:
        """The request that a command leaves."""
        command = [PROGRAM, *map(str, words), "--token", token, "--json"]
        done = subprocess.run(command, env=self.nodes.environment, capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, 3, done.stdout + done.stderr)
        return int(json.loads(done.stdout)["approval"])

    def test_revocations_and_four_eyes(self) -> None:
        self.nodes = self.cluster()
        self.nodes.script("up", "--no-sample")
        self.ada, self.bob = self.nodes.token("ada", "operator"), self.nodes.token("bob", "supervisor")
        revoked = self.revoke()
        self.refuse_bad_input()
        self.approve()
        self.override()
        self.restart(revoked)

    def revoke(self) -> str:
        leaked, other = self.nodes.token("eve", "analyst"), self.nodes.token("eve", "analyst", "2h")
        self.everywhere(leaked, 200)
        stream = self.enterContext(closing(self.nodes.connect(2)))
        stream.request("GET", "/alerts/stream", headers={"Authorization": f"Bearer {leaked}"})
        events = stream.getresponse()
        (self.folder / "leaked.token").write_text(leaked + "\n")
        receipt = self.nodes.redoubt("token", "revoke", "--file", self.folder / "leaked.token", "--reason", "leaked")
        self.assertEqual(self.status(leaked, 1), 401)
        self.everywhere(leaked, 401)
        self.everywhere(other, 200)
        ending = events.read().decode()
        self.assertIn("token_revoked", ending)
        self.assertNotIn("heartbeat", ending)
        [entry] = self.nodes.redoubt("token", "revocations")["revocations"]
        self.assertEqual((entry["token_id"], entry["subject"]), (receipt["token_id"], "eve"))
        self.assertIn("until", entry)

        self.nodes.redoubt("token", "revoke", "--subject", "eve")
        self.everywhere(other, 401)
        eventually("a new token counts", lambda: self.status(self.nodes.token("eve", "analyst"), 1) == 200)
        self.nodes.redoubt("token", "lift", "--subject", "eve")
        self.everywhere(other, 200)

        self.assertEqual(self.post_with_near_end("/revocations", {"token_id": "short"})[0], 200)
        eventually("the end of an entry", lambda: len(self.nodes.ask("GET", "/revocations")["revocations"]) == 1)
        return leaked

    def post_with_near_end(self, path: str, body: dict[str, Any]) -> tuple[int, Any]:
        """As Ada. On a busy machine the end may have passed when the request arrives, so a later one is tried then."""
        for seconds in (5, 60):
            until = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + seconds))
            status, answer = self.send(self.ada, "POST", path, body | {"until": until})
            if status != 422:
                break
        return status, answer

    def refuse_bad_input(self) -> None:
        bodies: list[dict[str, str]] = [
            {},
            {"token": "a.b.c"},
            {"token_id": "a", "subject": "b"},
            {"subject": "x" * 257},
            {"subject": "b", "until": "2001-01-01T00:00:00Z"},
        ]
        for body in bodies:
            self.assertEqual(self.send(self.ada, "POST", "/revocations", body)[0], 422, body)
        self.assertEqual(self.send(self.ada, "GET", "/approvals?state=open")[0], 422)
        self.assertEqual(self.send(self.ada, "POST", "/approvals/99/approve")[0], 404)

    def approve(self) -> None:
        nodes, ada, bob = self.nodes, self.ada, self.bob
        nodes.redoubt("lists", "put", "blocked", "--kind", "user", "old")
        artifact = REPOSITORY / "cluster/models/default.model"
        rules, model = nodes.ask("GET", "/rules"), nodes.redoubt("model", "push", artifact, "--activate")["model"]
        nodes.redoubt("approvals", "on")
        changes = [
            ("PUT", "/rules", {"rules": "# other\n" + rules["rules"]}),
            ("PUT", "/alerts/budget", {"alerts_per_day": 7, "ranking": "probability"}),
            ("PUT", "/lists/blocked", {"kind": "user", "entries": ["new"]}),
            ("DELETE", "/lists/blocked", None),
            ("PUT", "/lists/blocked/entries/new", None),
            ("POST", "/lists/blocked/entries/remove", {"entries": ["old"]}),
            ("POST", "/models/rollback", None),
            ("PUT", "/observing", {"observing": True}),
        ]
        # PostgreSQL applies entries a moment after they are acknowledged.
        nodes.digest()
        before = nodes.query("SELECT count(*) FROM detection_changes")
        for number, (method, path, body) in enumerate(changes, 1):
            # A repetition at another node is the same request.
            for node in NODES:
                answer = self.send(ada, method, path, body, node)
                self.assertEqual(answer, (202, {"status": "pending", "approval": number}), path)
        nodes.digest()
        self.assertEqual(nodes.query("SELECT count(*) FROM detection_changes"), before)
        details = nodes.redoubt("approvals", "show", 3)["details"]
        self.assertEqual((details["entries"], details["removed"]), (["new"], ["old"]))

        file = self.folder / "rules.yaml"
        file.write_text("# mine\n" + rules["rules"])
        request = self.requested(ada, "rules", "put", file)
        self.assertIn("+ 1: # mine\n", nodes.run(PROGRAM, "approvals", "show", request))
        self.assertIn("second-person-needed", nodes.refusal("approvals", "approve", request, "--token", ada))
        leader = nodes.leader()
        nodes.script("kill", leader)
        self.assertEqual(nodes.redoubt("approvals", "approve", request, "--token", bob)["state"], "approved")
        nodes.script("start", leader)
        newest = nodes.redoubt("rules", "history")["versions"][0]
        self.assertEqual((newest["version"], newest["author"]), (rules["version"] + 1, "ada"))
        nodes.digest()
        row = nodes.query("SELECT log_index, author FROM detection_changes ORDER BY 1 DESC LIMIT 1")
        self.assertEqual(row.decode(), f"{newest['log_index']}|ada\n")
        self.assertIn("approval-stale", nodes.refusal("approvals", "approve", 1, "--token", bob))
        self.assertEqual(nodes.redoubt("approvals", "reject", 1, "--token", bob)["state"], "rejected")
        self.assertEqual(nodes.redoubt("approvals", "withdraw", 2, "--token", ada)["state"], "withdrawn")

        nodes.redoubt("approvals", "approve", 7, "--token", bob)
        request = self.requested(ada, "model", "push", artifact, "--activate")
        self.assertEqual(nodes.ask("GET", f"/models/{model}")["state"], "stored")
        nodes.redoubt("approvals", "approve", request, "--token", bob)
        self.assertEqual(nodes.ask("GET", f"/models/{model}")["state"], "active")

        nodes.pay(20)
        self.assertEqual(nodes.redoubt("rules", "backtest", "--version", "as-they-were")["state"], "finished")

    def override(self) -> None:
        nodes, ada = self.nodes, self.ada
        _, answer = self.post_with_near_end("/lists/blocked/entries", {"entries": ["short"]})
        request = answer["approval"]
        self.assertEqual(self.send(ada, "POST", f"/approvals/{request}/emergency", {"reason": " "})[0], 422)
        self.assertEqual(self.send(self.bob, "POST", f"/approvals/{request}/emergency", {"reason": "night"})[0], 403)
        nodes.redoubt("approvals", "emergency", request, "--reason", "night", "--token", ada)
        [kept] = nodes.redoubt("approvals", "list", "--state", "emergency")["requests"]
        self.assertEqual((kept["id"], kept["closed_by"], kept["reason"]), (request, "ada", "night"))
        self.assertIn("without a second person", nodes.log(1))
        eventually("the metric", lambda: all(nodes.metric("redoubt_emergency_changes_total", n) == 1 for n in NODES))
        eventually("an entry ends by itself", lambda: nodes.ask("GET", "/lists/blocked")["list"]["entries"] == 1)

    def restart(self, revoked: str) -> None:
        nodes = self.nodes
        request = self.requested(self.ada, "approvals", "off")
        nodes.digest()
        nodes.kill_all()
        for node in NODES:
            nodes.script("start", node)
        for node in NODES:
            self.assertEqual(eventually("an answer", partial(self.status, revoked, node)), 401)
        self.assertTrue(nodes.redoubt("approvals")["required"])
        nodes.redoubt("approvals", "approve", request, "--token", self.bob)
        self.assertTrue(nodes.redoubt("budget", "set", "--per-day", 9)["changed"])
        nodes.digest()
