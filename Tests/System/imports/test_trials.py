"""The node tries each change on the latest payments, and refuses a drastic one that nobody has confirmed."""

from __future__ import annotations

import json
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

from histories import ImportTest
from programs import PROGRAM
from waiting import eventually

RULES = "lists: {thieves: user}\nrules: [{id: thief, when: user in list thieves, decision: block}]\n"
BLOCK_ALL = "rules: [{id: everybody, when: amount > 0, decision: block}]\n"
USERS = [f"c{number}" for number in range(40)]
PAYMENT = {"amount": 20, "currency": "EUR", "merchant": "Shop"}


def lightgbm_text(margin: float) -> str:
    """A model of one leaf, as LightGBM saves it."""
    header = "tree\nversion=v4\nnum_class=1\nnum_tree_per_iteration=1\nmax_feature_idx=0\nobjective=binary sigmoid:1\n"
    return f"{header}feature_names=amount\n\nTree=0\nnum_leaves=1\nnum_cat=0\nleaf_value={margin}\n\nend of trees\n"


class Trials(ImportTest):
    def write(self, name: str, text: str) -> Path:
        (self.folder / name).write_text(text)
        return self.folder / name

    def entries(self) -> list[str]:
        return [entry["value"] for entry in self.nodes.redoubt("lists", "get", "thieves")["entries"]]

    def refused_request(self, method: str, path: str, body: object) -> Any:
        status, text = self.nodes.request(method, path, json.dumps(body), {"Content-Type": "application/json"})
        self.assertEqual((status, json.loads(text).get("type")), (409, "urn:redoubt:problem:confirmation-needed"), text)
        return json.loads(text)

    def refused_command(self, *words: object) -> str:
        said = self.nodes.refusal(*words)
        self.assertIn("--yes", said)
        return said

    def test_a_drastic_change_needs_a_confirmation(self) -> None:
        self.nodes = self.cluster()
        self.nodes.script("up", "--no-sample", "--nodes", "1")
        self.nodes.redoubt("rules", "put", self.write("rules.yaml", RULES))
        lines = (json.dumps(PAYMENT | {"user_id": user}) for user in USERS)
        self.nodes.ask("POST", "/transactions/batch", "\n".join(lines))
        self.check_rules()
        self.check_lists()
        self.check_files()
        self.check_rates()
        self.check_models()
        self.check_retention()
        self.check_approver()

    def check_rules(self) -> None:
        before = self.nodes.ask("GET", "/rules")["version"]
        trial = self.refused_request("PUT", "/rules", {"rules": BLOCK_ALL})["trial"]
        self.assertEqual((trial["payments"], trial["with_change"]["blocked"], trial["drastic"]), (40, 40, True))
        self.assertIn("blocks 40", self.refused_command("rules", "put", self.write("all.yaml", BLOCK_ALL)))
        self.assertEqual(self.nodes.ask("GET", "/rules")["version"], before)

        self.assertTrue(self.nodes.ask("PUT", "/rules", json.dumps({"rules": BLOCK_ALL}), confirms=True)["changed"])
        # The way back would end all protection.
        self.refused_command("rules", "rollback")
        self.nodes.redoubt("rules", "rollback", "--yes")
        self.assertEqual(self.nodes.ask("GET", "/rules")["rules"], RULES)

    def check_lists(self) -> None:
        self.nodes.redoubt("lists", "add", "thieves", "c0")
        many = ("lists", "add", "thieves", *USERS[:10])
        self.assertIn("blocks 10", self.refused_command(*many))
        self.refused_request("POST", "/lists/thieves/entries", {"entries": USERS[:10]})
        tried = self.nodes.redoubt(*many, "--dry-run")
        self.assertEqual((tried["with_change"]["blocked"], tried["drastic"], self.entries()), (10, True, ["c0"]))
        self.nodes.redoubt(*many, "--yes")
        self.assertEqual(self.entries(), USERS[:10])

    def check_files(self) -> None:
        first, second = self.write("a.txt", "ada\n"), self.write("b.txt", "bob\n")
        put = ("lists", "put", "thieves", "--kind", "user", "--yes", "--file", first)
        self.assertIn("is the name of a file", self.nodes.refusal(*put, second))
        self.nodes.redoubt(*put, "--file", second)
        self.assertEqual(self.entries(), ["ada", "bob"])
        self.assertIn("--file takes one value", self.nodes.refusal("label", "--file", first, "--file", second))

    def check_rates(self) -> None:
        """Euros for one krona, where kronor for one euro belong."""
        before = self.nodes.ask("GET", "/rates")
        self.refused_command("rates", "set", "SEK=0.09")
        self.assertEqual(self.nodes.ask("GET", "/rates"), before)
        self.assertTrue(self.nodes.redoubt("rates", "set", "SEK=11.5")["changed"])

    def check_models(self) -> None:
        # In the place of the model that ships, for the scripts of cluster/.
        model = self.folder / "cluster/models/default.model"
        model.parent.mkdir(parents=True)

        def push(margin: float) -> str:
            model.write_text(lightgbm_text(margin))
            return self.nodes.run("bash", "-c", '"$@" 2>&1', "bash", PROGRAM, "model", "push", model)

        self.assertNotIn("Warning", push(-6))
        self.assertIn("Class weights", push(-1))
        honesty = push(3)
        self.assertIn("predict honesty", honesty)
        self.assertIn("the change stops 40", honesty)
        self.assertIn("the change stops 40", self.refused_command("model", "push", model, "--activate"))
        self.assertIn("wants a confirmation", self.nodes.shell(f"REPOSITORY={self.folder}; push_model"))
        self.assertIsNone(self.nodes.redoubt("model", "list").get("active"))

    def check_retention(self) -> None:
        old = PAYMENT | {"user_id": "old", "occurred_at": (datetime.now(UTC) - timedelta(days=100)).isoformat()}
        self.nodes.ask("POST", "/transactions", json.dumps(old))
        self.nodes.redoubt("retention", "set", "--days", 400)
        self.refused_request("PUT", "/retention", {"days": 30})
        self.refused_command("retention", "set", "--days", 30)
        self.assertEqual((self.nodes.redoubt("retention", "show")["days"], self.nodes.stored()), (400, 41))
        self.nodes.redoubt("retention", "set", "--days", 30, "--yes")
        eventually("the deletion", lambda: self.nodes.stored() == 40)

    def check_approver(self) -> None:
        self.nodes.redoubt("approvals", "on")
        self.refused_request("PUT", "/rules", {"rules": BLOCK_ALL})
        request = self.nodes.ask("PUT", "/rules", json.dumps({"rules": BLOCK_ALL}), confirms=True)["approval"]
        trial = self.nodes.ask("GET", f"/approvals/{request}")["trial"]
        self.assertEqual((trial["with_change"]["blocked"], trial["drastic"]), (trial["payments"], True))
        second = ("--token", self.nodes.token("bob", "supervisor"))
        self.assertIn(f"blocks {trial['payments']}", self.nodes.run(PROGRAM, "approvals", "show", request, *second))
