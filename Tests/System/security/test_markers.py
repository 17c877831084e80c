"""An erasure is whole and final, and nothing of a customer is stored in the clear.

Each value that a customer can have is a distinct marker, and every feature is used on her. A feature that stores or
shows personal data belongs in `Markers.use_features`.
"""

import csv
import json
import uuid
from contextlib import closing
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any
from urllib.parse import quote

from confluent_kafka import Producer

from clusters import CONFIRMED, ClusterTest
from markers import (
    MARKERS,
    Finds,
    all_keys,
    files_of,
    listing,
    markers_in,
    pieces_of_last_backup,
    readable_paths,
    search_answers,
    search_stored,
)
from programs import REPOSITORY
from waiting import eventually

USER, NAME = MARKERS["user_id"], MARKERS["name"]
# Rules are not encrypted and no erasure changes them, so they have no marker.
RULES = """
lists: {customers: user, devices: device, ips: ip, cards: id, mailboxes: email, addresses: text, payees: merchant}
fields: {card: id, email: email, shipping_address: text, nickname: text}
counters:
  spent: {by: user, sum: amount, in: EUR, within: 30d}
  last_of_card: {by: fields.card, last: amount, in: EUR, within: 30d}
  cards_on_ip: {by: ip, distinct: fields.card, within: 30d}
  of_nickname: {by: fields.nickname, within: 30d}
rules:
  - {id: large, when: amount > 10_000 EUR, decision: review, reason: "{amount} from {country}, or {amount|number}"}
  - {id: again, when: counters.spent > 10_000 EUR, points: 0.1, reason: "{counters.last_of_card} of {counters.spent}"}
  - {id: trial, when: amount > 10_000 EUR, decision: block, mode: shadow, reason: "{amount|money} in the shadow"}
  - {id: shared, when: counters.cards_on_ip + counters.of_nickname > 2, points: 0.1}
  - {id: transfer, when: channel == transfer, decision: review}
  - {id: watched, when: user in list customers or merchant in list payees, decision: review}
  - {id: known_device, when: device in list devices, decision: review}
  - {id: known_ip, when: ip in list ips, decision: review}
  - {id: known_card, when: fields.card in list cards, decision: review}
  - {id: known_mailbox, when: fields.email in list mailboxes, decision: review}
  - {id: known_address, when: fields.shipping_address in list addresses, decision: review}
"""
LISTED = {
    "customers": ["user_id"],
    "devices": ["device_id", "guest_device_id"],
    "ips": ["ip"],
    "cards": ["card"],
    "mailboxes": ["email", "guest_email"],
    "addresses": ["shipping_address"],
    "payees": ["user_id", "name"],
}
BLOCKED = [
    ("user", "user_id"),
    ("merchant", "user_id"),
    ("device", "device_id"),
    ("ip", "ip"),
    ("fields.email", "email"),
    ("fields.email", "guest_email"),
    ("fields.card", "card"),
    ("fields.nickname", "free_field"),
]
SEARCHES = [
    *(f"/transactions?{name}={quote(MARKERS[name])}" for name in ("user_id", "device_id", "ip")),
    *(f"/links?{name}={quote(MARKERS[name])}" for name in ("user_id", "device_id", "ip")),
    *(f"/transactions?field=email:{quote(MARKERS[name])}" for name in ("email", "guest_email")),
    f"/transactions?field=card:{MARKERS['card']}",
    f"/transactions?reference={MARKERS['reference']}-1",
    f"/transactions?merchant={quote(NAME)}",
    f"/transactions?merchant_id={USER}",
    f"/lists?contains={USER}",
    f"/blocks?contains={MARKERS['device_id']}",
    f"/audit?user_id={USER}",
    "/links?user_id=payer",
    "/export?format=csv",
    "/report?format=csv",
    "/audit?limit=1000",
]


def ago(**time: float) -> str:
    return (datetime.now(UTC) - timedelta(**time)).isoformat(timespec="seconds")


def payment_of(user: str | None, **more: object) -> dict[str, Any]:
    """Without a marker."""
    return {"user_id": user, "amount": 20, "currency": "EUR", "merchant": "Corner Books"} | more


def her_payment(number: int, **more: object) -> dict[str, Any]:
    payment = payment_of(USER, reference=f"{MARKERS['reference']}-{number}", location=f"{MARKERS['location']}, DE")
    payment |= {name: MARKERS[name] for name in ("amount", "device_id", "ip")}
    fields = {name: MARKERS[name] for name in ("email", "card", "shipping_address")}
    return payment | {"fields": fields | {"nickname": MARKERS["free_field"]}} | more


def guest_payment(number: int, **more: object) -> dict[str, Any]:
    payment = payment_of(None, reference=f"{MARKERS['guest_reference']}-{number}", device_id=MARKERS["guest_device_id"])
    return payment | {"fields": {"email": MARKERS["guest_email"], "card": MARKERS["guest_card"]}} | more


def outcome_of(payment: dict[str, Any]) -> dict[str, Any]:
    if payment["user_id"] is None:
        return {"outcome": "authorised", "fields": {}}
    return {
        "outcome": "authorised",
        "outcome_code": MARKERS["outcome_code"],
        "provider_reference": payment["reference"].replace(MARKERS["reference"], MARKERS["provider_reference"]),
        "fields": {"holder": MARKERS["late_field"]},
    }


def with_outcome(payment: dict[str, Any]) -> dict[str, Any]:
    outcome = outcome_of(payment)
    return payment | outcome | {"fields": payment["fields"] | outcome["fields"]}


class Markers(ClusterTest):
    def setUp(self) -> None:
        super().setUp()
        deliveries = {"allow_plain_http": True, "allowed_ranges": ["127.0.0.0/8"]}
        self.nodes = self.cluster(deliveries=deliveries, limits={"background_percent": 100})
        self.nodes.script("up", "--no-sample", "--nodes", 1, "--kafka", "mock", "--backup", self.target)
        self.delivered: list[Any] = []
        self.receive(self.nodes, self.delivered.append)
        self.producer = Producer({"bootstrap.servers": self.nodes.environment["REDOUBT_KAFKA"], "log_level": 0})
        # What the shop has sent, and will send again.
        self.posted: list[dict[str, Any]] = []
        self.streamed = her_payment(20, occurred_at=ago(hours=1))
        self.history = self.folder / "history.csv"
        # For `readable_paths`.
        self.ids: list[object] = []
        self.requests: list[object] = []
        self.receipts: list[object] = []

    def test_no_marker_is_stored_in_the_clear_or_outlasts_the_erasure(self) -> None:
        self.use_features()
        self.back_up()
        self.check_that_the_search_works()
        in_the_clear = search_stored(self.nodes, files_of(self.target), [])

        # The guest's erasure leaves a checkpoint with all of the customer.
        self.erase(MARKERS["guest_email"])
        in_the_clear |= search_stored(self.nodes, files_of(self.target), [])
        self.assertIn(("user_id", "data/checkpoints"), search_stored(self.nodes, [], all_keys(self.nodes)))
        self.erase(USER)
        earlier_files = files_of(self.target)
        self.delivered.clear()
        remains = self.search_with_keys(earlier_files)
        self.check_what_stays()

        self.send_everything_again()
        returned = self.search_with_keys(earlier_files) - remains
        in_the_clear |= search_stored(self.nodes, files_of(self.target), [])
        finds = {"Without a key": in_the_clear, "After the erasure": remains, "After sending again": returned}
        if report := "".join(f"\n{title}:{listing(found)}" for title, found in finds.items() if found):
            self.fail(f"markers were found{report}")

    def send(self, method: str, path: str, body: object = None, token: str | None = None) -> Any:
        """With an Idempotency-Key, because the cluster then keeps the answer."""
        key = f"{MARKERS['idempotency_key']}-{uuid.uuid4()}"
        headers = {"Content-Type": "application/json", "Idempotency-Key": key} | CONFIRMED
        headers |= {"Authorization": f"Bearer {token}"} if token else {}
        headers |= {"Prefer": "wait"} if path.startswith("/transactions") else {}
        status, text = self.nodes.request(method, path, None if body is None else json.dumps(body), headers)
        self.assertLess(status, 300, f"{method} {path}: {text}")
        return json.loads(text)

    def pay(self, payment: dict[str, Any]) -> str:
        self.posted.append(payment)
        self.ids.append(transaction := self.send("POST", "/transactions", payment)["transaction_id"])
        return str(transaction)

    def stream(self, *records: dict[str, Any]) -> None:
        """Returns when the cluster has read them."""
        last = payment_of("streamer", reference=str(uuid.uuid4()))
        for record in (*records, last):
            self.producer.produce(self.nodes.environment["REDOUBT_KAFKA_TOPIC"], json.dumps(record), partition=0)
        self.assertEqual(self.producer.flush(30), 0)
        eventually("the topic", lambda: self.nodes.request("GET", f"/transactions/{last['reference']}")[0] == 200)

    def use_features(self) -> None:
        self.nodes.redoubt("model", "push", REPOSITORY / "cluster/models/default.model", "--activate")
        headers = {"Content-Type": "application/yaml"} | CONFIRMED
        status, text = self.nodes.request("PUT", "/rules", RULES, headers)
        self.assertEqual(status, 200, text)
        self.stream_start = self.read_alert_stream()[0]
        self.import_history()
        self.pay_and_review()
        self.list_and_block()
        self.send("PUT", f"/users/{USER}/hold", {"reason": "case 17"})
        self.send("DELETE", f"/users/{USER}/hold")
        self.request_changes()
        self.backtest = self.send("POST", "/rules/backtest", {"rules": RULES})["id"]
        eventually("the backtest", lambda: self.send("GET", f"/rules/backtest/{self.backtest}").get("report"))
        eventually("the monthly report", lambda: self.nodes.request("GET", "/report")[0] == 200)
        eventually("the report's rows", lambda: self.nodes.query("SELECT 1 FROM daily_figures"))

    def import_history(self) -> None:
        with self.history.open("w", newline="") as file:
            writer = csv.writer(file)
            for number in (10, 11):
                row = her_payment(number, occurred_at=ago(days=number), outcome="authorised")
                row |= {"outcome_code": MARKERS["outcome_code"], "label": "legitimate", "labelled_at": ago(days=5)}
                row |= {f"fields.{name}": value for name, value in row.pop("fields").items()}
                writer.writerows([row.keys(), row.values()] if number == 10 else [row.values()])
        self.nodes.redoubt("import", self.history, "--name", "history")
        imported = self.nodes.ask("GET", f"/transactions/{MARKERS['reference']}-10")
        self.assertEqual(imported["fields"], her_payment(10)["fields"])

    def pay_and_review(self) -> None:
        self.nodes.pay(30, "Corner Books")
        first, second = self.pay(her_payment(1)), self.pay(her_payment(2, occurred_at=ago(hours=2)))
        guest = self.pay(guest_payment(1, amount=20_000))
        self.pay(guest_payment(2, occurred_at=ago(hours=2)))
        for payment in self.posted:
            self.send("POST", f"/transactions/{payment['reference']}/outcome", outcome_of(payment))
        # One comes with its outcome, and one gets its outcome only after the erasure.
        self.pay(with_outcome(her_payment(3)))
        self.stopped = self.pay(her_payment(4))
        transfer = payment_of("payer", merchant_id=USER, merchant=NAME, channel="transfer")
        self.transfer = self.send("POST", "/transactions", transfer)["transaction_id"]
        self.ids.append(self.transfer)
        self.stream(self.streamed, her_payment(21, amount="much"))

        note = f"{MARKERS['note']}: called {NAME}"
        self.send("POST", f"/alerts/{first}/review", {"action": "assign", "assignee": "ada", "note": note})
        self.send("POST", f"/alerts/{first}/review", {"action": "confirm", "note": note})
        self.send("POST", f"/alerts/{guest}/review", {"action": "note", "note": f"Wrote to {MARKERS['guest_email']}"})
        self.send("POST", f"/transactions/{second}/label", {"label": "fraud", "source": "chargeback"})
        reason = f"{MARKERS['allowance_reason']}: {NAME} has called"
        self.send("POST", f"/transactions/{self.stopped}/allowance", {"days": 3, "reason": reason})

    def list_and_block(self) -> None:
        reason = f"{MARKERS['list_reason']}: {NAME}"
        for name, markers in LISTED.items():
            self.send("POST", f"/lists/{name}/entries", {"entries": [MARKERS[m] for m in markers], "reason": reason})
        # A removed entry and a lifted block stay in the history.
        self.send("PUT", "/lists/former", {"kind": "email", "entries": [MARKERS["email"]], "reason": reason})
        self.send("DELETE", f"/lists/former/entries/{quote(MARKERS['email'])}")
        reason = f"{MARKERS['block_reason']}: {NAME}"
        lifted = {"kind": "fields.shipping_address", "value": MARKERS["shipping_address"], "reason": reason}
        self.send("POST", "/blocks", lifted)
        self.send("DELETE", f"/blocks/{self.send('GET', '/blocks')['blocks'][0]['id']}")
        for kind, marker in BLOCKED:
            self.send("POST", "/blocks", {"kind": kind, "value": MARKERS[marker], "reason": reason, "days": 30})
        self.pay(her_payment(5))

    def request_changes(self) -> None:
        """With four eyes. One request is approved, one is rejected, and the others wait."""
        self.send("PUT", "/approvals/setting", {"required": True})
        reason = f"{MARKERS['request_reason']}: {NAME}"
        changes = [
            ("PUT", "/lists/approved", {"kind": "device", "entries": [MARKERS["device_id"]]}),
            ("PUT", "/lists/rejected", {"kind": "ip", "entries": [MARKERS["ip"]]}),
            ("PUT", "/lists/more_customers", {"kind": "user", "entries": [USER]}),
            ("PUT", "/lists/more_mailboxes", {"kind": "email", "entries": [MARKERS["email"]]}),
            ("POST", "/blocks", {"kind": "fields.shipping_address", "value": MARKERS["shipping_address"]}),
            ("POST", f"/transactions/{self.stopped}/allowance", {"days": 9}),
        ]
        self.requests += [self.send(how, path, body | {"reason": reason})["approval"] for how, path, body in changes]
        second_person = self.nodes.token("bob", "supervisor")
        self.send("POST", f"/approvals/{self.requests[0]}/approve", token=second_person)
        self.send("POST", f"/approvals/{self.requests[1]}/reject", {"reason": "not needed"}, second_person)

    def back_up(self) -> None:
        self.nodes.wait_for("full", self.nodes.ask("POST", "/cluster/backup")["index"])

    def erase(self, name: str) -> None:
        self.receipts.append(number := self.nodes.redoubt("users", "erase", name, "--wait", 0)["number"])
        eventually("a complete receipt", lambda: self.nodes.ask("GET", f"/erasures/{number}")["complete"])

    def read_alert_stream(self, after: str | None = None) -> tuple[str, bytes]:
        """The last position and the events, up to an alert that this raises. Also waits for that at the webhook."""
        headers = {"Authorization": f"Bearer {self.nodes.environment['REDOUBT_TOKEN']}"}
        headers |= {"Last-Event-ID": after} if after else {}
        with closing(self.nodes.connect(1)) as connection:
            connection.request("GET", "/alerts/stream?events=alert,label", headers=headers)
            lines, events, position = connection.getresponse(), b"", ""
            last = self.send("POST", "/transactions", payment_of("last", channel="transfer"))["transaction_id"]
            while last.encode() not in events:
                line = next(lines)
                events += line
                position = line[3:].strip().decode() if line.startswith(b"id:") else position
        eventually("the webhook", lambda: last in json.dumps(self.delivered))
        return position, events

    def search_answers(self) -> Finds:
        references = [payment["reference"] for payment in self.posted]
        arguments = {
            "/transactions": [*self.ids, *references, f"{MARKERS['provider_reference']}-1"],
            "/alerts": self.ids,
            "/cases": self.ids,
            "/users": [USER, MARKERS["guest_email"], "payer"],
            "/merchants": [USER, NAME, "Corner Books"],
            "/lists": [found["name"] for found in self.nodes.ask("GET", "/lists")["lists"]],
            "/models": [found["id"] for found in self.nodes.ask("GET", "/models")["models"]],
            "/approvals": self.requests,
            "/erasures": self.receipts,
            "/rules/backtest": [self.backtest],
            "/imports": ["history"],
            "/webhooks": ["desk"],
            "/cluster/digest": [],
        }
        paths = list(readable_paths(self.nodes, arguments))
        paths += [f"/rules/backtest/{self.backtest}/payments?group={group}" for group in ("approved", "trial.fired")]
        finds = search_answers(self.nodes, paths + SEARCHES)
        finds |= {(name, "GET /alerts/stream") for name in markers_in(self.read_alert_stream(self.stream_start)[1])}
        return finds | {(name, "webhook") for name in markers_in(json.dumps(self.delivered).encode())}

    def search_with_keys(self, earlier_files: set[Path]) -> Finds:
        """In answers, in what the node stores, and in a new full backup."""
        finds = self.search_answers()
        self.back_up()
        later_files = files_of(self.target) - earlier_files | pieces_of_last_backup(self.nodes, self.target)
        return finds | search_stored(self.nodes, later_files, all_keys(self.nodes))

    def check_that_the_search_works(self) -> None:
        """A search that can't find a marker before the erasure proves nothing after it."""
        pieces = pieces_of_last_backup(self.nodes, self.target)
        finds = search_stored(self.nodes, pieces, all_keys(self.nodes)) | self.search_answers()
        # Of this one the cluster stores only a keyed hash.
        expected = set(MARKERS) - {"idempotency_key"}
        for kind in ("GET ", "data/log", "table ", "backup pieces/"):
            missed = expected - {name for name, place in finds if place.startswith(kind)}
            self.assertEqual(missed, set(), f"not found in: {kind}")
        for place in ("GET /alerts/stream", "webhook", "table dead_letters", "GET /pipeline/dead-letters"):
            self.assertIn(("user_id", place), finds)

    def check_what_stays(self) -> None:
        """Her blocks and entries of lists go on matching, and another customer keeps the transfer to her."""
        for rule, values in {
            "known_device": {"device_id": MARKERS["device_id"]},
            "known_ip": {"ip": MARKERS["ip"]},
            "known_card": {"fields": {"card": MARKERS["card"]}},
            "known_mailbox": {"fields": {"email": MARKERS["email"]}},
            "watched": {"user_id": USER},
        }.items():
            with self.subTest(f"{rule} still matches"):
                body = json.dumps(payment_of("stranger") | values)
                answer = self.nodes.ask("POST", "/transactions?dry_run=true", body)
                self.assertEqual(answer["decision"], "block")
                for code in ("blocked_by_hand", rule):
                    self.assertIn(code, json.dumps(answer["reasons"]))
        with self.subTest("the blocks stay"):
            values = [block["value"] for block in self.nodes.ask("GET", "/blocks")["blocks"]]
            self.assertEqual(values, ["(erased)"] * len(BLOCKED))
        with self.subTest("the transfer stays"):
            transfer = self.nodes.ask("GET", f"/transactions/{self.transfer}")
            self.assertEqual((transfer["user_id"], transfer["merchant"]), ("payer", "(erased)"))

    def send_everything_again(self) -> None:
        """As a shop's job does that reports outcomes, and as an overlapping import does."""
        before = self.nodes.stored()
        headers = {"Content-Type": "application/json", "Prefer": "wait"}
        for payment in self.posted:
            with self.subTest(f"{payment['reference']} gets a decision"):
                status, text = self.nodes.request("POST", "/transactions", json.dumps(with_outcome(payment)), headers)
                self.assertEqual(status // 100, 2, text)
                self.assertIsNotNone(json.loads(text)["decision"], text)
        self.nodes.ask("POST", "/transactions/batch", "\n".join(json.dumps(with_outcome(p)) for p in self.posted))
        self.nodes.redoubt("import", self.history, "--name", "overlap")
        self.stream(with_outcome(self.streamed))
        with self.subTest("only the last record of the topic is stored"):
            self.assertEqual(self.nodes.stored(), before + 1)
