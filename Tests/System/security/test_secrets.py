"""Keys that are in no file of a node, and a report that has none."""

from __future__ import annotations

import json
import re
import secrets

from clusters import NODES, ClusterTest
from operating import reload, report, without_help
from programs import PROGRAM, only_full
from waiting import eventually


class Secrets(ClusterTest):
    @only_full
    def test_keys_come_from_commands(self) -> None:
        keys = self.folder / "cluster-1/keys"
        cluster = self.start(
            sealing_key=f"command:cat {keys}/sealing.key",
            tokens={"hs256_secret": f"command:cat {keys}/token.secret"},
            backup={"key": f"command:cat {keys}/backup.key"},
        )
        payment = cluster.pay(1)[0]
        new = cluster.run(PROGRAM, "keys", "add", file := keys / "sealing.key").strip()
        for node in NODES:
            reload(cluster, node)
        eventually("the key", lambda: all(new in node["keys"] for node in cluster.redoubt("keys", "status")["nodes"]))
        cluster.redoubt("keys", "activate", new)

        away = file.rename(keys / "away")
        reload(cluster, 1)
        eventually("the failure", lambda: cluster.metric("redoubt_reload_failing"))
        self.assertIn("No such file", cluster.refusal("node", "--check", "--config", cluster.home / "node-1/node.yaml"))
        file.write_text("no key")
        reload(cluster, 1)
        eventually("the refusal", lambda: cluster.metric("redoubt_sealing_key_stale"))
        cluster.ask("GET", f"/transactions/{payment}")
        away.rename(file)
        reload(cluster, 1)
        eventually("the recovery", lambda: not cluster.metric("redoubt_sealing_key_stale"))

    @only_full
    def test_a_report_has_no_secret_and_no_personal_data(self) -> None:
        cluster = self.start(
            "--kafka",
            "mock",
            log_level="debug",
            client_limits={"per_second": 100_000, "subjects": {"hopper": 1_000}},
            deliveries={"allow_plain_http": True, "allowed_ranges": ["127.0.0.0/8"]},
        )
        self.receive(cluster, lambda _: None)
        cluster.run(PROGRAM, "keys", "add", cluster.keys / "sealing.key")
        cluster.variables["REDOUBT_TOKEN"] = token = cluster.token("hopper", "operator")
        personal = {"user_id": "lovelace", "device_id": secrets.token_hex(8), "ip": "203.0.113.77", "merchant": "Byron"}
        payment = json.dumps(personal | {"amount": 5, "currency": "EUR"})
        self.assertLess(cluster.request("POST", "/transactions", payment, {"Prefer": "wait=30"})[0], 300)
        cluster.redoubt("lists", "put", "like_lovelace", "--kind", "device", personal["device_id"])
        cluster.redoubt("users", "hold", "lovelace", "--reason", "Byron asks")
        cluster.run(PROGRAM, "users", "export", "lovelace")
        cluster.script("kill-postgres", 1)
        eventually("a warning", lambda: "database not available" in cluster.log(1))

        hidden = {*personal.values(), "hopper", token, "s" * 32, "127.0.0.1", str(self.folder)}
        for file in [*cluster.keys.rglob("*"), *cluster.home.glob("node-*/node.key")]:
            hidden |= set(re.findall(r"[\w+/=]{24,}", file.read_text()) if file.is_file() else [])
        # The keyed hashes by which the keys' owner could recognize somebody.
        for record in cluster.ask("GET", "/audit?limit=1000", node=2)["records"]:
            hidden.update(record["customers"], record["devices"], record["addresses"])
        whole = report(cluster, self.folder / "whole.tar.gz")
        self.assertIn("database not available", whole["node-1/node.json"])
        self.assertEqual(without_help("".join(whole.values())), set())

        for node in (2, 3):
            cluster.script("kill", node)
        alone = report(cluster, self.folder / "alone.tar.gz")
        self.assertIn("node-1/node.json", alone)
        self.assertIn("URL 3 does not answer", alone["missing.txt"])
        for name, content in [*whole.items(), *alone.items()]:
            self.assertEqual([text for text in hidden if text in content], [], name)
