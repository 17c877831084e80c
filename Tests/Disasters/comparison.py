"""Compares what a node answers with the model."""

from __future__ import annotations

from collections.abc import Iterator
from datetime import UTC, datetime
from urllib.parse import quote

from model import Model, Payment
from watched_cluster import WatchedCluster
from workload import CARDS


def compare(what: str, cluster: WatchedCluster, model: Model) -> None:
    differences = [*_payments(cluster, model), *_protections(cluster, model), *_counters(cluster, model)]
    assert not differences, "\n  ".join([f"{what} differs from what was acknowledged:", *differences])


def _stored(cluster: WatchedCluster) -> dict[str, Payment]:
    stored: dict[str, Payment] = {}
    cursor = ""
    while True:
        page = cluster.call("GET", f"/transactions?limit=500{cursor}")
        for one in page["transactions"]:
            key = one["transaction_id"]
            assert key not in stored, f"{key} is listed twice"
            label = one.get("label", {}).get("label")
            stored[key] = Payment(
                one["user_id"], one["amount"], one.get("reference"), one.get("fields"), one.get("outcome"), label
            )
        if not page["next_cursor"]:
            return stored
        cursor = f"&cursor={quote(page['next_cursor'])}"


def _payments(cluster: WatchedCluster, model: Model) -> Iterator[str]:
    stored, expected = _stored(cluster), model.payments
    common = [key for key in expected if key in stored]
    findings = {
        "missing": [key for key in expected if key not in stored],
        "extra": [key for key in stored if key not in expected],
        "of erased customers": [key for key in stored if stored[key].customer in model.erased],
        "changed": [key for key in common if stored[key] != expected[key]],
    }
    for finding, keys in findings.items():
        if keys:
            example = f"{keys[0]} is {stored.get(keys[0])!s:.200}, not {expected.get(keys[0])!s:.200}"
            yield f"{len(keys)} payments are {finding} ({len(expected)} expected): {example}"
    for key in common[:: max(1, len(common) // 5)]:
        found = cluster.call("GET", f"/transactions?reference={expected[key].reference}")["transactions"]
        if [one["transaction_id"] for one in found] != [key]:
            yield f"the reference {expected[key].reference} does not lead to {key}"


def _protections(cluster: WatchedCluster, model: Model) -> Iterator[str]:
    held = {hold["user_id"] for hold in cluster.call("GET", "/holds")["holds"]}
    if held != model.held:
        yield f"the legal holds are {sorted(held)}, not {sorted(model.held)}"
    for customer in held:
        cluster.call("POST", f"/users/{customer}/erasure", status=409)
    days = cluster.call("GET", "/retention")["days"]
    if days != model.retention_days:
        yield f"retention keeps payments for {days} days, not {model.retention_days}"


def _counters(cluster: WatchedCluster, model: Model) -> Iterator[str]:
    for card in CARDS:
        login = {"kind": "login", "fields": {"card": card}, "occurred_at": datetime.now(UTC).isoformat()}
        reasons = cluster.call("POST", "/transactions?dry_run=true", login)["reasons"]
        found = next((one["text"].replace(",", "") for one in reasons if one["code"] == "counts"), None)
        # The login is a use too.
        expected = f"{model.counts['uses', card] + 1} {model.counts['declines', card]} {model.counts['frauds', card]}"
        if found != expected:
            yield f"the uses, declines and frauds of {card} are {found}, not {expected}"
