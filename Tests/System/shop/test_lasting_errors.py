"""The example shop answers errors that no repetition would end, with Stripe's library, the mock and a real cluster."""

import json
import subprocess
import sys

from clusters import ClusterTest
from programs import REPOSITORY, free_port

PROGRAM = """
import json, threading, time, urllib.parse, os
from unittest import mock
from werkzeug.serving import make_server
import app, charges, fraud, mock_stripe, orders, stripe

server = make_server("127.0.0.1", urllib.parse.urlsplit(os.environ["STRIPE_URL"]).port, mock_stripe.app)
threading.Thread(target=server.serve_forever, daemon=True).start()
orders.create_table()
shop = app.app.test_client()

def order(name, hold):
    made = orders.Order(name, time.time(), 2400, None, "jo@example.org", "d-1", None, "card-1", "DE")
    charges.charge(made, "pm_1", hold)
    orders.add(made)
    return made

def verdict(name, status, is_fraud):
    mock_stripe.intents[order(name, hold=True).intent]["status"] = status
    with mock.patch.object(fraud, "read_verdict", return_value=(name, is_fraud)):
        return [shop.post("/webhooks/redoubt").status_code, orders.find(name).state]

def dispute(charge):
    subject = {"charge": charge, "reason": "fraudulent", "created": int(time.time())}
    body = json.dumps({"object": "event", "type": "charge.dispute.created", "data": {"object": subject}})
    signature = stripe.WebhookSignature.generate_signature_header(body, os.environ["STRIPE_WEBHOOK_SECRET"])
    return shop.post("/webhooks/stripe", data=body, headers={"Stripe-Signature": signature}).status_code

paid = order("paid", hold=False)
found = {"foreign": dispute("ch_other"), "unreported": dispute(paid.charge)}
fraud.report_outcome(paid)
found["reported"] = dispute(paid.charge)
found["in time"] = verdict("a", "requires_capture", False)
found["expired"] = verdict("b", "canceled", False)
found["captured by hand"] = verdict("c", "succeeded", True)
print(json.dumps(found))
"""


class LastingErrors(ClusterTest):
    def test_only_what_may_pass_is_delivered_again(self):
        nodes = self.cluster()
        nodes.script("up", "--no-sample", "--nodes", "1")
        shop = REPOSITORY / "examples/shop"
        packages = self.folder / "packages"
        install = ["-m", "pip", "install", "--quiet", "--no-compile", "--target", packages]
        subprocess.run([sys.executable, *install, "-r", shop / "requirements.txt"], check=True, capture_output=True)
        nodes.variables |= {
            "PYTHONPATH": f"{packages}:{shop}:{REPOSITORY}/clients/python/src",
            "PYTHONDONTWRITEBYTECODE": "1",
            "SHOP_DATABASE": str(self.folder / "orders.sqlite"),
            "SHOP_TOKEN": nodes.token("shop", "ingest"),
            "SHOP_TIMEOUT_SECONDS": "20",
            "STRIPE_KEY": "mock",
            "STRIPE_URL": f"http://127.0.0.1:{free_port()}",
            "STRIPE_WEBHOOK_SECRET": "whsec_made_up",
        }
        expected = {"foreign": 204, "unreported": 503, "reported": 204, "in time": [204, "paid"]}
        expected |= {"expired": [204, "expired"], "captured by hand": [204, "paid"]}
        self.assertEqual(json.loads(nodes.run(sys.executable, "-c", PROGRAM)), expected)
        self.assertEqual(nodes.ask("GET", "/transactions/paid")["label"]["source"], "chargeback")
