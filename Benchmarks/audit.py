#!/usr/bin/env python3
"""What the audit log costs reads, on the local cluster of cluster/up.

Both followers take turns with the same reads, and one of them records none: that is the reference. Half-way they
change places. For that the script adds `audit: {reads: false}` to a node's configuration for a while, and restarts it.
A turn's processor time is that of the whole machine until all nodes have stored the records.
"""

import argparse
import os
import random
import statistics
import subprocess
import time
from collections.abc import Iterator
from concurrent.futures import ProcessPoolExecutor
from contextlib import contextmanager
from pathlib import Path

from load import Connection, fill, median_ratio

REPOSITORY = Path(__file__).resolve().parents[1]
READERS = 4


@contextmanager
def without_records(node: int) -> Iterator[None]:
    file = Path(os.environ.get("REDOUBT_HOME", REPOSITORY / ".redoubt")) / f"node-{node}/node.yaml"
    before = file.read_text()

    def restart(text: str) -> None:
        file.write_text(text)
        subprocess.run([REPOSITORY / "cluster/restart", str(node)], check=True, stdout=subprocess.DEVNULL)

    try:
        restart(before + "audit: {reads: false}\n")
        yield
    finally:
        restart(before)


def read(node: int, paths: list[str], seconds: float) -> int:
    connection, count = Connection(node - 1), 0
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        connection.ask("GET", random.choice(paths))
        count += 1
    return count


def busy_seconds() -> float:
    user, nice, system, _, _, hard, soft = map(int, Path("/proc/stat").read_text().split()[1:8])
    return (user + nice + system + hard + soft) / os.sysconf("SC_CLK_TCK")


def turn(pool: ProcessPoolExecutor, node: int, paths: list[str], seconds: float) -> tuple[float, float]:
    """Reads a second, and microseconds of processor time for each."""
    before = busy_seconds()
    count = sum(result.result() for result in [pool.submit(read, node, paths, seconds) for _ in range(READERS)])
    time.sleep(1.2)
    return count / seconds, (busy_seconds() - before) / count * 1e6


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--payments", type=int, default=30_000, help="to post first")
    parser.add_argument("--page", type=int, help="read pages of so many payments instead of single ones")
    parser.add_argument("--seconds", type=float, default=1, help="of a turn")
    parser.add_argument("--rounds", type=int, default=20, help="in each half")
    options = parser.parse_args()

    fill(options.payments)
    payments = Connection().ask("GET", "/transactions?limit=1000")["transactions"]
    paths = [f"/transactions/{payment['transaction_id']}" for payment in payments]
    if options.page:
        paths = [f"/transactions?limit={options.page}"]
    leader = Connection().ask("GET", "/cluster")["leader"]
    followers = [node for node in (1, 2, 3) if node != leader]
    turns: dict[bool, list[tuple[float, float]]] = {True: [], False: []}
    with ProcessPoolExecutor(READERS) as pool:
        for silent in followers:
            with without_records(silent):
                for node in followers:
                    turn(pool, node, paths, 1)
                for number in range(options.rounds):
                    for node in followers[:: 1 if number % 2 else -1]:
                        turns[node != silent].append(turn(pool, node, paths, options.seconds))
    for place, unit in enumerate(("reads a second", "µs of processor time a read")):
        recorded, reference = ([values[place] for values in turns[is_recorded]] for is_recorded in (True, False))
        print(
            f"{unit}: {statistics.median(recorded):.0f} recorded, {statistics.median(reference):.0f} not;",
            median_ratio(recorded, reference),
        )


if __name__ == "__main__":
    main()
