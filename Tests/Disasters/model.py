"""What a cluster must hold, computed only from the requests that it acknowledged."""

from __future__ import annotations

from collections import Counter
from copy import deepcopy
from dataclasses import dataclass, field


@dataclass
class Payment:
    customer: str
    amount: str
    reference: str
    fields: dict[str, str]
    outcome: str | None = None
    label: str | None = None
    # Older than any period of retention, so only a legal hold keeps it.
    is_expired: bool = field(default=False, compare=False)


@dataclass
class Model:
    payments: dict[str, Payment] = field(default_factory=dict)
    held: set[str] = field(default_factory=set)
    erased: set[str] = field(default_factory=set)
    retention_days: int | None = None
    # By the counter's name and the card. Deleted payments stay counted.
    counts: Counter[tuple[str, str]] = field(default_factory=Counter)

    def erase(self, customer: str) -> None:
        self.erased.add(customer)
        # A restore repeats an erasure that followed a release, and that ends the restored hold too.
        self.held.discard(customer)
        self.payments = {key: one for key, one in self.payments.items() if one.customer != customer}

    def expire(self) -> list[str]:
        """Removes the payments that retention must delete, and returns their ids."""
        expired = [key for key, one in self.payments.items() if one.is_expired and one.customer not in self.held]
        for key in expired:
            del self.payments[key]
        return expired


@dataclass(frozen=True)
class Moment:
    """The model at an entry of the log."""

    index: int
    model: Model

    def restored(self, present: Model) -> Model:
        """A restore to this entry repeats later erasures and holds, but no release and no change of retention."""
        model = deepcopy(self.model)
        for customer in present.erased:
            model.erase(customer)
        model.held |= present.held
        return model
