#!/usr/bin/env python3
"""What payments, restarts and backups cost as customers grow, on single nodes that it makes and removes.

Each size has a node of its own with the default limits, and they take turns. The smallest size is the reference. With
--against, another program is the reference, and only payments are measured. Needs PyYAML. Plan 7 GB of disk a million.
"""

from __future__ import annotations

import argparse
import os
import random
import time
from collections.abc import Callable
from contextlib import ExitStack, suppress
from pathlib import Path

from shop import Shop, one_node
from turns import PROGRAM, comparison, order, positive

Figures = dict[str, float]


def cost(shop: Shop, customers: int, payments: int) -> Figures:
    """Of a payment of a random customer."""
    node = shop.node_seconds()
    database = shop.database_seconds()
    began = time.monotonic()
    shop.pay(random.choices(range(customers), k=payments))
    rate = payments / (time.monotonic() - began)
    memory = shop.own_mebibytes()
    wait_until_idle(shop)
    node = (shop.node_seconds() - node) / payments * 1e6
    database = (shop.database_seconds() - database) / payments * 1e6
    times = {"node, µs": node, "node and PostgreSQL, µs": node + database}
    return times | {"payments a second": rate, "memory, MiB": memory}


def wait_until_idle(shop: Shop) -> None:
    """The store merges its files after the payments, and that belongs to their cost."""
    before = -1.0
    while (seconds := shop.node_seconds()) > before + 0.1:
        before = seconds
        time.sleep(1)


def drop_cached_pages(shop: Shop) -> None:
    for table in shop.home.glob("node-*/data/*/*/*.sst"):
        with suppress(FileNotFoundError), table.open("rb") as file:
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def restart(shop: Shop, is_cold: bool = False) -> Figures:
    """From the start of the process until it is ready."""
    shop.shell("stop_node 1")
    if is_cold:
        drop_cached_pages(shop)
    began = time.monotonic()
    shop.shell("start_node 1")
    while True:
        try:
            shop.ask("GET", "/health/ready")
            return {"restart, s": time.monotonic() - began}
        except ConnectionError:
            time.sleep(0.02)


def after_restart(shop: Shop, customers: int, is_cold: bool) -> Figures:
    figures = restart(shop, is_cold) | cost(shop, customers, 20_000)
    return {f"{'cold' if is_cold else 'warm'} start: {name}": value for name, value in figures.items()}


def backup(shop: Shop, customers: int, payments: int) -> Figures:
    shop.pay(random.choices(range(customers), k=payments))
    # The last ten seconds before the last entry are always written again.
    time.sleep(11)
    shop.pay([0])
    shop.redoubt("backup", "now", "--timeout", 86_400)
    return {"backup, MB": shop.redoubt("backup", "list")["full_backups"][-1]["written_bytes"] / 1e6}


def compare(shops: dict[str, tuple[Shop, int]], rounds: int, measure: Callable[[Shop, int], Figures]) -> None:
    found: dict[str, list[Figures]] = {name: [] for name in shops}
    for turn in range(rounds):
        for name in order(shops, turn):
            found[name].append(measure(*shops[name]))
    reference, *others = shops
    for name in others:
        for figure in found[name][0]:
            values = [figures[figure] for figures in found[name]]
            references = [figures[figure] for figures in found[reference]]
            print(f"{name}, {figure}: {comparison(values, reference, references)}", flush=True)


def fill(name: str, shop: Shop, customers: int) -> None:
    shop.pay([0] * 29)
    shop.pay(range(customers))
    wait_until_idle(shop)
    known = shop.ask("GET", "/users/customer-0/profile")["payments"]
    counters = shop.ask("GET", "/counters")["counters"]
    exact = sum(counter["exact"] for counter in counters)
    size = sum(table.stat().st_size for table in shop.home.glob("node-1/data/state/*/*.sst"))
    print(
        f"{name}: the first customer has {known} of 30 payments, {exact} of {len(counters)} counters are exact, "
        f"the store has {size / 1e6:.0f} MB",
        flush=True,
    )


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--customers", type=positive, nargs="+", default=[500_000, 5_000_000])
    parser.add_argument("--against", type=Path, help="another build, at the first size")
    parser.add_argument("--payments", type=positive, default=200_000, help="in each round")
    parser.add_argument("--rounds", type=positive, default=3)
    options = parser.parse_args()
    plans = {f"{size:,} customers": (PROGRAM, size) for size in sorted(options.customers)}
    if options.against:
        plans = {"other": (options.against.resolve(), options.customers[0]), "this": (PROGRAM, options.customers[0])}
    with ExitStack() as stack:
        shops: dict[str, tuple[Shop, int]] = {}
        for name, (program, size) in plans.items():
            shops[name] = (stack.enter_context(one_node(program, 10 * len(shops), not options.against)), size)
            fill(name, *shops[name])
        compare(shops, options.rounds, lambda shop, size: cost(shop, size, options.payments))
        if not options.against:
            compare(shops, 1, lambda shop, size: {"whole backup, MB": backup(shop, size, 0)["backup, MB"]})
            compare(shops, options.rounds, lambda shop, size: backup(shop, size, 20_000))
            compare(shops, options.rounds, lambda shop, size: after_restart(shop, size, is_cold=False))
            compare(shops, options.rounds, lambda shop, size: after_restart(shop, size, is_cold=True))


if __name__ == "__main__":
    main()
