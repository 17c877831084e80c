"""`client.placeholders`."""

from __future__ import annotations

from collections.abc import Iterable
from functools import partial
from typing import Any

from ._calls import Request
from ._codec import decode, encode
from ._resource import Mode, Resource, key_or_new, operation, pending
from .errors import ApprovalPendingError
from .models import Consistency, PlaceholderList


def _changed(answer: Any) -> bool | ApprovalPendingError:
    return pending(answer) if "approval" in answer else decode(bool, answer["changed"])


class Placeholders(Resource[Mode]):
    @operation
    async def get(self, *, consistency: Consistency | None = None) -> PlaceholderList:
        """The values that count as absent, by field."""
        request = Request("GET", "/placeholders", {"consistency": consistency})
        return await self._cluster.call(request, partial(decode, PlaceholderList))

    @operation
    async def change(
        self,
        field: str,
        *,
        add: Iterable[str | int] = (),
        remove: Iterable[str | int] = (),
        reset: bool = False,
        idempotency_key: str | None = None,
    ) -> bool:
        """`reset` first gives the field the values of a new cluster. Returns False if the list was so already."""
        if isinstance(add, str) or isinstance(remove, str):
            raise TypeError("add and remove take several values, not one str")
        body = encode({"field": field, "reset": reset, "add": list(add), "remove": list(remove)})
        request = Request("POST", "/placeholders", headers={"Idempotency-Key": key_or_new(idempotency_key)}, body=body)
        result = await self._cluster.call(request, _changed)
        if isinstance(result, ApprovalPendingError):
            raise result
        return result
