#!/usr/bin/env python3
"""A business's checkout beside bare payments: cost, Kafka, latency, a lost PostgreSQL, overload and background work.

Makes and removes a cluster of three nodes for each kind of payment, and measures them in turns. Prints each round, then
medians with the lowest and the highest value. Needs PyYAML, and confluent-kafka for the part kafka. Plan 45 GB of disk
for a million customers, and twice that with --against.
"""

from __future__ import annotations

import argparse
import os
import shutil
import signal
import sys
import tempfile
import traceback
from collections.abc import Callable
from contextlib import ExitStack
from functools import partial
from pathlib import Path

import checkout_parts as parts
from backlog import backlog
from decisions import etcd
from shop_cluster import ShopCluster
from turns import PROGRAM, order, positive, released, spread

PARTS = ("batch", "kafka", "latency", "capacity", "postgres", "overload", "background", "trial", "failover")
KINDS = ("business", "bare")
# Each pair names a measurement and its reference.
PAIRS = (("business", "bare"), ("business", "other-business"), ("bare", "other-bare"))
Measurements = dict[str, Callable[[], parts.Figures]]


class Benchmark:
    """Has a method for each of the parts."""

    def __init__(self, options: argparse.Namespace, folder: Path) -> None:
        self.options = options
        programs = dict.fromkeys(KINDS, PROGRAM)
        if options.against:
            other = Path(options.against).resolve()
            if not os.access(other, os.X_OK):
                (folder / "source").mkdir(parents=True, exist_ok=True)
                other = released(options.against, folder / "source")
            programs |= {f"other-{kind}": other for kind in KINDS}
        self.shops = {
            name: ShopCluster(folder / name, program, 10 * number, name.endswith("bare"), options.customers)
            for number, (name, program) in enumerate(programs.items())
        }
        # The business with its reference.
        self.pair = ("business", "other-business" if options.against else "bare")
        # Those that take turns in batches and backlogs.
        self.groups = [(kind, f"other-{kind}") for kind in options.kinds] if options.against else [options.kinds]

    def run_only(self, *names: str) -> dict[str, ShopCluster]:
        """Stops the other clusters, which would take memory and processor time."""
        for name, shop in self.shops.items():
            if shop.is_running and name not in names:
                shop.stop()
        for name in names:
            shop = self.shops[name]
            if not shop.is_running:
                shop.start()
                # Warms the caches.
                parts.batch_cost(shop, min(20_000, self.options.payments))
        return {name: self.shops[name] for name in names}

    def compare(self, title: str, measurements: Measurements, *pairs: tuple[str, str]) -> None:
        """Each pair names a measurement and its reference."""
        found: dict[str, list[parts.Figures]] = {name: [] for name in measurements}
        for turn in range(self.options.rounds):
            for name in order(measurements, turn):
                # No turn pays for what the one before has left to write.
                os.sync()
                found[name].append(measurements[name]())
                text = ", ".join(f"{figure} {round(value, 2)}" for figure, value in found[name][-1].items())
                print(f"  {title}, round {turn + 1}, {name}: {text}", flush=True)
        for name, rounds in found.items():
            for figure in rounds[0]:
                values = [figures[figure] for figures in rounds]
                text = spread(values)
                for reference in (second for first, second in pairs if first == name):
                    bases = [figures.get(figure, 0) for figures in found.get(reference, [])]
                    if bases and all(bases):
                        ratios = [value / base for value, base in zip(values, bases, strict=True)]
                        text += f"; {spread(ratios)} times {reference}"
                print(f"{title}, {name}, {figure}: {text}", flush=True)

    def batch(self) -> None:
        for group in self.groups:
            shops = self.run_only(*group)
            payments = self.options.payments
            self.compare("batch", {name: partial(parts.batch_cost, shops[name], payments) for name in shops}, *PAIRS)

    def kafka(self) -> None:
        payments = self.options.payments
        for group in self.groups:
            with ExitStack() as stack:
                turns: Measurements = {}
                for name, shop in self.run_only(*group).items():
                    topics = stack.enter_context(backlog(shop))
                    # Warms the caches.
                    topics.read(min(20_000, payments), has_outcomes=False)
                    turns[name] = partial(topics.read, payments, has_outcomes=False)
                    if name == "business":
                        turns["with outcomes"] = partial(topics.read, payments, has_outcomes=True)
                self.compare("Kafka", turns, *PAIRS, ("with outcomes", "business"))

    def capacity(self) -> None:
        def measure(shop: ShopCluster) -> parts.Figures:
            return {"checkouts a second": parts.capacity(shop, self.options.seconds)}

        shops = self.run_only(*(name for name in self.pair if name != "bare"))
        self.compare("capacity", {name: partial(measure, shops[name]) for name in shops}, self.pair)

    def latency(self) -> None:
        shops = self.run_only(*self.pair)
        seconds = self.options.seconds
        with ExitStack() as stack:
            members = []
            if shutil.which(self.options.etcd):
                members = stack.enter_context(etcd(self.options.etcd, str(shops["business"].folder)))
            else:
                print(f"{self.options.etcd} was not found and is left out; install etcd-server, or pass --etcd")
            for rate in self.options.rates:
                turns: Measurements = {name: partial(parts.latency, shops[name], rate, seconds) for name in shops}
                if members:
                    turns["etcd"] = partial(parts.etcd_latency, members, rate, seconds)
                self.compare(f"{rate} a second", turns, self.pair, ("business", "etcd"))

    def postgres(self) -> None:
        shop = self.run_only("business")["business"]
        turns: Measurements = {
            f"{role}'s {name}": partial(parts.database_away, shop, fault, role == "leader", self.options.away_seconds)
            for role in ("leader", "follower")
            for name, fault in (("frozen", shop.frozen_database), ("killed", shop.killed_database))
        }
        self.compare("PostgreSQL", turns)

    def overload(self) -> None:
        shop = self.run_only("business")["business"]
        measure = partial(parts.overload, shop, self.options.seconds, self.options.overload_seconds)
        self.compare("overload", {"business": measure})

    def background(self) -> None:
        shop = self.run_only("business")["business"]
        seconds = self.options.background_seconds
        turns: Measurements = {
            "verify": partial(parts.latency_during, shop, parts.verify, seconds),
            "pause": partial(parts.latency, shop, parts.USUAL_RATE, seconds),
            "backtest": partial(parts.latency_during, shop, parts.backtest, seconds),
        }
        self.compare("background", turns, ("verify", "pause"), ("backtest", "pause"))

    def trial(self) -> None:
        shop = self.run_only("business")["business"]
        seconds = self.options.background_seconds
        turns: Measurements = {
            "idle": partial(parts.trial_time, shop),
            "pause": partial(parts.latency, shop, parts.USUAL_RATE, seconds),
            "trials": partial(parts.latency_during, shop, parts.trials, seconds),
        }
        self.compare("trial", turns, ("trials", "pause"))

    def failover(self) -> None:
        shops = self.run_only(*self.pair)
        self.compare("failover", {name: partial(parts.failover, shops[name]) for name in shops}, self.pair)


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--parts", nargs="+", choices=PARTS, default=PARTS)
    parser.add_argument("--customers", type=positive, default=1_000_000)
    parser.add_argument("--rounds", type=positive, default=5)
    parser.add_argument("--against", metavar="PROGRAM", help="the reference: another build, or a release such as 0.4.0")
    parser.add_argument("--kinds", nargs="+", choices=KINDS, default=KINDS, help="of payments in batches and backlogs")
    parser.add_argument("--keep", type=Path, metavar="DIR", help="keeps the clusters' data there for later runs")
    parser.add_argument("--payments", type=positive, default=100_000, help="in a turn of batches or a backlog")
    parser.add_argument("--rates", type=positive, nargs="+", default=[200, 1_000], help="for the latency")
    parser.add_argument("--seconds", type=positive, default=10, help="at each rate, for latency and capacity")
    parser.add_argument("--away-seconds", type=positive, default=30, help="of a frozen or killed PostgreSQL")
    parser.add_argument("--overload-seconds", type=positive, default=60)
    parser.add_argument("--background-seconds", type=positive, default=20)
    parser.add_argument("--etcd", default="etcd", help="the program")
    return parser.parse_args()


def main() -> None:
    options = parse_options()
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    failed = []
    with ExitStack() as stack:
        folder = options.keep
        if not folder:
            folder = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="redoubt-checkout.", dir="/var/tmp")))
            # PostgreSQL may run as another user.
            folder.chmod(0o711)
        benchmark = Benchmark(options, folder.resolve())
        for shop in benchmark.shops.values():
            stack.callback(shop.stop, wipes=not options.keep)
        for part in options.parts:
            try:
                getattr(benchmark, part)()
            except (Exception, SystemExit):
                traceback.print_exc()
                failed.append(part)
                # The next part starts its clusters again.
                benchmark.run_only()
    sys.exit(f"These parts have failed: {', '.join(failed)}" if failed else None)


if __name__ == "__main__":
    main()
