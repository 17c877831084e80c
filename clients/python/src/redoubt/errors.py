"""What a call raises. Arguments that are wrong by themselves raise `TypeError` or `ValueError` instead."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from .models import FieldError


class RedoubtError(Exception):
    """The base of all errors of this package."""

    completed: int = 0
    """For calls with many items: how many of them were answered before the request that failed."""


class ConfigurationError(RedoubtError):
    """An address, the token or the authority is missing or cannot be used."""


class APIError(RedoubtError):
    """A node has answered with a problem document."""

    status: int = 0
    code: str = ""
    """The last part of the problem's type, such as `invalid-fields`. Empty if a proxy has answered."""
    detail: str = ""
    errors: Sequence[FieldError] = ()
    request_id: str | None = None
    """Names an internal error in the node's log."""

    def __str__(self) -> str:
        faults = "".join(f"\n  {error}" for error in self.errors)
        request = f" (request {self.request_id})" if self.request_id else ""
        return f"{self.status} {self.code}".rstrip() + f": {self.detail}{request}{faults}"


class InvalidRequestError(APIError):
    """400, 413, 422 and their like. `errors` names the fields."""


class AuthenticationError(APIError):
    """401: the token is invalid, has expired or is revoked."""


class PermissionDeniedError(APIError):
    """403: the token lacks the role."""


class NotFoundError(APIError):
    """404."""


class ConflictError(APIError):
    """409 or 412. `code` says which, such as `alert-changed` or `idempotency-key-reused`."""


class ConfirmationNeededError(ConflictError):
    """Nothing has changed. Read `detail`, and repeat the request with `confirm=True` if you mean it."""

    trial: Mapping[str, Any] | None = None
    """The API's `ChangeTrial`. None for retention, and if the node could not try the change."""


class WrongShardError(APIError):
    """421: the customer belongs to a cluster that is not among the client's `shards`, or that denies it too."""

    shard: int | None = None
    """The customer's; in a batch that of the first foreign one. None if a proxy has answered."""
    own_shard: int | None = None
    """That of the cluster that has answered."""
    payment_shards: Sequence[int] = ()
    """That of each payment of a batch."""


class UnavailableError(RedoubtError):
    """No node has served the request in time, and it has had no effect. `__cause__` is the last failure."""

    retry_after: float | None = None
    """The seconds that the last answer asked to wait."""


class RateLimitError(UnavailableError):
    """The token's subject is above its rate, and the wait is longer than the call may take."""


class OutcomeUnknownError(RedoubtError):
    """The request may have taken effect. Repeat it with the same payments, or with `idempotency_key`."""

    idempotency_key: str | None = None


class ApprovalPendingError(RedoubtError):
    """Four eyes are on. Nothing has changed yet: the request with the id `approval` waits for a second person."""

    approval: int = 0


class SignatureError(RedoubtError):
    """A webhook's delivery is not signed with any of the secrets, or not recently."""
