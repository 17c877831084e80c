#!/usr/bin/env python3
"""What a payment in a batch costs a follower and the leader's ledger thread, beside the last release.

Each program gets a cluster of three nodes with the cookbook's rules, and they take turns. Random customers pay. The
cold rounds begin after a restart without the state's files in the page cache. Needs PyYAML. Plan 35 GB of disk for a
million customers.
"""

from __future__ import annotations

import argparse
import os
import random
import shutil
import tempfile
import time
from collections.abc import Callable
from contextlib import ExitStack
from pathlib import Path

from customers import drop_cached_pages
from shop import processor_seconds
from shop_cluster import ShopCluster
from turns import PROGRAM, comparison, order, positive, released

Figures = dict[str, float]


def process(shop: ShopCluster, node: int) -> Path:
    return Path("/proc", (shop.home / f"node-{node}/pid").read_text().strip())


def ledger_seconds(node: Path) -> float:
    for thread in node.glob("task/*"):
        try:
            if (thread / "comm").read_text().strip() == "ledger":
                return int((thread / "schedstat").read_text().split()[0]) / 1e9
        except (FileNotFoundError, ProcessLookupError):
            continue
    raise SystemExit(f"{node} has no thread `ledger`")


def cost(shop: ShopCluster, payments: int) -> Figures:
    """The first node leads and gets the requests."""
    if shop.leader() != 1:
        shop.redoubt("cluster", "transfer", "--to", 1)
    leader, *followers = (process(shop, node) for node in (1, 2, 3))

    def seconds() -> Figures:
        return {
            "a follower, µs": processor_seconds(followers) / len(followers),
            "the leader, µs": processor_seconds([leader]),
            "the leader's ledger thread, µs": ledger_seconds(leader),
        }

    before = seconds()
    began = time.monotonic()
    shop.pay(random.choices(range(shop.customers), k=payments), is_history=False)
    rate = payments / (time.monotonic() - began)
    memory = shop.own_mebibytes()
    shop.settle()
    if shop.leader() != 1:
        raise SystemExit("the leader has changed during a round")
    figures = {name: (after - before[name]) / payments * 1e6 for name, after in seconds().items()}
    return figures | {"payments a second": rate, "a node's memory, MiB": memory}


def cold_rate(shop: ShopCluster, payments: int) -> Figures:
    shop.shell("for node in 1 2 3; do stop_node $node; done")
    drop_cached_pages(shop)
    shop.shell("for node in 1 2 3; do start_node $node; done; wait_ready 1 2 3")
    return {"cold, payments a second": cost(shop, payments)["payments a second"]}


def compare(shops: dict[str, ShopCluster], rounds: int, measure: Callable[[ShopCluster], Figures]) -> None:
    found: dict[str, list[Figures]] = {name: [] for name in shops}
    for turn in range(rounds):
        for name in order(shops, turn):
            os.sync()
            found[name].append(measure(shops[name]))
    for figure in found["business"][0]:
        values, references = ([figures[figure] for figures in found[name]] for name in shops)
        print(f"{figure}: {comparison(values, 'the release', references)}", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--customers", type=positive, default=1_000_000)
    parser.add_argument("--payments", type=positive, default=100_000, help="in each round, and a tenth in a cold one")
    parser.add_argument("--rounds", type=positive, default=3)
    parser.add_argument("--keep", type=Path, help="a folder that keeps the filled clusters for the next run")
    options = parser.parse_args()
    with ExitStack() as stack:
        folder = options.keep or Path(tempfile.mkdtemp(prefix="redoubt-records."))
        folder.mkdir(exist_ok=True)
        folder.chmod(0o711)
        if not options.keep:
            stack.callback(shutil.rmtree, folder)
        (folder / "source").mkdir(exist_ok=True)
        # `checkout` keeps its clusters under the same names.
        programs = {"business": PROGRAM, "other-business": released("latest", folder / "source")}
        shops: dict[str, ShopCluster] = {}
        for name, program in programs.items():
            shops[name] = ShopCluster(folder / name, program, 20 * len(shops), False, options.customers)
            stack.callback(shops[name].stop, wipes=not options.keep)
            shops[name].start()
            # Warms the caches.
            cost(shops[name], options.payments // 10)
        compare(shops, options.rounds, lambda shop: cost(shop, options.payments))
        compare(shops, options.rounds, lambda shop: cold_rate(shop, options.payments // 10))


if __name__ == "__main__":
    main()
