"""A new sealing key, retention and erasure, on a cluster with backups and Kafka."""

import json
import random
import shlex
import shutil
from contextlib import closing
from datetime import UTC, datetime, timedelta
from http.client import HTTPResponse

from confluent_kafka import Producer

from clusters import Cluster, ClusterTest
from programs import PROGRAM, only_full
from sealed import keys_of, places_with, rotate_sealing_key
from waiting import eventually

EVERYWHERE = {"transactions", "alert_reviews", "dead_letters", "detection_changes", "data/log", "data/checkpoints"}


def id_at(time: datetime) -> str:
    number = int(time.timestamp() * 1_000) << 80 | random.getrandbits(80)
    return "txn_" + "".join("0123456789ABCDEFGHJKMNPQRSTVWXYZ"[number >> shift & 31] for shift in range(125, -1, -5))


class StoredData(ClusterTest):
    def setUp(self) -> None:
        super().setUp()
        self.old = self.start("--kafka", "mock")
        self.old.redoubt("lists", "put", "watched_merchants", "--kind", "merchant", "kiosk")

    def pay(self, user: str, days_ago: int = 0, merchant: str = "kiosk") -> str:
        payment = {"user_id": user, "amount": 30, "currency": "EUR", "merchant": merchant, "location": "Berlin, DE"}
        time = datetime.now(UTC) - timedelta(days_ago)
        payment |= {"device_id": f"phone of {user}", "occurred_at": time.isoformat(), "transaction_id": id_at(time)}
        payment["fields"] = {"card": f"card-{user[::-1]}"}
        transaction = self.old.ask("POST", "/transactions", json.dumps(payment))["transaction_id"]
        stored = f"SELECT 1 FROM transactions WHERE txn(id) = '{transaction}'"
        eventually("the payment", lambda: self.old.query(stored))
        return transaction

    def leave_traces(self, user: str) -> str:
        """In every place that holds something of a customer. Returns the id of a payment with an alert."""
        alert, before = self.pay(user), self.old.query("SELECT count(*) FROM dead_letters")
        self.pay(user, days_ago=3, merchant="bakery")
        self.old.ask("POST", f"/alerts/{alert}/review", json.dumps({"action": "confirm", "note": f"Called {user}"}))
        self.old.redoubt("lists", "put", f"about_{user[0]}", "--kind", "user", user, "--reason", f"{user} asked for it")
        producer = Producer({"bootstrap.servers": self.old.environment["REDOUBT_KAFKA"]})
        producer.produce(self.old.environment["REDOUBT_KAFKA_TOPIC"], json.dumps({"user_id": user, "amount": "much"}))
        self.assertEqual(producer.flush(30), 0)
        eventually("the dead letter", lambda: self.old.query("SELECT count(*) FROM dead_letters") != before)
        return alert

    def back_up(self) -> int:
        """Also leaves a checkpoint."""
        index = self.old.digest()[0]
        self.old.restart_with_checkpoint(1)
        self.old.wait_for("full", self.old.ask("POST", "/cluster/backup")["index"])
        return index

    def restore(self, *options: object) -> tuple[Cluster, str]:
        keys = shutil.copytree(self.old.keys, self.folder / "keys", dirs_exist_ok=True)
        new = self.cluster()
        return new, new.script("restore", "--from", self.target, "--keys", keys, *options)

    def open_stream(self, after: bytes | None = None) -> HTTPResponse:
        connection = self.enterContext(closing(self.old.connect(1)))
        headers = {"Authorization": f"Bearer {self.old.environment['REDOUBT_TOKEN']}"}
        connection.request(
            "GET", "/alerts/stream", headers=headers | ({"Last-Event-ID": after.decode()} if after else {})
        )
        return connection.getresponse()

    def export(self, cluster: Cluster, user: str) -> dict:
        return json.loads(cluster.run(PROGRAM, "users", "export", user))

    def test_an_erased_customer_is_nowhere_nor_in_a_restore_of_an_older_backup(self) -> None:
        cluster, keys = self.old, keys_of(self.old)
        counter = "\nfields: {card: id}\ncounters: {cards: {by: user, distinct: fields.card, within: 9d}}\n"
        rules = cluster.ask("GET", "/rules")["rules"] + counter
        self.assertEqual(cluster.request("PUT", "/rules", rules, {"Content-Type": "application/yaml"})[0], 200)
        alert = self.leave_traces("ada.lovelace")
        self.leave_traces("grace.hopper")
        self.assertIn("transactions", places_with("card-ecalevol.ada", cluster, keys))
        cluster.redoubt("users", "hold", "ada.lovelace", "--reason", "case 17")
        before = self.back_up()
        self.assertEqual(places_with("ada.lovelace", cluster, keys), EVERYWHERE)
        export = self.export(cluster, "ada.lovelace")
        parts = {name: len(part) for name, part in export.items() if isinstance(part, list)}
        self.assertEqual(parts.pop("label_withdrawals"), 0)
        self.assertEqual(parts, {"lists": 1, "transactions": 2, "labels": 1, "alerts": 1, "dead_letters": 1})
        self.assertEqual(export["alerts"][0]["reviews"][0]["note"], "Called ada.lovelace")
        self.assertEqual((export["profile"]["payments"], export["hold"]["reason"]), (2, "case 17"))

        self.assertIn("legal hold", cluster.refusal("users", "erase", "ada.lovelace"))
        cluster.redoubt("users", "release", "ada.lovelace")
        self.assertIn("knew no such customer", cluster.refusal("users", "erase", "Ada.Lovelace", "--wait", 0))
        self.assertIn("no payments of such a customer", cluster.run(PROGRAM, "users", "hold", "Grace", "--reason", "x"))
        self.assertTrue(cluster.redoubt("users", "hold", "grace.hopper", "--reason", "case 18")["customer_known"])
        cluster.redoubt("retention", "set", "--days", 400)
        stream = self.open_stream()
        self.pay("ada.lovelace")
        abandoned = cluster.home / "node-2/data/snapshots/incoming-1.part"
        abandoned.touch()
        cluster.script("stop", 3)
        receipt = cluster.redoubt("users", "erase", "ada.lovelace", "--wait", 0)
        self.assertEqual((receipt["payments"], receipt["complete"]), (3, False))
        self.assertTrue(receipt["customer_known"])
        said = cluster.shell(f"{shlex.quote(str(PROGRAM))} users erase nobody --wait 3 2>&1 || true")
        self.assertRegex(said, r"(?s)^Erasure \d+, .*Nothing was found")
        self.assertRegex(cluster.refusal("verify", "--timeout", 3), f"(?m)^waiting: .*:{cluster.port(3)}")
        cluster.script("start", 3)
        eventually("a complete receipt", lambda: cluster.redoubt("users", "receipt", receipt["number"])["complete"])
        self.assertFalse(abandoned.exists())
        self.assertEqual(places_with("card-ecalevol.ada", cluster, keys), set())
        self.assertEqual(places_with("ada.lovelace", cluster, keys), set())
        self.assertEqual(places_with("grace.hopper", cluster, keys), EVERYWHERE - {"data/log"})
        # The first stream keeps alerts in the node's memory, and a second one reads from there.
        self.pay("alan.turing")
        events = self.open_stream(after=next(line for line in stream if line.startswith(b"id:"))[3:].strip())
        self.assertIn(b"alan.turing", next(line for line in events if line.startswith(b"data:")))
        with self.assertRaisesRegex(OSError, "404"):
            cluster.ask("POST", f"/transactions/{alert}/label", '{"label": "legitimate"}')
        export = self.export(cluster, "ada.lovelace")
        self.assertEqual((export["profile"], export["lists"][0]["entry"]["value"]), (None, "(erased)"))
        self.assertEqual(cluster.redoubt("verify")["transactions"], 3)
        self.assertEqual(cluster.redoubt("rules", "backtest")["processed"], 3)

        new, report = self.restore("--to", before)
        self.assertIn("Later erasures, which were repeated: 3.", report)
        self.assertIn("Legal holds that were placed later, and are repeated: 2.", report)
        self.assertIn("Retention was later set to --days 400", report)
        self.assertIn("legal hold", new.refusal("users", "erase", "grace.hopper"))
        self.assertEqual(places_with("ada.lovelace", new, keys), set())
        self.assertEqual(len(self.export(new, "grace.hopper")["transactions"]), 2)
        self.assertEqual(new.redoubt("verify")["transactions"], 2)

    @only_full
    def test_after_a_new_key_the_old_one_opens_nothing_and_retention_deletes_by_age(self) -> None:
        cluster, old_keys = self.old, keys_of(self.old)
        alert = self.leave_traces("ada.lovelace")
        cluster.redoubt("users", "hold", "held", "--reason", "case 17")
        # In a partition of its own.
        ancient = self.pay("ancient", days_ago=200)
        cluster.pay(1_500)
        self.back_up()
        self.assertIn("it is the active key", cluster.refusal("keys", "check", cluster.redoubt("keys")["active_key"]))
        with self.assertRaisesRegex(OSError, "409.*missing at node 1, node 2, node 3"):
            cluster.ask("POST", "/keys/0123abcd/activate")

        with cluster.load() as acknowledged:
            rotate_sealing_key(cluster)
        for text in ("ada.lovelace", "Berlin, DE", "held"):
            self.assertEqual(places_with(text, cluster, old_keys) - {"log"}, set(), text)
        eventually(
            "the smaller key file", lambda: all(len(node["keys"]) == 1 for node in cluster.redoubt("keys")["nodes"])
        )
        cluster.kill_all()
        cluster.script("up", "--no-sample")
        eventually("all payments", lambda: cluster.stored() == 1_503 + len(acknowledged))
        export = self.export(cluster, "ada.lovelace")
        self.assertEqual(export["alerts"][0]["reviews"][0]["note"], "Called ada.lovelace")
        self.assertEqual((export["lists"][0]["entry"]["value"], len(export["dead_letters"])), ("ada.lovelace", 1))
        self.assertEqual(cluster.ask("GET", f"/alerts/{alert}")["transaction"]["user_id"], "ada.lovelace")
        self.assertEqual(cluster.redoubt("users", "holds")["holds"][0]["user_id"], "held")

        self.assertEqual(cluster.ask("GET", f"/transactions/{ancient}")["user_id"], "ancient")
        partition = f"SELECT tableoid::regclass FROM transactions WHERE txn(id) = '{ancient}'"
        is_dropped = f"SELECT 1 WHERE to_regclass('{cluster.query(partition).decode().strip()}') IS NULL"
        self.assertFalse(cluster.query(is_dropped))
        payments = {user: self.pay(user, days_ago=50) for user in ("plain", "fraud", "legitimate", "held")}
        for verdict in ("fraud", "legitimate"):
            cluster.ask("POST", f"/transactions/{payments[verdict]}/label", json.dumps({"label": verdict}))
        policy, stored = ("retention", "set", "--days", 30, "--fraud-days", 60), cluster.stored()
        counts = cluster.redoubt(*policy, "--dry-run")
        self.assertEqual((counts["payments"], counts["kept_by_verdict"], counts["kept_by_hold"]), (3, 1, 1))
        self.assertIn("--yes", cluster.refusal(*policy))
        self.assertEqual((cluster.stored(), cluster.redoubt("retention", "show").get("days")), (stored, None))
        cluster.redoubt(*policy, "--yes")
        eventually("the deletion", lambda: cluster.stored() == stored - 3)
        self.assertTrue(cluster.query(is_dropped))
        cluster.redoubt("users", "release", "held")
        eventually("the deletion of what was held", lambda: cluster.stored() == stored - 4)
        self.assertEqual(cluster.ask("GET", f"/transactions/{payments['fraud']}")["label"]["label"], "fraud")
        # The newest backup needs the new key alone, and has the same deletions.
        index, digest = cluster.digest()
        cluster.wait_for("log", index)
        self.assertEqual(cluster.restored_digest(index), digest)
        self.assertEqual(cluster.redoubt("backup", "verify", "--level", "blocks")["faults"], [])
