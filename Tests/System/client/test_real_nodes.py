"""The examples of the documentation, the calls that they leave out, and webhooks, on a real cluster."""

from __future__ import annotations

import base64
import hmac
import importlib
import os
import queue
import re
import signal
import threading
from contextlib import redirect_stdout
from datetime import datetime, timedelta, timezone
from decimal import Decimal
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from io import StringIO
from typing import Any
from unittest import mock

import redoubt
from case_checks import check_analysts, check_verdicts
from clusters import ClusterTest
from mock_nodes import ID, payment
from programs import PROGRAM, REPOSITORY, only_full
from waiting import eventually

standardwebhooks = importlib.import_module("standardwebhooks")


def blocks(page: str, language: str) -> list[str]:
    return re.findall(f"^```{language}\n(.*?)^```", (REPOSITORY / page).read_text(), re.DOTALL | re.MULTILINE)


class RealNodes(ClusterTest):
    def setUp(self) -> None:
        super().setUp()
        self.nodes = self.cluster(deliveries={"allow_plain_http": True, "allowed_ranges": ["127.0.0.1/32"]})
        self.nodes.script("up", "--no-sample")
        self.nodes.redoubt("lists", "put", "watched_merchants", "--kind", "merchant", "kiosk")
        self.enterContext(mock.patch.dict(os.environ, self.nodes.environment))
        self.client = self.enterContext(redoubt.Client())
        self.deliveries: queue.Queue[tuple[bytes, dict[str, str]]] = queue.Queue()

    def receiver(self) -> str:
        deliveries = self.deliveries

        class Handler(BaseHTTPRequestHandler):
            def do_POST(self) -> None:
                deliveries.put((self.rfile.read(int(self.headers["Content-Length"])), dict(self.headers)))
                self.wfile.write(b"HTTP/1.1 204 No Content\r\nConnection: close\r\n\r\n")

        server = self.enterContext(ThreadingHTTPServer(("127.0.0.1", 0), Handler))
        threading.Thread(target=server.serve_forever).start()
        self.addCleanup(server.shutdown)
        return f"http://127.0.0.1:{server.server_port}/"

    def test_the_examples_and_every_other_call(self) -> None:
        names: dict[str, Any] = {}
        # The example of the stream would wait for ever without an alert.
        self.addCleanup(signal.signal, signal.SIGALRM, signal.signal(signal.SIGALRM, lambda *_: self.fail("too long")))
        self.addCleanup(signal.alarm, 0)
        signal.alarm(600)
        with redirect_stdout(StringIO()) as printed:
            for block in blocks("clients/python/README.md", "python"):
                exec(block, names)
        names["client"].close()
        self.assertRegex(printed.getvalue(), r"(?s)^(approve|review) .*12.50 \w+\n.*dismissed=[1-9]")
        os.environ["WEBHOOK_SECRET"] = secret = "sixteen bytes or more"
        self.client.request("PUT", "/webhooks/desk", json={"url": self.receiver(), "secret": secret})
        self.client.request("POST", "/webhooks/desk/test")
        body, headers = self.deliveries.get(timeout=60)
        self.assertEqual((names["receive"](body, headers), names["receive"](body + b" ", headers)), (204, 401))
        self.check_payments()
        self.check_alerts()

    def check_payments(self) -> None:
        moment = datetime(2026, 3, 10, 9, 0, 0, 120_005, timezone(timedelta(hours=5, minutes=30)))
        ids = {"merchant_id": "m/1", "device_id": "d 1", "ip": "2001:db8::1", "user_id": "Zoë+&"}
        sent = payment(amount=Decimal("9999999999.999"), currency="KWD", occurred_at=moment, channel="atm", **ids)
        first, again = (self.client.payments.decide(sent) for _ in range(2))
        self.assertEqual((first.duplicate, again.duplicate, again.score), (False, True, first.score))
        conditions: dict[str, Any] = {"since": moment, "before": moment + timedelta(microseconds=1), **ids}
        (stored,) = self.client.payments.list(merchant="Books", decision=first.decision, **conditions)
        self.assertEqual((stored.amount, stored.occurred_at, stored.ip), (sent.amount, moment, sent.ip))
        self.assertEqual(len(list(self.client.payments.list(merchant="Corner Books", page_size=700))), 2601)
        with self.assertRaisesRegex(redoubt.ConflictError, "idempotency-key-reused"):
            self.client.payments.decide(payment(), idempotency_key="order-4711")
        with self.assertRaises(redoubt.InvalidRequestError) as raised:
            self.client.payments.decide_many([payment(), payment(), payment(amount="0.001")], batch_size=2)
        self.assertEqual([(one.line, one.field) for one in raised.exception.errors], [(3, "amount")])
        self.assertRaises(redoubt.NotFoundError, self.client.payments.get, ID)
        numbered = self.client.payments.submit(payment(user_id=2**64 + 1, merchant_id=0, device_id=7))
        (same,) = self.client.payments.list(user_id=str(2**64 + 1), merchant_id=0, device_id=7)
        self.assertEqual((same.transaction_id, same.merchant_id, same.device_id), (numbered, "0", "7"))
        labels = [redoubt.Label(transaction_id=one, label="fraud") for one in (stored.transaction_id, ID, "wrong")]
        results = [(one.line, one.status) for one in self.client.labels.add_many(labels, batch_size=2)]
        self.assertEqual(results, [(1, "accepted"), (2, "unknown_transaction"), (3, "invalid")])
        # The repetition does not override the label after it.
        for label, key in (("legitimate", "first"), ("fraud", "second"), ("legitimate", "first")):
            self.client.labels.add(stored.transaction_id, label, idempotency_key=key)
        with redoubt.Client(token=self.nodes.token("eve", "viewer")) as viewer:
            label = viewer.payments.get(stored.transaction_id).label
            self.assertEqual(label and label.label, "fraud")
            self.assertRaises(redoubt.PermissionDeniedError, viewer.payments.submit, payment())

    def check_alerts(self) -> None:
        alerts = self.client.alerts
        ids = self.client.payments.submit_many([payment(user_id=f"u{n}", merchant="kiosk") for n in range(3)])
        found = alerts.list(merchant="kiosk", min_score=1e-7, min_amount=Decimal("1E+1"), sort="oldest", page_size=2)
        self.assertEqual(sorted(one.id for one in found if one.transaction.user_id != "eve"), sorted(ids))
        verdicts = [alerts.review(ids[0], "confirm", expected_revision=0, idempotency_key="k") for _ in range(2)]
        self.assertEqual([(one.state, one.repeated) for one in verdicts], [("confirmed", False), ("confirmed", True)])
        with self.assertRaisesRegex(redoubt.ConflictError, "alert-changed"):
            alerts.review(ids[0], "dismiss", expected_revision=0)
        reviews = [redoubt.Review(transaction_id=one, action="dismiss", expected_revision=0) for one in [*ids, ID]]
        for status in ("reviewed", "unchanged"):
            results = alerts.review_many(reviews, batch_size=2, idempotency_key="many")
            self.assertEqual([one.status for one in results], ["alert_changed", status, status, "unknown_alert"])
        while alerts.take_next():
            pass
        self.assertEqual(alerts.counts().open, 0)
        self.assertEqual(self.client._cluster.nodes._leader, str(self.nodes.leader()))
        check_verdicts(self, self.nodes, self.client)
        check_analysts(self, self.nodes, self.client)

    def signers(self, secrets: dict[str, str]) -> tuple[list[str], list[str]]:
        """The secrets that sign an alert now: for the library of Standard Webhooks, and in Redoubt-Signature."""
        wanted = self.client.payments.submit(payment(merchant="kiosk"))
        while (delivery := self.deliveries.get(timeout=60))[1]["webhook-id"] != wanted:
            pass
        body, headers = delivery
        standard = []
        for secret, for_library in secrets.items():
            try:
                self.assertEqual(standardwebhooks.Webhook(for_library).verify(body, headers)["id"], wanted)
                self.assertEqual(redoubt.verify_webhook(body, headers, secret).id, wanted)
                standard.append(secret)
            except standardwebhooks.WebhookVerificationError:  # noqa: PERF203
                self.assertRaises(redoubt.SignatureError, redoubt.verify_webhook, body, headers, secret)
        moment = headers["webhook-timestamp"]
        codes = {one: hmac.digest(one.encode(), f"{moment}.".encode() + body, "sha256").hex() for one in secrets}
        return standard, [one for one in secrets if headers["Redoubt-Signature"] == f"t={moment},v1={codes[one]}"]

    @only_full
    def test_a_secret_changes_while_the_sealing_key_does(self) -> None:
        url, old = self.receiver(), "a secret of plain words, größer"
        self.client.request("PUT", "/webhooks/desk", json={"url": url, "secret": old})
        (procedure,) = (one for one in blocks("docs/integrate/webhooks.md", "sh") if "next_secret" in one)
        begin, end = procedure.split("# Give the receiver the new secret.\n")
        secrets = {old: "whsec_" + base64.b64encode(old.encode()).decode()}
        self.assertEqual(self.signers(secrets), ([old], [old]))

        new = self.nodes.run("bash", "-ec", f'url={url}\n{begin}echo; echo "$new"').split()[-1]
        secrets[new] = new
        eventually("two signatures", lambda: self.signers(secrets) == ([old, new], [old]))
        self.client.request("PUT", "/webhooks/desk", json={"url": url})
        self.assertTrue(self.client.request("GET", "/webhooks/desk")["has_next_secret"])

        file, old_key = self.nodes.keys / "sealing.key", self.nodes.redoubt("keys", "status")["active_key"]
        self.nodes.redoubt("keys", "activate", self.nodes.run(PROGRAM, "keys", "add", file).strip())
        self.nodes.redoubt("keys", "check", old_key, "--wait", 300)
        self.nodes.redoubt("keys", "remove", old_key, file)
        self.nodes.terminate()
        self.nodes.script("up", "--no-sample")
        self.assertEqual(self.signers(secrets), ([old, new], [old]))

        self.nodes.run("bash", "-ec", f"url={url}\n{begin.partition('new=')[0]}new={new}\n{end}")
        eventually("the end of the old secret", lambda: self.signers(secrets) == ([new], [new]))
        self.assertFalse(self.client.request("GET", "/webhooks/desk")["has_next_secret"])
        for _ in range(2):
            self.client.request("POST", "/webhooks/desk/test")
        tests = [one for one in self.deliveries.queue if standardwebhooks.Webhook(new).verify(*one)["type"] == "test"]
        self.assertEqual(len({headers["webhook-id"] for _, headers in tests}), 2)
