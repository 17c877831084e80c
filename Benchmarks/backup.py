#!/usr/bin/env python3
"""What a full backup costs payments, on the cluster of REDOUBT_URLS, which needs a target.

Full backups take turns with pauses of the same length, which are the reference. The log is shipped in both.
Then it measures how long an entry waits to be shipped, beside how long it waits for PostgreSQL.
"""

import argparse
import statistics
import time

from load import Connection, fill, parse_and_check_cluster, quantile, steady_load, wait_until_applied

# With the default of backup.log_seconds.
SHIPPING_LIMIT_SECONDS = 10


def shipping(node: Connection) -> tuple[float, float]:
    """The seconds until what is committed now is in all PostgreSQLs, and until it is in the backup."""
    began = time.monotonic()
    index = node.ask("GET", "/cluster")["commit_index"]
    wait_until_applied()
    applied = time.monotonic() - began
    while ((log := node.ask("GET", "/cluster/backup")["log"])["index"] or 0) < index:
        if log["failure"]:
            raise RuntimeError(log["failure"])
        time.sleep(0.1)
    return applied, time.monotonic() - began


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--payments", type=int, default=1_000_000, help="to post first")
    parser.add_argument("--rate", type=int, default=200, help="payments a second during the measurement")
    parser.add_argument("--rounds", type=int, default=5)
    options = parse_and_check_cluster(parser)

    fill(options.payments)
    node = Connection()
    turns: dict[str, list[tuple[float, float]]] = {"backup": [], "pause": []}
    with steady_load(options.rate) as payments:
        for _ in range(options.rounds):
            began = time.time()
            wanted = node.ask("POST", "/cluster/backup")["index"]
            while ((full := node.ask("GET", "/cluster/backup")["full"])["index"] or 0) < wanted:
                if full["failure"]:
                    raise RuntimeError(full["failure"])
                time.sleep(1)
            ended = time.time()
            time.sleep(ended - began)
            turns["backup"].append((began, ended))
            turns["pause"].append((ended, time.time()))
        # Each but the first begins right after a shipment, where the wait is longest.
        waits = [shipping(node) for _ in range(options.rounds + 1)]
    for name, spans in turns.items():
        times = [[taken for sent, taken in payments if start <= sent < end] for start, end in spans]
        for share in (0.5, 0.99):
            values = [quantile(turn, share) for turn in times]
            each = " ".join(f"{value:.2f}" for value in values)
            print(f"{name:6} p{share * 100:.0f} {statistics.median(values):6.2f} ms, the median of {each}")
    print(f"a backup took {statistics.median(end - start for start, end in turns['backup']):.0f} s")
    applied, shipped = map(max, zip(*waits, strict=True))
    print(
        f"an entry is in the backup after at most {shipped:.1f} s, and in PostgreSQL after {applied:.1f} s; "
        f"the limit is {SHIPPING_LIMIT_SECONDS} s"
    )


if __name__ == "__main__":
    main()
