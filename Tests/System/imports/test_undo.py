"""An import at a hundred times its amounts is undone, and the cluster judges as if it had never had it."""

from __future__ import annotations

import csv
import http.client
import json
import os
import random
import signal
import subprocess
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from datetime import UTC, datetime, timedelta
from functools import partial
from pathlib import Path
from typing import Any
from urllib.parse import quote

from clusters import NODES, Cluster
from histories import ImportTest, read_lines, write_lines
from programs import PROGRAM, only_full
from waiting import after_long_work, eventually

Payment = dict[str, Any]

# The first rule only shows the counters.
RULES = """
version: 2
counters:
  spent: {by: user, sum: amount, in: EUR, within: 30d}
  customers: {by: device, distinct: user, within: 30d}
  sales: {by: merchant, within: 30d}
  frauds: {by: merchant, where: label == fraud, within: 30d}
rules:
  - id: counts
    when: kind == payment
    points: 0
    reason: "{counters.spent}; {counters.customers}; {counters.sales}; {counters.frauds}"
  - {id: big_spender, when: counters.spent > 20_000 EUR, decision: review}
  - {id: unusual, when: ratio_to_mean > 8, points: 0.4}
"""
CUSTOMERS = [f"customer-{number}" for number in range(10)]
MERCHANTS = [f"shop-{number}" for number in range(4)]
REBUILD_BEGINS = "the profiles are being rebuilt"


def payment(user: str, time: datetime, **more: object) -> Payment:
    return {
        "user_id": user,
        "occurred_at": f"{time:%FT%TZ}",
        "amount": f"{random.uniform(10, 90):.2f}",
        "currency": "EUR",
        "merchant": random.choice(MERCHANTS),
        "device_id": f"phone-of-{user}",
        "location": "Berlin, DE",
    } | more


def new_id() -> str:
    return f"txn_01{random.randrange(10**24):024}"


def hundredfold(rows: list[Payment]) -> list[Payment]:
    return [row | {"amount": row["amount"].replace(".", "")} for row in rows]


def stored(cluster: Cluster) -> dict[str, Payment]:
    return {row["transaction_id"]: row for row in read_lines(cluster.run(PROGRAM, "export", "--format=ndjson"))}


def profiles(cluster: Cluster, users: list[str], node: int = 1) -> dict[str, Any]:
    paths = [f"/users/{quote(user)}/profile" for user in users] + [f"/merchants/{name}/profile" for name in MERCHANTS]
    found = {}
    for path in paths:
        status, text = cluster.request("GET", f"{path}?consistency=linearizable", node=node)
        if status not in (200, 404):
            raise AssertionError(f"GET {path}: {status} {text}")
        found[path] = json.loads(text) | {"log_index": None} if status == 200 else None
    return found


class Undo(ImportTest):
    maxDiff = None

    def setUp(self) -> None:
        super().setUp()
        self.now = datetime.now(UTC)
        self.good = self.file("good.csv", self.past("good", CUSTOMERS * 15, days=range(12, 25)))
        # The second import has the same customers, and one more who uses the phone of another.
        self.rows = self.past("order", CUSTOMERS * 6, days=range(2, 12))
        self.rows += self.past("visit", ["stranger"] * 3, days=range(2, 12), device_id="phone-of-customer-0")
        self.first_live = [
            payment(user, self.now - timedelta(minutes=90 - number), reference=f"live-{number}")
            | {"transaction_id": new_id(), "outcome": "declined" if number % 7 == 6 else "authorised"}
            for number, user in enumerate(CUSTOMERS * 2)
        ]
        chargeback = {"reference": "live-0", "label": "fraud", "labelled_at": f"{self.now - timedelta(hours=1):%FT%TZ}"}
        self.labels = write_lines(self.folder / "chargebacks.ndjson", [chargeback])
        variations: list[Payment] = [
            {},
            {"amount": "0.99"},
            {"amount": "700.00"},
            {"amount": "4500.00"},
            {"currency": "USD"},
            {"device_id": "a new phone"},
            {"device_id": "phone-of-customer-0"},
            {"location": "Lagos, NG", "amount": "300.00"},
            {"merchant": "a new shop"},
            {"channel": "atm"},
            {"device_id": "phone-of-customer-0"},
            {},
        ]
        self.probes = [
            payment(user, self.now, transaction_id=new_id()) | variation
            for user, variation in zip([*CUSTOMERS, "stranger", "newcomer"], variations, strict=True)
        ]

    def past(self, prefix: str, users: list[str], days: range, **more: object) -> list[Payment]:
        """Every tenth is a fraud."""
        rows = []
        for number, user in enumerate(users):
            time = self.now - timedelta(random.choice(days), random.randrange(86_400))
            label = {"label": "fraud", "labelled_at": f"{time + timedelta(1):%FT%TZ}"} if number % 10 == 3 else {}
            rows.append(payment(user, time, reference=f"{prefix}-{number}", **more) | label)
        return rows

    def file(self, name: str, rows: list[Payment]) -> Path:
        with (self.folder / name).open("w") as file:
            writer = csv.DictWriter(file, sorted({column for row in rows for column in row}))
            writer.writeheader()
            writer.writerows(rows)
        return self.folder / name

    def shop(self, **settings: Any) -> Cluster:
        """It has the good import and the first live payments."""
        cluster = self.up(**settings)
        cluster.ask("PUT", "/rules", json.dumps({"rules": RULES}))
        cluster.ask("PUT", "/alerts/budget", json.dumps({"alerts_per_thousand": 20}))
        eventually("exact counters", lambda: all(one["exact"] for one in cluster.ask("GET", "/counters")["counters"]))
        cluster.redoubt("import", self.good, "--name", "good")
        cluster.ask("POST", "/transactions/batch", "\n".join(map(json.dumps, self.first_live)))
        return cluster

    def dry_runs(self, cluster: Cluster) -> list[Any]:
        """The nodes take turns."""
        return [
            cluster.ask("POST", "/transactions?dry_run=true", json.dumps(probe), NODES[number % len(NODES)])
            for number, probe in enumerate(self.probes)
        ]

    def imports(self, cluster: Cluster) -> dict[str, int]:
        listed = cluster.redoubt("imports", "list")
        self.assertIsNone(listed.get("undo"))
        return {one["name"]: one["payments"] for one in listed["imports"]}

    def undo(self, cluster: Cluster, name: str, *options: str, status: int = 0) -> subprocess.CompletedProcess[str]:
        command = [PROGRAM, "imports", "undo", name, *options]
        done = subprocess.run(command, env=cluster.environment, capture_output=True, text=True, timeout=1_800)
        self.assertEqual(done.returncode, status, done.stdout + done.stderr)
        return done

    def test_a_wrong_import_is_undone_and_the_corrected_one_is_taken(self) -> None:
        cluster, users, count = self.shop(), [*CUSTOMERS, "stranger"], len(self.rows)
        payments, judged, known = stored(cluster), self.dry_runs(cluster), profiles(cluster, users)

        def check_as_before() -> None:
            self.assertEqual(self.dry_runs(cluster), judged)
            self.assertEqual(profiles(cluster, users, node=2), known)
            self.assertEqual(stored(cluster), payments)
            self.assertEqual(self.imports(cluster), {"good": 150})

        wrong = self.file("wrong.csv", hundredfold(self.rows))
        name = cluster.redoubt("import", wrong, "--no-minor-units", "--labels", self.labels, "--batch", 25)["name"]
        spoilt, misjudged = stored(cluster), self.dry_runs(cluster)
        self.assertEqual(spoilt[self.first_live[0]["transaction_id"]]["label"], "fraud")
        for part in ("score", "decision", "reasons"):
            self.assertNotEqual([one[part] for one in misjudged], [one[part] for one in judged])

        self.assertIn(f"An undo deletes up to {count} payments", self.undo(cluster, name, status=1).stderr)
        self.assertEqual(self.imports(cluster), {"good": 150, name: count})
        self.assertEqual(stored(cluster), spoilt)

        self.undo(cluster, name, "--yes")
        check_as_before()
        self.assertEqual(cluster.redoubt("verify")["transactions"], len(payments))

        corrected = self.file("corrected.csv", self.rows)
        result = cluster.redoubt("import", corrected, "--labels", self.labels, "--name", "corrected")
        # A batch that is sent again, as after an election, counts as known.
        self.assertEqual((result["payments"] + result["duplicates"], result["unknown_labels"]), (count, 0))
        added = [row for id_, row in stored(cluster).items() if id_ not in payments]
        self.assertEqual(
            {row["reference"]: (row["amount"], row["label"]) for row in added},
            {row["reference"]: (row["amount"], row.get("label")) for row in self.rows},
        )

        self.check_legal_hold(cluster, payments, [row for row in added if row["user_id"] == "customer-3"])
        self.check_four_eyes(cluster)
        check_as_before()

    def check_legal_hold(self, cluster: Cluster, others: dict[str, Payment], held: list[Payment]) -> None:
        cluster.ask("PUT", "/users/customer-3/hold", json.dumps({"reason": "a case"}))
        said = self.undo(cluster, "corrected", "--yes").stderr
        self.assertIn(f"An undo deletes up to {len(self.rows) - 6} payments", said)
        self.assertIn("It keeps 6 payments for legal holds", said)
        self.assertEqual(stored(cluster), others | {row["transaction_id"]: row for row in held})
        cluster.ask("DELETE", "/users/customer-3/hold")

    def check_four_eyes(self, cluster: Cluster) -> None:
        """For the payments that the hold has kept."""
        cluster.ask("PUT", "/approvals/setting", json.dumps({"required": True}))
        pending = json.loads(self.undo(cluster, "corrected", "--yes", "--json", status=3).stdout)
        self.assertEqual(self.imports(cluster), {"good": 150, "corrected": 6})
        cluster.redoubt("approvals", "approve", pending["approval"], "--token", cluster.token("bob", "operator"))
        eventually("the end of the undo", lambda: not cluster.ask("GET", "/imports").get("undo"))

    @only_full
    def test_live_payments_go_on_while_the_leader_is_killed_in_both_stages(self) -> None:
        """The many visitors make both stages long, and their profiles show how far the second one is."""
        cluster = self.shop(limits={"sweep_rows_per_second": 1_000})
        visitors = [f"visitor-{number}" for number in range(20_000)]
        watched = visitors[:20]
        wrong = self.file("wrong.csv", hundredfold(self.rows + self.past("tour", visitors, days=range(2, 12))))
        cluster.redoubt("import", wrong, "--no-minor-units", "--labels", self.labels, "--name", "wrong", "--batch", 200)
        before = cluster.stored()

        with ThreadPoolExecutor(1) as pool, self.live_payments(cluster) as live:
            command = pool.submit(self.undo, cluster, "wrong", "--yes")
            eventually("the first deletions", lambda: cluster.stored() < before - 1_000 or command.done())
            body, headers = json.dumps(self.probes[0]), {"Content-Type": "application/x-ndjson"}
            status, text = cluster.request("POST", "/import", body, headers)
            self.assertEqual((status, json.loads(text).get("type")), (409, "urn:redoubt:problem:undo-under-way"))
            leader = self.kill_leader(cluster)
            self.assertEqual(cluster.redoubt("imports", "list")["undo"], {"deleting": ["wrong"], "paused": False})
            cluster.script("start", leader)

            after_long_work("the end of the deletions", lambda: self.rebuilds(cluster))
            after_long_work("the first new profiles", lambda: None in profiles(cluster, watched).values())
            rebuilds, paid = self.rebuilds(cluster), len(live)
            leader = self.kill_leader(cluster)
            eventually("the next leader's rebuild", lambda: self.rebuilds(cluster) > rebuilds)
            cluster.script("start", leader)
            command.result()
            self.assertGreater(len(live), paid)

        never = self.shop()
        for first in range(0, len(live), 1_000):
            never.ask("POST", "/transactions/batch", "\n".join(map(json.dumps, live[first : first + 1_000])))
        self.assertEqual(
            *({id_: (row["amount"], row["label"]) for id_, row in stored(one).items()} for one in (cluster, never))
        )
        users = [*CUSTOMERS, "stranger", *watched]
        expected = profiles(never, users)
        for node in NODES:
            self.assertEqual(profiles(cluster, users, node), expected)
        # The alerts of the live payments have used the two budgets differently.
        for one in (cluster, never):
            one.redoubt("budget", "set", "--thresholds")
        self.probes = [probe | {"occurred_at": live[-1]["occurred_at"]} for probe in self.probes]
        self.assertEqual(self.dry_runs(cluster), self.dry_runs(never))

    def kill_leader(self, cluster: Cluster) -> int:
        leader = cluster.leader()
        os.kill(cluster.pid(leader), signal.SIGKILL)
        return leader

    def rebuilds(self, cluster: Cluster) -> int:
        return sum(cluster.log(node).count(REBUILD_BEGINS) for node in NODES)

    @contextmanager
    def live_payments(self, cluster: Cluster) -> Iterator[list[Payment]]:
        """Gives the acknowledged ones in order. Each has its outcome, so its course is the same in any cluster."""
        acknowledged: list[Payment] = []
        stop = threading.Event()

        def is_taken(body: str) -> bool:
            try:
                headers = {"Content-Type": "application/json"}
                status, text = cluster.request("POST", "/transactions", body, headers, random.choice(NODES))
            except (OSError, http.client.HTTPException):
                return False
            self.assertIn(status, (200, 202, 429, 503, 504), text)
            return status < 300

        def post() -> None:
            while not stop.wait(0.02):
                outcome = random.choices(["authorised", "declined"], [9, 1])[0]
                new = payment(random.choice(CUSTOMERS), datetime.now(UTC), transaction_id=new_id(), outcome=outcome)
                eventually("a live payment", partial(is_taken, json.dumps(new)))
                acknowledged.append(new)

        with ThreadPoolExecutor(1) as pool:
            posting = pool.submit(post)
            try:
                yield acknowledged
            finally:
                stop.set()
                posting.result()
