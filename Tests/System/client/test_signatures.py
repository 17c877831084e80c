"""The client's check of webhooks, against the library of Standard Webhooks."""

from __future__ import annotations

import base64
import importlib
import json
import time
import unittest
from datetime import datetime, timezone

import redoubt
from mock_nodes import ID, alert_at

Webhook = importlib.import_module("standardwebhooks").Webhook
SECRET, OTHER = "whsec_" + base64.b64encode(bytes(range(32))).decode(), "a secret of plain words, größer"
BODY = json.dumps({"type": "alert", "id": ID, "position": "9.1", "alert": alert_at("9.1")}).encode()


def standard(secret: str, age: int = 0) -> dict[str, str]:
    moment = int(time.time()) - age
    library = Webhook(secret if secret.startswith("whsec_") else secret.encode())
    signature = library.sign(ID, datetime.fromtimestamp(moment, timezone.utc), BODY)
    return {"Webhook-Id": ID, "webhook-timestamp": str(moment), "WEBHOOK-SIGNATURE": f"v1a,AAAA v1,AAAA {signature}"}


class Signatures(unittest.TestCase):
    def test_any_of_the_secrets_will_do(self) -> None:
        for secret in (SECRET, SECRET.rstrip("="), OTHER):
            event = redoubt.verify_webhook(BODY, standard(secret), ["another secret", secret])
            self.assertEqual((event.id, event.alert and event.alert.transaction.user_id), (ID, "ada"))

    def test_everything_else_is_refused(self) -> None:
        good = standard(SECRET)
        wrong = [{}, standard(OTHER), standard(SECRET, 400), standard(SECRET, -400)]
        wrong += [good | {name: value} for name in good for value in ("", "é,=", "1", good[name] + "0")]
        for headers in wrong:
            self.assertRaises(redoubt.SignatureError, redoubt.verify_webhook, BODY, headers, SECRET)
        self.assertRaises(redoubt.SignatureError, redoubt.verify_webhook, BODY + b" ", good, SECRET)
        self.assertRaises(ValueError, redoubt.verify_webhook, BODY, good, "")
