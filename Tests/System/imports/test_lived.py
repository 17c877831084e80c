"""A cluster with an imported past, beside one that lived it."""

from __future__ import annotations

import csv
import itertools
import json
import os
import re
import signal
import subprocess
from contextlib import closing
from datetime import datetime, timedelta
from typing import Any

from clusters import Cluster
from histories import ImportTest, read_lines, write_lines
from programs import PROGRAM, only_full
from waiting import after_long_work, eventually

DAYS, USERS = 60, 1_000
# So little memory that repetitions are found in PostgreSQL.
SETTINGS = {
    "limits": {"transaction_ids_remembered": 2_000, "labels_remembered": 1_000},
    "deliveries": {"allow_plain_http": True, "allowed_ranges": ["127.0.0.0/8"]},
}


def time_of(event: Any) -> str:
    return str(event.get("labelled_at") or event["occurred_at"])


def live(cluster: Cluster, events: list[Any]) -> None:
    """Posts payments and labels one after the other, as they come to a cluster at work."""
    authorization = {"Authorization": f"Bearer {cluster.environment['REDOUBT_TOKEN']}"}

    def post(path: str, kind: str, body: str) -> None:
        connection.request("POST", path, body.encode(), authorization | {"Content-Type": f"application/{kind}"})
        response = connection.getresponse()
        text = response.read().decode()
        if response.status >= 300:
            raise OSError(f"POST {path}: {response.status} {text}")

    # One for all: ten thousand handshakes would take most of the test's time.
    with closing(cluster.connect(1)) as connection:
        for is_label, run in itertools.groupby(events, lambda event: "label" in event):
            if not is_label:
                post("/transactions/batch", "x-ndjson", "\n".join(map(json.dumps, run)))
                continue
            for label in map(dict, run):
                post(f"/transactions/{label.pop('transaction_id')}/label", "json", json.dumps(label))


def judgements(cluster: Cluster) -> dict[str, list[str]]:
    """Straight from the tables, in the order of the log."""
    cluster.digest()
    columns = "txn(id), decision, score, rules_score, forest_score, transformer_score, probability, reasons"
    rows = cluster.query(f"SELECT {columns} FROM transactions ORDER BY log_index, position").decode().splitlines()
    # Only this note says that a payment was imported or observed.
    rows = [re.sub(r', \{"code": "mode\.(import|observing)"[^}]*\}', "", row) for row in rows]
    return {id_: rest for id_, *rest in (row.split("|") for row in rows)}


def labels(cluster: Cluster) -> bytes:
    columns = "transaction_id, verdict, previous, source, labelled_at"
    return cluster.query(f"SELECT {columns} FROM labels ORDER BY log_index, position")


class Lived(ImportTest):
    def setUp(self) -> None:
        """The last day is the live one. A third of the reports of fraud are withdrawn, and some of those made again."""
        super().setUp()
        world = self.folder / "world.csv"
        options = ["--days", DAYS + 1, "--users", USERS, "--episodes", 12, "--start", "2025-03-01", "--output", world]
        subprocess.run([PROGRAM, "simulate", *map(str, options)], check=True)
        rows = list(csv.DictReader(world.read_text().splitlines()))
        payments = read_lines(
            subprocess.check_output([PROGRAM, "import", "--dry-run", "--no-labels", world], text=True)
        )
        self.cut = f"{datetime(2025, 3, 1) + timedelta(DAYS):%FT%TZ}"
        end = f"{datetime(2025, 3, 1) + timedelta(DAYS + 1):%FT%TZ}"
        reports, corrections = [], []
        for row, payment in zip(rows, payments, strict=True):
            if not row["labelled_at"]:
                continue
            label = {"transaction_id": payment["transaction_id"], "source": "import"}
            verdict = "fraud" if row["is_fraud"] == "1" else "legitimate"
            reports.append(label | {"label": verdict, "labelled_at": row["labelled_at"]})
            for hours, verdict in [(5, "legitimate"), (9, "fraud")][: [2, 0, 0, 1, 0, 0][len(reports) % 6]]:
                time = f"{datetime.fromisoformat(row['labelled_at']) + timedelta(hours=hours):%FT%TZ}"
                reports.append(label | {"label": verdict, "labelled_at": time})
                corrections.append(reports[-1] | {"transaction_id": row["tx_id"]})
        events = sorted(reports + payments, key=time_of)
        self.past = [event for event in events if time_of(event) < self.cut]
        self.day = [event for event in events if self.cut <= time_of(event) < end]

        with (self.folder / "past.csv").open("w") as file:
            writer = csv.DictWriter(file, [*rows[0]])
            writer.writeheader()
            known = (row | {"labelled_at": ""} if row["labelled_at"] >= self.cut else row for row in rows)
            writer.writerows(row for row in known if row["timestamp"] < self.cut)
        corrected = write_lines(self.folder / "corrections.ndjson", (c for c in corrections if time_of(c) < self.cut))
        self.command = ["import", str(self.folder / "past.csv"), "--labels", str(corrected), "--batch", "100"]

    def ready(self) -> Cluster:
        """No budget: it treats payments that are posted late apart. `ImportTests` sets the clock, and has one."""
        cluster = self.up(**SETTINGS)
        cluster.redoubt("budget", "set", "--thresholds")
        return cluster

    @only_full
    def test_the_first_live_day_is_judged_as_by_a_cluster_that_lived_the_past(self) -> None:
        lived = self.ready()
        # An imported payment has gone through whatever its decision, and so has an observed one.
        lived.redoubt("observe", "on")
        live(lived, self.past)
        lived.redoubt("observe", "off")
        live(lived, self.day)
        expected, expected_labels = judgements(lived), labels(lived)
        lived.script("down", "--wipe")
        day = [event["transaction_id"] for event in self.day if "label" not in event]
        alerts = {id_ for id_ in day if expected[id_][0] != "approve"}
        self.assertGreater(len(alerts), 2)

        cluster = self.ready()
        received = self.receive_alerts(cluster)
        self.import_with_kills(cluster, len(expected) - len(day))
        self.assertEqual(cluster.ask("GET", "/alerts")["alerts"], [])
        live(cluster, self.day)
        found = judgements(cluster)
        differences = [(id_, row, found.get(id_)) for id_, row in expected.items() if found.get(id_) != row]
        self.assertEqual(len(differences), 0, differences[:3])
        self.assertTrue(list(found) == list(expected), "the log has another order")
        self.assertTrue(labels(cluster) == expected_labels, "the labels differ")
        # A receiver gets alerts in the order of the log, so those of the past would be there by now.
        eventually("the alerts of the live day", lambda: alerts <= received)
        self.assertEqual(received, alerts)
        self.assertEqual({alert["id"] for alert in cluster.ask("GET", "/alerts?limit=1000")["alerts"]}, alerts)

        report = cluster.redoubt("rules", "backtest", "--version", "as-they-were")["report"]
        self.assertEqual((report["payments"], report["changed"], len(report["days"])), (len(expected), 0, DAYS + 1))
        self.train(cluster)
        cluster.script("down", "--wipe")

        newborn = self.ready()
        live(newborn, [event for event in self.day if event["transaction_id"] in day])
        without = judgements(newborn)
        decisions = sum(without[id_][0] != expected[id_][0] for id_ in day)
        scores = sum(without[id_][1] != expected[id_][1] for id_ in day)
        print(f"{len(expected)} payments equal; without the past {decisions} decisions and {scores} scores of the")
        print(f"live day's {len(day)} differ ... ", end="", flush=True)
        self.assertGreater(decisions, 0)
        self.assertGreater(scores, len(day) / 2)

    def import_with_kills(self, cluster: Cluster, payments: int) -> None:
        """The command is killed once, and the leader during its second run. A third run finds nothing new."""

        def start(stored: float) -> subprocess.Popen[bytes]:
            """The command works in short turns, so it can't finish before the test lets it."""
            process = self.enterContext(subprocess.Popen([PROGRAM, *self.command], env=cluster.environment))
            self.addCleanup(process.kill)

            def has_stored() -> bool:
                process.send_signal(signal.SIGCONT)
                count = cluster.stored()
                process.send_signal(signal.SIGSTOP)
                return count >= payments * stored

            after_long_work("a part of the payments", has_stored)
            return process

        start(0.2).kill()
        process = start(0.5)
        leader = cluster.leader()
        self.assertLess(cluster.stored(), payments)
        os.kill(cluster.pid(leader), signal.SIGKILL)
        process.send_signal(signal.SIGCONT)
        process.communicate(timeout=600)
        self.assertEqual(process.returncode, 0)
        cluster.script("start", leader)
        again = cluster.redoubt(*self.command)
        self.assertEqual((again["payments"], again["labels"], again["duplicates"]), (0, 0, payments))
        self.assertEqual((again["unchanged_labels"], again["unknown_labels"]), (len(self.past) - payments, 0))

    def train(self, cluster: Cluster) -> None:
        model = self.folder / "past.model"
        cluster.redoubt("train", "--node", cluster.home / "node-1/node.yaml", "--presumed", 7, "--output", model)
        cluster.redoubt("model", "push", model, "--shadow")

    def receive_alerts(self, cluster: Cluster) -> set[str]:
        received: set[str] = set()
        self.receive(cluster, lambda alert: received.add(alert["id"]))
        return received
