"""Clients that use the features, and enter each acknowledged change into the model."""

from __future__ import annotations

import itertools
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from copy import deepcopy
from datetime import UTC, datetime, timedelta
from random import Random

from model import Model, Moment, Payment
from watched_cluster import WatchedCluster

CARDS = ("card-a", "card-b", "card-c")
CUSTOMERS = 12
MOST_HOLDS = 3
# The first rule shows a card's counters to a dry run. The second one raises alerts.
RULES = """
fields: {card: id}
counters:
  uses: {by: fields.card, within: 7d}
  declines: {by: fields.card, where: outcome == declined, within: 7d}
  frauds: {by: fields.card, where: label == fraud, within: 7d}
rules:
  - id: counts
    when: kind == login
    decision: challenge
    reason: "{counters.uses} {counters.declines} {counters.frauds}"
  - {id: large, when: amount > 180 EUR, decision: review}
"""


class Workload:
    def __init__(self, cluster: WatchedCluster, chance: Random) -> None:
        self.cluster = cluster
        self.model = Model()
        # Retention deletes nothing while the log's time is ahead of the clocks. Until then no payment becomes due.
        self.retention_resumes = datetime.now(UTC)
        self._chance = chance
        self._references = itertools.count(1)

    def use_features(self) -> int:
        """One round of all features. Returns the number of its erasure."""
        paid = self.pay(self._chance.randint(20, 40))
        self._report_outcomes(self._chance.sample(paid, 6))
        self._label(self._chance.sample(paid, 6))
        if datetime.now(UTC) >= self.retention_resumes:
            self._change_holds(self.model.held)
            self._expire()
        else:
            kept_by_hold = {one.customer for one in self.model.payments.values() if one.is_expired}
            self._change_holds(self.model.held - kept_by_hold)
        return self._erase()

    def pay(self, count: int, node: int | None = None, kilobytes: int = 0) -> list[str]:
        payments = [self._payment(self._chance.choice(self._customers()), self._chance) for _ in range(count)]
        for payment in payments:
            payment.fields |= {f"note_{number}": self._chance.randbytes(500).hex() for number in range(kilobytes)}
        return self._post(payments, node)

    def mark(self) -> Moment:
        """A payment gives the index of an entry that follows everything in the model."""
        (key,) = self.pay(1)
        return Moment(self.cluster.call("GET", f"/transactions/{key}")["log_index"], deepcopy(self.model))

    @contextmanager
    def paying(self, node: int) -> Iterator[None]:
        """Payments go on at this node during the block, which must not use the workload itself."""
        stop = threading.Event()
        # Their number depends on the machine, and must not shift what the seed draws afterwards.
        chance = Random(self._chance.random())

        def pay_until_stopped() -> None:
            while not stop.wait(0.25):
                self._post([self._payment(chance.choice(self._customers()), chance)], node)

        with ThreadPoolExecutor(1) as pool:
            client = pool.submit(pay_until_stopped)
            try:
                yield
            finally:
                stop.set()
            client.result()

    def _customers(self) -> list[str]:
        """A new customer takes the place of each erased one, which bounds the stored payments."""
        names = (f"customer-{number}" for number in range(CUSTOMERS + len(self.model.erased)))
        return [name for name in names if name not in self.model.erased]

    def _customer_without_hold(self) -> str:
        return self._chance.choice([name for name in self._customers() if name not in self.model.held])

    def _payment(self, customer: str, chance: Random, is_expired: bool = False) -> Payment:
        amount = f"{chance.randint(1, 200)}.50"
        fields = {"card": "card-expired" if is_expired else chance.choice(CARDS)}
        return Payment(customer, amount, f"order-{next(self._references)}", fields, is_expired=is_expired)

    def _post(self, payments: list[Payment], node: int | None = None) -> list[str]:
        lines = [
            {
                "user_id": payment.customer,
                "amount": payment.amount,
                "currency": "EUR",
                "merchant": "Harbour Market",
                "reference": payment.reference,
                "fields": payment.fields,
                "occurred_at": (datetime.now(UTC) - timedelta(days=400 * payment.is_expired)).isoformat(),
            }
            for payment in payments
        ]
        node = node or self._chance.choice(sorted(self.cluster.running))
        keys: list[str] = self.cluster.call("POST", "/transactions/batch", lines, node)["transaction_ids"]
        self.model.payments.update(zip(keys, payments, strict=True))
        self.model.counts.update(("uses", payment.fields["card"]) for payment in payments)
        return keys

    def _report_outcomes(self, keys: list[str]) -> None:
        payments = [self.model.payments[key] for key in keys]
        for payment in payments:
            payment.outcome = self._chance.choice(["authorised", "declined"])
            self.model.counts["declines", payment.fields["card"]] += payment.outcome == "declined"
        self._report("/outcomes", [{"reference": one.reference, "outcome": one.outcome} for one in payments])

    def _label(self, keys: list[str]) -> None:
        payments = [self.model.payments[key] for key in keys]
        for payment in payments:
            payment.label = self._chance.choice(["fraud", "legitimate"])
            self.model.counts["frauds", payment.fields["card"]] += payment.label == "fraud"
        self._report("/labels", [{"reference": one.reference, "label": one.label} for one in payments])

    def _report(self, path: str, lines: list[dict[str, str | None]]) -> None:
        answer = self.cluster.call("POST", path, lines)
        assert answer["accepted"] == len(lines), f"POST {path} did not accept every line: {answer}"

    def _change_holds(self, releasable: set[str]) -> None:
        customer = self._customer_without_hold()
        surplus = max(0, len(self.model.held) + 1 - MOST_HOLDS)
        for released in self._chance.sample(sorted(releasable), min(surplus, len(releasable))):
            self.cluster.call("DELETE", f"/users/{released}/hold")
            self.model.held.remove(released)
        self.cluster.call("PUT", f"/users/{customer}/hold", {"reason": "a lawsuit"})
        self.model.held.add(customer)

    def _expire(self) -> None:
        """Another period begins a sweep. The model is exact again once that has deleted what it must."""
        customers = [*sorted(self.model.held), self._customer_without_hold()]
        self._post([self._payment(customer, self._chance, is_expired=True) for customer in customers])
        days = self._chance.choice([days for days in range(30, 90) if days != self.model.retention_days])
        self.cluster.call("PUT", "/retention", {"days": days}, confirms=True)
        self.model.retention_days = days
        expired = self.model.expire()

        def is_deleted(key: str) -> bool:
            return self.cluster.request("GET", f"/transactions/{key}", node=min(self.cluster.running))[0] == 404

        self.cluster.wait(f"retention deletes {expired}", lambda: all(map(is_deleted, expired)))

    def _erase(self) -> int:
        customer = self._customer_without_hold()
        number: int = self.cluster.call("POST", f"/users/{customer}/erasure")["number"]
        self.model.erase(customer)
        self.cluster.wait(
            f"erasure {number} reaches the backup",
            lambda: not self.cluster.call("GET", f"/erasures/{number}")["waiting_for_backup"],
        )
        return number
