#!/usr/bin/env python3
"""How long the monthly report takes, on one node that it fills with two years of payments.

The reference is `GET /activity/totals`, which opens each payment, over all pages of one month. At the end the node
counts all payments again, as after an upgrade or a restore. Plan 1.5 GB of disk a million.
"""

from __future__ import annotations

import argparse
import heapq
import itertools
import json
import random
import shutil
import tempfile
import time
from collections.abc import Callable, Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any, NamedTuple

from shop import SETTINGS, Shop
from shop_cluster import SLOW_SCRUBBING
from turns import PROGRAM, REPOSITORY, comparison, order, positive, spread

DAY = 86_400
DAYS = 730
CHARGEBACK_DAYS = 84
CUSTOMERS = 2_000
MERCHANTS = 100
CURRENCIES = ("EUR", "EUR", "EUR", "USD", "GBP")
# The most that `POST /import` takes.
LINES = 4_096
NEW_LABELS = 100
NDJSON = "application/x-ndjson"
DIGITS = "0123456789ABCDEFGHJKMNPQRSTVWXYZ"
DIGIT_PAIRS = [first + second for first in DIGITS for second in DIGITS]


def rules() -> str:
    """Forty rules give points to one payment in 100 each. Five review and five block, each about one in 400."""
    lines = ["version: 2", "rules:"]
    for number in range(50):
        condition = f'merchant_name == "shop {number}"' + (" and amount > 42 EUR" if number < 10 else "")
        effect = "decision: block" if number < 5 else "decision: review" if number < 10 else "points: 0.05"
        lines.append(f"  - {{id: rule_{number}, when: '{condition}', {effect}}}")
    return "\n".join(lines)


def time_text(seconds: float) -> str:
    return time.strftime("%FT%TZ", time.gmtime(seconds))


@dataclass(frozen=True)
class History:
    """Payments at even intervals. The number of a payment gives its time and its id."""

    payments: int
    end: int

    def seconds(self, number: int) -> int:
        return self.end - DAYS * DAY + DAYS * DAY * number // self.payments

    def id(self, number: int) -> str:
        milliseconds = self.seconds(number) * 1_000
        prefix = "".join(DIGIT_PAIRS[milliseconds >> shift & 1_023] for shift in (40, 30, 20, 10, 0))
        return f"txn_{prefix}{number:016}"

    def lines(self) -> Iterator[str]:
        """One attempt in ten is declined. One in 200 of the others gets a chargeback, if it is old enough."""
        chance = random.Random(1)
        chargebacks: list[tuple[int, str]] = []
        for number in range(self.payments):
            seconds, id_ = self.seconds(number), self.id(number)
            while chargebacks and chargebacks[0][0] <= seconds:
                due, charged = heapq.heappop(chargebacks)
                label = {"label": "fraud", "source": "chargeback", "labelled_at": time_text(due)}
                yield json.dumps(label | {"transaction_id": charged})
            draw = chance.random()
            outcome = ',"outcome":"declined"' if draw < 0.1 else ""
            if draw > 0.9955:
                heapq.heappush(chargebacks, (seconds + CHARGEBACK_DAYS * DAY, id_))
            yield (
                f'{{"transaction_id":"{id_}","occurred_at":"{time_text(seconds)}",'
                f'"user_id":"customer-{chance.randrange(CUSTOMERS)}","merchant":"shop {chance.randrange(MERCHANTS)}",'
                f'"amount":"{chance.lognormvariate(3.4, 0.5):.2f}","currency":"{chance.choice(CURRENCIES)}"{outcome}}}'
            )


def fill(shop: Shop, history: History) -> None:
    """One request is under way at a time, which keeps the order. The next is made meanwhile."""
    # There are more lines than payments, so some stored ones are sent again. That changes nothing.
    stored = int(sql(shop, "SELECT transactions FROM ledger"))
    began, lines = time.monotonic(), itertools.islice(history.lines(), stored, None)
    sending: Future[Any] | None = None
    with ThreadPoolExecutor(1) as pool:
        for number in itertools.count(1):
            body = "\n".join(itertools.islice(lines, LINES))
            if sending:
                sending.result()
            if not body:
                break
            sending = pool.submit(shop.ask, "POST", "/import", body, NDJSON)
            if number % 100 == 0:
                print(f"  {stored + number * LINES:,} lines after {time.monotonic() - began:.0f} s", flush=True)
    print(f"imported in {time.monotonic() - began:.0f} s", flush=True)


def start(shop: Shop, payments: int) -> History:
    """Goes on with the data of an earlier run, also if that run was interrupted while it filled the node."""
    plan, filled = shop.home / "history.json", shop.home / "filled"
    if plan.exists():
        history = History(**json.loads(plan.read_text()))
        if history.payments != payments:
            raise SystemExit(f"{shop.folder} is for {history.payments} payments: pass that number, or another folder")
        shop.script("up", "--no-model")
    else:
        make_node(shop)
        history = History(payments, int(time.time()))
        plan.write_text(json.dumps(asdict(history)))
    if not filled.exists():
        fill(shop, history)
        filled.touch()
    return history


def make_node(shop: Shop) -> None:
    shop.run(REPOSITORY / "cluster/down", "--wipe")
    shop.home.mkdir(parents=True, exist_ok=True)
    shop.folder.chmod(0o711)
    (shop.home / "extra.yaml").write_text(SETTINGS + SLOW_SCRUBBING)
    shop.script("up", "--no-model")
    for node in (3, 2):
        shop.script("remove", node)
    shop.ask("PUT", "/rules", rules(), "application/yaml")


def report(shop: Shop) -> Any:
    """Waits while the node is counting."""
    return shop.ask("GET", "/report", seconds=4 * 3_600)


def scan(shop: Shop, month: str) -> int:
    """The payments of a month, as `GET /activity/totals` counts them."""
    year, number = map(int, month.split("-"))
    path = f"/activity/totals?from={month}-01T00:00:00Z&to={year + number // 12}-{number % 12 + 1:02}-01T00:00:00Z"
    pages = [shop.ask("GET", path)]
    while cursor := pages[-1]["next_cursor"]:
        pages.append(shop.ask("GET", f"{path}&cursor={cursor}"))
    return sum(total["payments"] for page in pages for total in page["totals"])


def label(shop: Shop, history: History) -> None:
    """Chargebacks for payments of any age."""
    numbers = random.sample(range(history.payments), min(NEW_LABELS, history.payments))
    lines = ({"transaction_id": history.id(number), "label": "fraud", "source": "chargeback"} for number in numbers)
    shop.ask("POST", "/labels", "\n".join(map(json.dumps, lines)), NDJSON)


class Cost(NamedTuple):
    seconds: float
    # Of the node and its PostgreSQL.
    processor_seconds: float


def cost(shop: Shop, work: Callable[[], object]) -> Cost:
    before = shop.database_seconds() + shop.node_seconds()
    began = time.monotonic()
    work()
    return Cost(time.monotonic() - began, shop.node_seconds() + shop.database_seconds() - before)


def sql(shop: Shop, script: str) -> str:
    return shop.run("psql", shop.environment["REDOUBT_DATABASES"].split()[0], "-XAtqc", script).strip()


def measure(shop: Shop, history: History, rounds: int) -> None:
    print(f"first report, s: {cost(shop, lambda: report(shop)).seconds:.2f}")
    whole = report(shop)
    figures, month = whole["total"]["figures"], whole["months"][-2]
    if figures["attempts"]["payments"] != history.payments:
        raise SystemExit(f"the report has {figures['attempts']['payments']} of {history.payments} payments")
    counts = [f"{figures[name]['payments']:,} {name}" for name in ("attempts", "chargebacks", "stopped", "reviews")]
    print(f"{len(whole['months'])} months, {len(whole['total']['rules'])} rules, {', '.join(counts)}")
    print(f"daily_figures has {int(sql(shop, 'SELECT count(*) FROM daily_figures')):,} rows", flush=True)
    scanned = scan(shop, month["month"])
    if scanned != month["figures"]["attempts"]["payments"]:
        raise SystemExit(f"the totals have {scanned} payments in {month['month']}, and the report has {month}")

    def after_labels() -> Cost:
        before = report(shop)["total"]["figures"]["chargebacks"]
        label(shop, history)
        found = cost(shop, lambda: report(shop))
        if report(shop)["total"]["figures"]["chargebacks"] == before:
            raise SystemExit("the report lacks the new chargebacks")
        return found

    reference = f"totals of one month ({scanned:,} payments)"
    turns: dict[str, Callable[[], Cost]] = {
        reference: lambda: cost(shop, lambda: scan(shop, month["month"])),
        "report": lambda: cost(shop, lambda: report(shop)),
        f"report right after {NEW_LABELS} labels": after_labels,
    }
    found: dict[str, list[Cost]] = {name: [] for name in turns}
    for turn in range(rounds):
        for name in order(turns, turn):
            found[name].append(turns[name]())
    references = [one.seconds for one in found[reference]]
    for name in list(turns)[1:]:
        print(f"{name}, s: {comparison([one.seconds for one in found[name]], reference, references)}")
    for name, costs in found.items():
        print(f"{name}, processor s: {spread([one.processor_seconds for one in costs])}", flush=True)


def count_from_nothing(shop: Shop) -> None:
    """An upgrade and a restore leave these tables empty."""
    before = report(shop)["total"]
    shop.shell("stop_node 1")
    sql(shop, "TRUNCATE figures_progress, stale_days, daily_figures")
    shop.shell("start_node 1; wait_ready 1")
    found = cost(shop, lambda: report(shop))
    if report(shop)["total"] != before:
        raise SystemExit("the count from nothing has other figures")
    print(f"count from nothing, s: {found.seconds:.1f}; processor s: {found.processor_seconds:.1f}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--payments", type=positive, default=5_000_000)
    parser.add_argument("--rounds", type=positive, default=9)
    parser.add_argument("--keep", type=Path, metavar="DIR", help="keeps the node's data there, for later runs")
    parser.add_argument("--no-recount", action="store_true", help="leaves out the count from nothing")
    options = parser.parse_args()
    if options.payments < 1_000:
        parser.error("--payments must be at least 1000")
    shop = Shop((options.keep or Path(tempfile.mkdtemp(prefix="redoubt-report."))).resolve(), PROGRAM, 0)
    try:
        measure(shop, start(shop, options.payments), options.rounds)
        if not options.no_recount:
            count_from_nothing(shop)
    finally:
        shop.run(REPOSITORY / "cluster/down", *([] if options.keep else ["--wipe"]))
        if not options.keep:
            shutil.rmtree(shop.folder)


if __name__ == "__main__":
    main()
