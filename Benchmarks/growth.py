#!/usr/bin/env python3
"""What a payment costs PostgreSQL as the table grows.

Each node of one cluster gets a past of another size, so all sizes take the same payments in the same seconds. The nodes
differ afterwards: use a new cluster, and wipe it. docs/internals/benchmarks.md has the commands.
"""

from __future__ import annotations

import argparse
import json
import os
import random
import struct
import subprocess
import time
from array import array
from collections.abc import Iterable, Iterator
from datetime import UTC, date, datetime, timedelta
from itertools import groupby
from pathlib import Path
from statistics import median

from load import CUSTOMERS, Connection, quantile

PROGRAM = os.environ.get("REDOUBT_BINARY", str(Path(__file__).parent.parent / ".build/release/redoubt"))
PER_DAY = 1_000_000
DAY = 86_400_000_000
# Microseconds from 1970 to PostgreSQL's epoch.
EPOCH = 946_684_800_000_000
# The columns that are the same in all rows of the past.
CONSTANTS = {
    "log_index": "0",
    "position": "0",
    "accepted_at": "'epoch'",
    "decision": "'approve'",
    "score": "0",
    "reasons": "'[]'",
    "fingerprint": "0",
    "body": "''",
}
COPY = "\\copy {} (id, occurred_at, user_key) FROM PSTDIN (FORMAT binary{})"


def sql(database: str, *commands: str, data: Iterable[bytes] = ()) -> str:
    """Runs the commands in one transaction."""
    words = ["psql", database, "-qXAt1", "-vON_ERROR_STOP=1", *(f"--command={command}" for command in commands)]
    with subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as psql:
        assert psql.stdin
        psql.stdin.writelines(data)
        output = psql.communicate()[0]
    if psql.returncode:
        raise SystemExit("psql failed")
    return output.decode().strip()


def rows(days: list[date], users: list[int]) -> Iterator[bytes]:
    """COPY data for these days. Each day has the users' payments in their order."""
    blank = struct.pack("!hi16xi8xi8x", 3, 16, 8, 8)
    data = bytearray(blank * PER_DAY)

    def put(offset: int, numbers: Iterable[int]) -> None:
        column = array("q", numbers).tobytes()
        for byte in range(8):
            data[offset + byte :: len(blank)] = column[7 - byte :: 8]

    put(38, users)
    yield b"PGCOPY\n\xff\r\n\0" + bytes(8)
    for start in map(microseconds, days):
        put(6, range(start // 1_000 << 16, (start // 1_000 << 16) + PER_DAY))
        put(26, range(start - EPOCH, start - EPOCH + DAY, DAY // PER_DAY))
        yield bytes(data)
    yield b"\xff\xff"


def microseconds(day: date) -> int:
    return (day - date(1970, 1, 1)).days * DAY


def fill(database: str, millions: int) -> None:
    """A million payments a day, in the partitions that a node would make. The last day has rows of full size, which
    enter the indexes one by one. The days before have no bodies, and are indexed at once."""
    if sql(database, "SELECT EXISTS (SELECT FROM transactions)") == "t":
        raise SystemExit("the cluster has payments: start a new one with cluster/up --no-model")
    users = random.choices([random.getrandbits(64) - 2**63 for _ in range(CUSTOMERS)], k=PER_DAY)
    yesterday = datetime.now(UTC).date() - timedelta(1)
    past = [yesterday - timedelta(number) for number in reversed(range(millions))]
    for month, group in groupby(past, lambda day: day.replace(day=1)):
        days, table = list(group), f"transactions_{month:%Y_%m}"
        first, end = (microseconds(day) // 1_000 << 80 for day in (month, (month + timedelta(31)).replace(day=1)))
        sql(
            database,
            f"CREATE TABLE {table} (LIKE transactions INCLUDING STORAGE)",
            f"ALTER TABLE {table} "
            + ", ".join(f"ALTER {name} SET DEFAULT {value}" for name, value in CONSTANTS.items()),
            "SET max_parallel_maintenance_workers = 0; SET maintenance_work_mem = '1GB'",
            COPY.format(table, ", FREEZE"),
            f"ALTER TABLE transactions ATTACH PARTITION {table} FOR VALUES FROM ('{first:032x}') TO ('{end:032x}')",
            f"ALTER TABLE {table} ALTER body SET DEFAULT repeat('x', 260)::bytea; ANALYZE {table}",
            *(f"INSERT INTO payment_days VALUES ('{day} 00:00Z', '{first:032x}', '{end - 1:032x}')" for day in days),
            f"UPDATE ledger SET transactions = transactions + {len(days) * PER_DAY}",
            data=rows([day for day in days if day < yesterday], sorted(users)),
        )
    sql(database, COPY.format(table, ""), f"ANALYZE {table}", data=rows([yesterday], users))
    # Otherwise autovacuum runs during the measurement, and the server that was filled last seems slower.
    quiet = "-cSET client_min_messages = error"
    subprocess.run(["psql", database, "-qX", "-vON_ERROR_STOP=1", quiet, "-cVACUUM"], check=True)


def search_milliseconds(node: int) -> float:
    """The longest search: for a user who has no payment on any day."""
    connection, times = Connection(node), []
    for number in range(50):
        start = time.monotonic()
        connection.ask("GET", f"/transactions?user_id=nobody-{number}&consistency=local")
        times.append((time.monotonic() - start) * 1_000)
    return quantile(times, 0.5)


def measure(databases: list[str]) -> None:
    size = "SELECT round(transactions / 1e6) FROM ledger"
    sizes = [sql(database, size) for database in databases]
    budget = json.loads(subprocess.check_output([PROGRAM, "bench", "budget", "--passes", "5", "--json"]))
    print("scored by", budget["scoring"])
    for node, millions in enumerate(sizes):
        print(f"{millions} million: search by user {search_milliseconds(node):.1f} ms")
        for load in budget["loads"]:
            passes = load["postgres_by_pass"]
            ratios = [costs[node] / costs[0] for costs in passes]
            print(
                f"  {load['name']}: {median(costs[node] for costs in passes):.1f} µs a payment,",
                f"{median(ratios):.2f} of the first node's ({min(ratios):.2f} to {max(ratios):.2f})",
            )


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--fill", type=int, nargs="+", metavar="MILLIONS", help="make each node's past, and stop")
    millions, databases = parser.parse_args().fill, os.environ["REDOUBT_DATABASES"].split()
    if not millions:
        measure(databases)
    elif len(millions) != len(databases) or min(millions) < 1:
        parser.error(f"--fill takes {len(databases)} positive numbers, one for each node")
    else:
        for database, size in zip(databases, millions, strict=True):
            fill(database, size)


if __name__ == "__main__":
    main()
