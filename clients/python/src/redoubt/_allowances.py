"""`client.allowances`."""

from __future__ import annotations

from typing import Any

from ._calls import Request, segment
from ._codec import decode, encode
from ._resource import Mode, Resource, key_or_new, operation, pending
from .errors import ApprovalPendingError
from .models import AllowanceReceipt


def _allowed(answer: Any) -> AllowanceReceipt | ApprovalPendingError:
    return decode(AllowanceReceipt, answer) if "customers" in answer else pending(answer)


class Allowances(Resource[Mode]):
    @operation
    async def add(
        self,
        transaction_id: str | int,
        *,
        days: int = 7,
        reason: str | None = None,
        idempotency_key: str | None = None,
    ) -> AllowanceReceipt:
        """Lets the customer of the payment with this id or reference through, in spite of that payment's reasons."""
        body = encode({"days": days} if reason is None else {"days": days, "reason": reason})
        path, key = f"/transactions/{segment(transaction_id)}/allowance", key_or_new(idempotency_key)
        result = await self._cluster.call(Request("POST", path, headers={"Idempotency-Key": key}, body=body), _allowed)
        if isinstance(result, ApprovalPendingError):
            raise result
        return result

    @operation
    async def end(self, transaction_id: str | int, *, idempotency_key: str | None = None) -> bool:
        """Returns False if that payment's customer had no allowance."""
        path, key = f"/transactions/{segment(transaction_id)}/allowance", key_or_new(idempotency_key)
        request = Request("DELETE", path, headers={"Idempotency-Key": key})
        return await self._cluster.call(request, lambda answer: decode(bool, answer["changed"]))
