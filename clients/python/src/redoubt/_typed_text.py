"""Keeps what a customer has typed from stopping a payment on its way to the node.

A node cuts or drops an optional value that it can't use, and still decides. But the value has to get there. JSON has no
NaN, and a body of many megabytes is refused or runs into the time limit, which looks like an outage. So the client
drops what JSON can't hold, and cuts what is far too long. It leaves enough for the node to notice the excess and warn.
"""

from __future__ import annotations

from collections.abc import Mapping
from decimal import Decimal
from typing import Any

from ._codec import encode, text

# One more than the longest text that a node keeps.
_MAX_CHARACTERS = 1025
# Three times what a node keeps, because escapes are longer than UTF-8.
_MAX_FIELDS_BYTES = 48 << 10
# A cut or a loss would change the payment's meaning, so the node gets these as they are.
_EXACT = frozenset(("amount", "currency", "kind", "outcome", "transaction_id", "occurred_at"))


def _cut(value: str) -> str:
    """Keeps all that a node would: it ignores the spaces around a text, and cuts out its middle."""
    if len(value) > 2 * _MAX_CHARACTERS:
        value = value.strip()
    if len(value) <= 2 * _MAX_CHARACTERS:
        return value
    return value[:_MAX_CHARACTERS] + value[-_MAX_CHARACTERS:]


def _value(value: object) -> object:
    """None if the value can't be sent."""
    if isinstance(value, Decimal):
        value = text(value) if value.is_finite() else None
    if isinstance(value, str):
        return _cut(value)
    try:
        return value if len(encode(value)) <= _MAX_CHARACTERS else None
    except (ValueError, RecursionError):
        return None


def _own_fields(fields: Mapping[str, object]) -> dict[str, object]:
    """Drops the largest ones first, so that a long note does not displace the card."""
    kept = {name: usable for name, value in fields.items() if (usable := _value(value)) is not None}
    sizes = {name: len(encode({name: value})) for name, value in kept.items()}
    excess = sum(sizes.values()) - _MAX_FIELDS_BYTES
    for name in sorted(sizes, key=sizes.__getitem__, reverse=True):
        if excess <= 0:
            break
        excess -= sizes[name]
        del kept[name]
    return kept


def sendable(payment: Mapping[str, Any]) -> dict[str, Any]:
    """A value is always cut in the same way, so a repetition has the same content."""
    return {
        name: value if name in _EXACT else _own_fields(value) if name == "fields" else _value(value)
        for name, value in payment.items()
    }
