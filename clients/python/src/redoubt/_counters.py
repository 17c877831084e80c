"""`client.counters`."""

from __future__ import annotations

from ._calls import Request
from ._codec import decode
from ._resource import Mode, Resource, operation
from .models import Consistency, Counter


class Counters(Resource[Mode]):
    @operation
    async def status(self, *, consistency: Consistency | None = None) -> list[Counter]:
        """The counters of the active rules, sorted by name."""
        request = Request("GET", "/counters", {"consistency": consistency})
        return await self._cluster.call(request, lambda answer: [decode(Counter, one) for one in answer["counters"]])
