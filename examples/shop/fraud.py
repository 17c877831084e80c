"""All of the shop's Redoubt code."""

import logging
import os
from dataclasses import replace
from datetime import UTC, datetime

import redoubt
from orders import Answer, Order

TIMEOUT = float(os.environ.get("SHOP_TIMEOUT_SECONDS", "1"))
client = redoubt.Client(token=os.environ["SHOP_TOKEN"], timeout=TIMEOUT, attempt_timeout=0.4 * TIMEOUT)
UnknownPayment = redoubt.NotFoundError


def payment_of(order: Order) -> redoubt.Payment:
    return redoubt.Payment(
        reference=order.id,
        occurred_at=datetime.fromtimestamp(order.created, UTC),
        user_id=order.customer,
        amount=order.euros,
        currency="EUR",
        merchant="Corner Books",
        device_id=order.device,
        ip=order.ip,
        fields={"email": order.email, "card": order.card, "card_country": order.card_country},
    )


def decide(order: Order) -> Answer:
    try:
        return client.payments.decide(payment_of(order)).decision
    except (redoubt.UnavailableError, redoubt.OutcomeUnknownError) as error:
        logging.warning("Redoubt is away, so order %s has no decision: %s", order.id, error)
        return "away"
    except Exception:  # A customer may have caused it, or a wrong token. Neither may turn the check off.
        logging.exception("Order %s has no decision, and is held for a person", order.id)
        return "error"


def report_outcome(order: Order) -> None:
    """Sends the whole payment again, because the first request may have been lost."""
    payment = replace(payment_of(order), provider_reference=order.charge, outcome_code=order.decline_code)
    client.payments.submit(replace(payment, outcome="authorised" if order.state == "paid" else "declined"))


def report_fraud(charge: str, source: str, created: int) -> None:
    client.labels.add(charge, "fraud", source=source, labelled_at=datetime.fromtimestamp(created, UTC))


def read_verdict(body: bytes, headers: dict[str, str]) -> tuple[str, bool] | None:
    """The order's id and whether it is fraud. Raises PermissionError unless Redoubt has signed the delivery."""
    try:
        event = redoubt.verify_webhook(body, headers, os.environ["SHOP_WEBHOOK_SECRET"]).label
    except redoubt.SignatureError as error:
        raise PermissionError(error) from error
    if event and event.label and event.transaction.reference:
        return event.transaction.reference, event.label == "fraud"
    return None
