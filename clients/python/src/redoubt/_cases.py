"""`client.cases`."""

from __future__ import annotations

from collections.abc import Iterable
from datetime import datetime
from decimal import Decimal
from functools import partial
from typing import Literal

from ._calls import Request, segment
from ._codec import decode, encode, fields_of
from ._resource import Mode, Resource, key_or_new, listing, operation
from .models import AlertState, Case, CaseDetail, CaseMember, CaseReceipt, Consistency


class Cases(Resource[Mode]):
    @operation
    async def get(
        self, alert_id: str | int, *, limit: int | None = None, consistency: Consistency | None = None
    ) -> CaseDetail:
        """The case of any of its alerts. `limit` bounds `alerts` and `payments`, but not `scope`."""
        request = Request("GET", f"/cases/{segment(alert_id)}", {"limit": limit, "consistency": consistency})
        return await self._cluster.call(request, partial(decode, CaseDetail))

    @operation
    async def take_next(
        self,
        *,
        sort: Literal["newest", "oldest", "score", "expected_loss"] | None = None,
        decision: Literal["review", "block"] | None = None,
        single_blocks: bool | None = None,
        idempotency_key: str | None = None,
    ) -> CaseDetail | None:
        """Assigns the first open case, by default by score, to the token's subject. None if no case is open."""
        query = {"sort": sort, "decision": decision, "single_blocks": single_blocks}
        request = Request("POST", "/cases/next", query, headers={"Idempotency-Key": key_or_new(idempotency_key)})
        return await self._cluster.call(request, lambda answer: None if answer is None else decode(CaseDetail, answer))

    @operation
    async def review(
        self,
        case_id: str | int,
        action: Literal["assign", "confirm", "dismiss", "reopen"],
        alerts: Iterable[CaseMember],
        payments: Iterable[str] = (),
        *,
        assignee: str | None = None,
        note: str | None = None,
        idempotency_key: str | None = None,
    ) -> CaseReceipt:
        """Covers these alerts and approved payments of the case's `scope`. Raises `ConflictError` if one changed."""
        members = [fields_of(one) for one in alerts]
        fields = {"action": action, "alerts": members, "payments": [*payments], "assignee": assignee, "note": note}
        body = encode({name: value for name, value in fields.items() if value is not None})
        headers = {"Idempotency-Key": key_or_new(idempotency_key)}
        request = Request("POST", f"/cases/{segment(case_id)}/review", headers=headers, body=body)
        return await self._cluster.call(request, partial(decode, CaseReceipt))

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
        single_blocks: bool | None = None,
        page_size: int | None = None,
        consistency: Consistency | None = None,
    ) -> tuple[Request, str, type[Case]]:
        """Iterates over the cases with this state and assignee in which one alert meets all other conditions."""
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
            "single_blocks": single_blocks,
            "limit": page_size,
            "consistency": consistency,
        }
        return Request("GET", "/cases", query), "cases", Case
