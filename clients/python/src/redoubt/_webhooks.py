"""Checks the deliveries of a webhook."""

from __future__ import annotations

import base64
import hmac
import json
import re
import time
from collections.abc import Iterable
from typing import Any, Protocol

from ._codec import decode
from .errors import SignatureError
from .models import WebhookEvent


class Headers(Protocol):
    """A dict, or the headers of any web framework."""

    def items(self) -> Iterable[tuple[str, Any]]: ...


def _standard_key(secret: str) -> bytes:
    encoded = re.fullmatch("whsec_([A-Za-z0-9+/]+)=*", secret)
    return base64.b64decode(encoded[1] + "==") if encoded and len(encoded[1]) % 4 != 1 else secret.encode()


def verify_webhook(
    body: bytes, headers: Headers, secret: str | Iterable[str], *, tolerance: float = 300
) -> WebhookEvent:
    """Returns the delivery if one of the secrets has signed it within `tolerance` seconds.

    Else it raises `SignatureError`. `body` must be the bytes as they came. A secret is the webhook's text.
    """
    if not isinstance(body, bytes | bytearray):
        raise TypeError(f"body must be the request's bytes, not a {type(body).__name__}")
    secrets = [secret] if isinstance(secret, str) else list(secret)
    if not secrets or not all(isinstance(one, str) and one for one in secrets):
        raise ValueError("a secret must be a str that is not empty")
    found = {name.lower(): str(value) for name, value in headers.items()}
    if "webhook-signature" not in found:
        raise SignatureError("the request has no signature: pass all its headers, with webhook-signature")
    moment, given = found.get("webhook-timestamp", ""), found["webhook-signature"].split()
    message = f"{found.get('webhook-id', '')}.{moment}.".encode(errors="replace") + body
    expected = [b"v1," + base64.b64encode(hmac.digest(_standard_key(one), message, "sha256")) for one in secrets]
    if not any(hmac.compare_digest(one.encode(errors="replace"), right) for one in given for right in expected):
        raise SignatureError("no signature matches: check the secret, and pass the body as it came")
    if not re.fullmatch("[0-9]{1,18}", moment) or abs(time.time() - int(moment)) > tolerance:
        raise SignatureError(f"the signature's time is more than {tolerance:g} s from this machine's")
    return decode(WebhookEvent, json.loads(body))
