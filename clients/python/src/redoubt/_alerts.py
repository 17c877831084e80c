"""`client.alerts`."""

from __future__ import annotations

import builtins
from collections.abc import Awaitable, Iterable, Sequence
from datetime import datetime
from decimal import Decimal
from functools import partial
from typing import Literal, overload

from ._calls import Request, segment
from ._codec import decode, encode, fields_of
from ._io import Asyncio, Blocking
from ._resource import BatchLimit, Mode, Resource, batch_key, in_batches, key_or_new, listing, operation
from ._stream import AlertStream, AsyncAlertStream
from .models import (
    Alert,
    AlertBudget,
    AlertCounts,
    AlertState,
    AlertWithReviews,
    Consistency,
    Review,
    ReviewAction,
    ReviewReceipt,
    ReviewResult,
)

_LIMIT = BatchLimit(500, (4 << 20) - len('{"reviews":[]}'))


class Alerts(Resource[Mode]):
    @operation
    async def get(self, alert_id: str | int, *, consistency: Consistency | None = None) -> AlertWithReviews:
        """Takes the id or the reference of its payment. Raises `NotFoundError` if there is no such alert."""
        request = Request("GET", f"/alerts/{segment(alert_id)}", {"consistency": consistency})
        return await self._cluster.call(request, partial(decode, AlertWithReviews))

    @operation
    async def counts(
        self, *, decision: Literal["review", "block"] | None = None, consistency: Consistency | None = None
    ) -> AlertCounts:
        """The number of alerts in each state."""
        request = Request("GET", "/alerts/counts", {"decision": decision, "consistency": consistency})
        return await self._cluster.call(request, partial(decode, AlertCounts))

    @operation
    async def budget(self, *, consistency: Consistency | None = None) -> AlertBudget:
        """The alert budget, and what became of the payments of the last 24 hours."""
        request = Request("GET", "/alerts/budget", {"consistency": consistency})
        return await self._cluster.call(request, partial(decode, AlertBudget))

    @operation
    async def take_next(
        self, *, decision: Literal["review", "block"] | None = None, idempotency_key: str | None = None
    ) -> Alert | None:
        """Assigns the open alert with the highest score to the token's subject. None if no alert is open."""
        headers = {"Idempotency-Key": key_or_new(idempotency_key)}
        request = Request("POST", "/alerts/next", {"decision": decision}, headers=headers)
        return await self._cluster.call(request, lambda answer: None if answer is None else decode(Alert, answer))

    @operation
    async def review(
        self,
        alert_id: str | int,
        action: ReviewAction,
        *,
        assignee: str | None = None,
        note: str | None = None,
        expected_revision: int | None = None,
        idempotency_key: str | None = None,
    ) -> ReviewReceipt:
        """`confirm` and `dismiss` are verdicts, and label the payment too.

        With `expected_revision` it raises `ConflictError` if another analyst was faster.
        """
        document = fields_of(
            Review(
                reference=alert_id,
                action=action,
                assignee=assignee,
                note=note,
                expected_revision=expected_revision,
            )
        )
        path = f"/alerts/{segment(document.pop('reference'))}/review"
        request = Request("POST", path, headers={"Idempotency-Key": key_or_new(idempotency_key)}, body=encode(document))
        return await self._cluster.call(request, partial(decode, ReviewReceipt))

    @operation
    async def review_many(
        self, reviews: Iterable[Review], *, batch_size: int = 500, idempotency_key: str | None = None
    ) -> builtins.list[ReviewResult]:
        """Each review counts by itself: check the `status` of each result."""
        key = key_or_new(idempotency_key)

        def send(batch: builtins.list[bytes], before: int) -> Awaitable[Sequence[ReviewResult]]:
            body = b'{"reviews":[' + b",".join(batch) + b"]}"
            request = Request("POST", "/alerts/reviews", headers={"Idempotency-Key": batch_key(key, before)}, body=body)
            return self._cluster.call(request, lambda answer: decode(tuple[ReviewResult, ...], answer["results"]))

        return await in_batches(_LIMIT.split((encode(fields_of(review)) for review in reviews), batch_size), send, key)

    @listing
    def list(
        self,
        *,
        state: AlertState | None = None,
        decision: Literal["review", "block"] | None = None,
        min_score: float | None = None,
        assignee: str | None = None,
        user_id: str | int | None = None,
        merchant: str | None = None,
        merchant_id: str | int | None = None,
        rule: str | None = None,
        currency: str | None = None,
        min_amount: Decimal | int | None = None,
        since: datetime | None = None,
        before: datetime | None = None,
        older_than_minutes: int | None = None,
        sort: Literal["newest", "oldest", "score", "expected_loss"] | None = None,
        page_size: int | None = None,
        consistency: Consistency | None = None,
    ) -> tuple[Request, str, type[Alert]]:
        """Iterates over all alerts that meet all conditions. The assignee `none` finds those without one."""
        query = {
            "state": state,
            "decision": decision,
            "min_score": min_score,
            "assignee": assignee,
            "user_id": user_id,
            "merchant": merchant,
            "merchant_id": merchant_id,
            "rule": rule,
            "currency": currency,
            "min_amount": min_amount,
            "from": since,
            "to": before,
            "older_than_minutes": older_than_minutes,
            "sort": sort,
            "limit": page_size,
            "consistency": consistency,
        }
        return Request("GET", "/alerts", query), "alerts", Alert

    @overload
    def stream(self: Alerts[Blocking], *, after: str | None = None) -> AlertStream: ...
    @overload
    def stream(self: Alerts[Asyncio], *, after: str | None = None) -> AsyncAlertStream: ...
    def stream(self, *, after: str | None = None) -> AlertStream | AsyncAlertStream:
        """Every alert after that position, or from now on, once and in order."""
        return (AlertStream if self._cluster.nodes.mode is Blocking else AsyncAlertStream)(self._cluster, after)
