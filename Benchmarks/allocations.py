#!/usr/bin/env python3
"""Counts the memory allocations of a business's payment, and fails if they have grown by a tenth.

Unlike a time, the count hardly depends on the machine or its load. It needs an optimised build, and takes two minutes.
allocations.json has the counts to keep to. Needs PyYAML.
"""

from __future__ import annotations

import argparse
import http.client
import json
import random
import re
import signal
import ssl
import sys
import tempfile
from collections.abc import Callable
from contextlib import closing
from pathlib import Path
from urllib.parse import urlsplit

from shop import payment
from shop_cluster import ShopCluster
from turns import PROGRAM

KEPT = Path(__file__).with_suffix(".json")
CUSTOMERS = 50_000
CHECKOUTS = 2_000
GROWTH = 1.1


def connect(shop: ShopCluster, node: int) -> closing[http.client.HTTPSConnection]:
    url = urlsplit(shop.environment["REDOUBT_URLS"].split()[node - 1])
    context = ssl.create_default_context(cafile=shop.environment["REDOUBT_CACERT"])
    return closing(http.client.HTTPSConnection(url.netloc, context=context))


def allocations(shop: ShopCluster, node: int) -> float:
    with connect(shop, node) as connection:
        connection.request("GET", "/metrics", headers={"Authorization": f"Bearer {shop.environment['REDOUBT_TOKEN']}"})
        found = re.search(r"(?m)^redoubt_allocations (\S+)", connection.getresponse().read().decode())
    if not found or not float(found[1]):
        raise SystemExit(f"node {node} does not count its allocations")
    return float(found[1])


def count(shop: ShopCluster, title: str, payments: int, work: Callable[[], None]) -> dict[str, int]:
    """The first node leads and gets the requests."""
    before = [allocations(shop, node) for node in (1, 2)]
    work()
    shop.settle()
    if shop.leader() != 1:
        raise SystemExit("the leader has changed")
    leader, follower = ((allocations(shop, node) - earlier) / payments for node, earlier in enumerate(before, 1))
    return {f"{title}, the leader": round(leader), f"{title}, a follower": round(follower)}


def check_out(shop: ShopCluster) -> None:
    """One after the other, so that each payment and each outcome has an entry of its own on any machine."""
    headers = {"Authorization": f"Bearer {shop.environment['REDOUBT_TOKEN']}", "Content-Type": "application/json"}
    headers["Prefer"] = "wait"
    with connect(shop, 1) as connection:

        def post(path: str, body: str) -> None:
            connection.request("POST", path, body, headers)
            answer = connection.getresponse()
            content = answer.read()
            if answer.status >= 300:
                raise SystemExit(f"POST {path}: {answer.status} {content.decode()}")

        for customer in random.choices(range(CUSTOMERS), k=CHECKOUTS):
            line = payment(customer)
            post("/transactions", line)
            post(f"/transactions/{json.loads(line)['reference']}/outcome", '{"outcome": "authorised"}')


def measure(shop: ShopCluster) -> dict[str, int]:
    shop.start()
    if shop.leader() != 1:
        shop.redoubt("cluster", "transfer", "--to", 1)
    customers = random.choices(range(CUSTOMERS), k=CUSTOMERS)
    counts = count(shop, "in a batch", len(customers), lambda: shop.pay(customers))
    return counts | count(shop, "a checkout", CHECKOUTS, lambda: check_out(shop))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--save", action="store_true", help="keeps these counts for later runs")
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    random.seed(1)
    with tempfile.TemporaryDirectory(prefix="redoubt-allocations.") as folder:
        shop = ShopCluster(Path(folder), PROGRAM, 0, False, CUSTOMERS)
        try:
            counts = measure(shop)
        finally:
            shop.stop(wipes=True)
    if options.save:
        KEPT.write_text(json.dumps(counts, indent=2) + "\n")
    kept = json.loads(KEPT.read_text())
    for name, value in counts.items():
        print(f"{name}: {value} allocations; {KEPT.name} has {kept[name]}")
    grown = [name for name, value in counts.items() if value > GROWTH * kept[name]]
    sys.exit(f"These have grown by more than a tenth: {'; '.join(grown)}" if grown else None)


if __name__ == "__main__":
    main()
