"""Plays Stripe for the example shop, on this machine. Its data is made up, and is lost when it stops.

Every payment method that begins with pm_ is a card of its own. Those with "declined" in their names are declined.
The routes outside /v1 play the Dashboard's export and the cards' issuers.
"""

import hashlib
import json
import os
import random
import secrets
import time
from contextlib import closing
from datetime import UTC, datetime, timedelta
from http.client import HTTPConnection
from urllib.parse import urlsplit

import stripe
from flask import Flask, abort, request
from flask.typing import ResponseReturnValue

COLUMNS = (
    "id,Created date (UTC),Amount,Currency,Status,Captured,Customer ID,Customer Email,Card Fingerprint,"
    "Card Issue Country,Dispute Reason,Dispute Date (UTC)"
)
EVENT_TYPES = {"dispute": "charge.dispute.created", "warning": "radar.early_fraud_warning.created"}

app = Flask(__name__)
intents: dict[str, dict[str, str]] = {}


def fingerprint(method: str) -> str:
    return hashlib.sha256(method.encode()).hexdigest()[:16]


@app.get("/v1/payment_methods/<method>")
def get_method(method: str) -> ResponseReturnValue:
    if not method.startswith("pm_"):
        return {"error": {"type": "invalid_request_error", "message": "No such PaymentMethod"}}, 404
    return {"object": "payment_method", "id": method, "card": {"fingerprint": fingerprint(method), "country": "DE"}}


@app.post("/v1/payment_intents")
def create_intent() -> ResponseReturnValue:
    suffix = secrets.token_hex(8)
    if "declined" in request.form["payment_method"]:
        decline = {"type": "card_error", "code": "card_declined", "decline_code": "generic_decline"}
        return {"error": decline | {"charge": f"ch_{suffix}", "message": "Your card was declined."}}, 402
    intent = {
        "object": "payment_intent",
        "id": f"pi_{suffix}",
        "latest_charge": f"ch_{suffix}",
        "payment_method": request.form["payment_method"],
        "status": "requires_capture" if request.form["capture_method"] == "manual" else "succeeded",
    }
    intents[intent["id"]] = intent
    return intent


@app.get("/v1/payment_intents")
def list_intents() -> ResponseReturnValue:
    return {"object": "list", "data": list(reversed(intents.values()))}


@app.get("/v1/payment_intents/<intent_id>")
def get_intent(intent_id: str) -> ResponseReturnValue:
    return intents.get(intent_id) or abort(404)


@app.post("/v1/payment_intents/<intent_id>/<any(capture, cancel):action>")
def settle_intent(intent_id: str, action: str) -> ResponseReturnValue:
    intent = intents.get(intent_id) or abort(404)
    if intent["status"] != "requires_capture":
        refusal = {"type": "invalid_request_error", "code": "payment_intent_unexpected_state"}
        return {"error": refusal | {"message": f"This PaymentIntent has a status of {intent['status']}."}}, 400
    intent["status"] = "succeeded" if action == "capture" else "canceled"
    return intent


@app.post("/cards/<method>/<any(dispute, warning):kind>")
def send_event(method: str, kind: str) -> ResponseReturnValue:
    """Sends the shop a signed event about the card's latest charge, once."""
    charges = [intent["latest_charge"] for intent in intents.values() if intent["payment_method"] == method]
    if not charges:
        return f"{method} has paid nothing\n", 404
    subject = {"charge": charges[-1], "created": int(time.time())}
    if kind == "dispute":
        subject["reason"] = request.args.get("reason", "fraudulent")
    body = json.dumps({"object": "event", "type": EVENT_TYPES[kind], "data": {"object": subject}})
    signature = stripe.WebhookSignature.generate_signature_header(body, os.environ["STRIPE_WEBHOOK_SECRET"])
    with closing(HTTPConnection(urlsplit(os.environ["SHOP_URL"]).netloc, timeout=120)) as shop:
        shop.request("POST", "/webhooks/stripe", body, {"Stripe-Signature": signature})
        return f"the shop answered {shop.getresponse().status}\n"


@app.get("/payments.csv")
def export_payments() -> ResponseReturnValue:
    """A thousand payments of twelve weeks. Eight are disputed, and six of those are large orders of guests."""
    generator = random.Random(1)
    start = datetime.now(UTC) - timedelta(weeks=12)
    lines = [COLUMNS]
    for number in range(1000):
        created = start + timedelta(hours=2 * number)
        buyer = generator.randint(1, 150)
        customer = f"cus_{buyer}"
        euros = round(5 + generator.lognormvariate(3.5, 1.2))
        dispute = ","
        if number in range(100, 900, 100):
            buyer = 1000 + number
            customer = ""
            euros = 600 if number > 200 else euros
            dispute = f"fraudulent,{created + timedelta(days=10):%F %T}"
        card = fingerprint(f"pm_{buyer}")
        payment = f"ch_old{number},{created:%F %T},{euros}.{number % 4 * 25:02},eur,Paid,true"
        lines.append(f"{payment},{customer},reader{buyer}@example.org,{card},DE,{dispute}")
    return "\n".join(lines) + "\n", {"Content-Type": "text/csv"}


if __name__ == "__main__":
    app.run("127.0.0.1", urlsplit(os.environ["STRIPE_URL"]).port)
