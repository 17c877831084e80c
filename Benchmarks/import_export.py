#!/usr/bin/env python3
"""Imports and exports on a new cluster of REDOUBT_URLS. It leaves its payments there.

Imports take turns with `redoubt replay`, which posts such a file as live payments, and exports with psql's COPY TO of
the sealed rows. Peak memory is that of the command and of the first node, which serves the export, for a tenth of the
payments and for all.
"""

import argparse
import os
import random
import statistics
import subprocess
import tempfile
import threading
import time
from datetime import UTC, datetime
from pathlib import Path

from load import CUSTOMERS, MERCHANTS, wait_until_applied

PROGRAM = os.environ.get("REDOUBT_BINARY", str(Path(__file__).parent.parent / ".build/release/redoubt"))
START = 1_700_000_000
ROUNDS = 5


def written(number: int) -> str:
    """The time of a payment: one comes every ten seconds."""
    return f"{datetime.fromtimestamp(START + 10 * number, UTC):%FT%TZ}"


def write_past(file: Path, first: int, count: int, ids: bool) -> None:
    """One payment in a hundred is reported as fraud after three days."""
    with file.open("w") as rows:
        rows.write("tx_id," * ids + "timestamp,customer_id,terminal_id,amount,country,device_id,is_fraud,labelled_at\n")
        for number in range(first, first + count):
            user, amount = random.randrange(CUSTOMERS), random.uniform(5, 90)
            label = "," if number % 100 else f"1,{written(number + 25_920)}"
            rows.write(f"{number}," * ids)
            rows.write(f"{written(number)},u{user},{random.randrange(MERCHANTS)},{amount:.2f},DE,d{user},{label}\n")


def megabytes(pid: int, field: str) -> float:
    """Zero once the process has ended."""
    lines = Path(f"/proc/{pid}/status").read_text().splitlines()
    return next((int(line.split()[1]) / 1_024 for line in lines if line.startswith(field)), 0)


def timed(*command: object, node: int | None = None) -> tuple[float, float, float]:
    """The seconds, and the most megabytes of the command and of a node meanwhile."""
    began, own, other = time.monotonic(), 0.0, 0.0
    process = subprocess.Popen([str(word) for word in command], stdout=subprocess.DEVNULL, stderr=subprocess.PIPE)
    errors: list[bytes] = []
    reader = threading.Thread(target=lambda: errors.extend(process.stderr or []))
    reader.start()
    while reader.is_alive():
        own = max(own, megabytes(process.pid, "VmHWM"))
        other = max(other, megabytes(node, "VmRSS") if node else 0)
        reader.join(0.05)
    if process.wait() != 0:
        raise RuntimeError(f"{command}: {b''.join(errors).decode()}")
    return time.monotonic() - began, own, other


def settle() -> float:
    """Waits until every node's PostgreSQL has everything. Returns the seconds."""
    began = time.monotonic()
    wait_until_applied()
    return time.monotonic() - began


def spread(values: list[float], places: int) -> str:
    return f"{statistics.median(values):,.{places}f} ({min(values):,.{places}f} to {max(values):,.{places}f})"


def measure_imports(folder: Path, count: int, ids: bool) -> None:
    file = folder / "past.csv"
    commands = (["import"], ["replay", "--batch", "1000"])
    rates: tuple[list[float], list[float]] = ([], [])
    peaks = [0.0, 0.0]
    for turn in range(2 * ROUNDS):
        write_past(file, turn * count, count, ids)
        # The cluster grows, so each command goes first in every other round.
        which = (1, 0, 0, 1)[turn % 4]
        seconds, peak, _ = timed(PROGRAM, *commands[which], file)
        rates[which].append(count / (seconds + settle()))
        peaks[which] = max(peaks[which], peak)
    ratios = [own / other for own, other in zip(*rates, strict=True)]
    print(f"import of {count:,} payments, its check included: {spread(rates[0], 0)} a second, {peaks[0]:.0f} MB")
    print(f"replay: {spread(rates[1], 0)} a second, {peaks[1]:.0f} MB; ratio {spread(ratios, 2)}")


def measure_exports(folder: Path, count: int, node: int) -> None:
    database = os.environ["REDOUBT_DATABASES"].split()[0]
    copy = "COPY (SELECT * FROM transactions ORDER BY occurred_at, id) TO STDOUT (FORMAT csv)"
    references = []
    for ending in ("csv", "ndjson", "parquet"):
        file = folder / f"export.{ending}"
        _, small, small_node = timed(PROGRAM, "export", "--to", written(count // 10), "--output", file, node=node)
        seconds, peak, peak_node = timed(PROGRAM, "export", "--output", file, node=node)
        size = file.stat().st_size / 1e6
        references.append(timed("psql", database, "-Xqc", copy, "-o", file)[0])
        file.unlink()
        print(
            f"export of {count:,} payments as {ending}: {seconds:.1f} s, {size:.0f} MB; {seconds / references[-1]:.1f}"
            f" times COPY. Memory for a tenth and for all: command {small:.0f} and {peak:.0f} MB, node"
            f" {small_node:.0f} and {peak_node:.0f} MB"
        )
    print(f"COPY TO: {spread(references, 1)} s")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--payments", type=int, default=1_000_000, help="each command imports half of them")
    parser.add_argument("--no-ids", action="store_true", help="rows without ids: the import stores no references")
    options = parser.parse_args()
    node = int(Path(os.environ["REDOUBT_CONFIG"]).with_name("pid").read_text())
    count = options.payments // (2 * ROUNDS)
    with tempfile.TemporaryDirectory() as folder:
        measure_imports(Path(folder), count, ids=not options.no_ids)
        measure_exports(Path(folder), 2 * ROUNDS * count, node)


if __name__ == "__main__":
    main()
