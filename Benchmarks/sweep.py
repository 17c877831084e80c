#!/usr/bin/env python3
"""What retention and resealing cost payments, on a new cluster of REDOUBT_URLS. It deletes payments.

Deletions take turns with pauses of the same length, which are the reference. A change of the sealing key and an
erasure follow.
"""

import argparse
import json
import os
import statistics
import subprocess
import time
from pathlib import Path

from load import Connection, fill, quantile, steady_load

PROGRAM = os.environ.get("REDOUBT_BINARY", str(Path(__file__).parent.parent / ".build/release/redoubt"))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("key_file", help="the file that sealing_key names on all nodes")
    parser.add_argument("--payments", type=int, default=600_000, help="of the last 90 days, to post first")
    parser.add_argument("--rate", type=int, default=200, help="payments a second during the measurement")
    parser.add_argument("--seconds", type=int, default=8, help="of a turn")
    options = parser.parse_args()

    fill(options.payments)
    node = Connection()
    turns: dict[str, list[tuple[float, float]]] = {"pause": [], "retention": [], "resealing": []}

    def turn(name: str) -> None:
        time.sleep(3)
        began = time.time()
        time.sleep(options.seconds)
        turns[name].append((began, time.time()))

    def stored() -> int:
        query = ["psql", os.environ["REDOUBT_DATABASES"].split()[0], "-XAtc", "SELECT transactions FROM ledger"]
        return int(subprocess.check_output(query))

    with steady_load(options.rate) as payments:
        for _ in range(5):
            turn("pause")
            node.ask("PUT", "/retention", json.dumps({"days": 30}))
            turn("retention")
            node.ask("DELETE", "/retention")
        deleted = options.payments + int(options.rate * (time.time() - turns["pause"][0][0] + 3)) - stored()
        key = subprocess.check_output([PROGRAM, "keys", "add", options.key_file], text=True).strip()
        subprocess.run([PROGRAM, "keys", "activate", key], check=True)
        for _ in range(5):
            turn("resealing")
        resealing = node.ask("GET", "/keys")["resealing"]
    print(f"deleted about {deleted} payments, resealed {resealing['rows']}, finished at {resealing['finished_at']}")
    for name, spans in turns.items():
        times = [[taken for sent, taken in payments if start <= sent < end] for start, end in spans]
        for share in (0.5, 0.99):
            values = [quantile(turn, share) for turn in times]
            each = " ".join(f"{value:.2f}" for value in values)
            print(f"{name:9} p{share * 100:.0f} {statistics.median(values):6.2f} ms, the median of {each}")

    began = time.time()
    receipt = node.ask("POST", "/users/user-1/erasure")
    while not node.ask("GET", f"/erasures/{receipt['number']}")["complete"]:
        time.sleep(0.5)
    print(f"an erasure of {receipt['payments']} payments was complete after {time.time() - began:.0f} s")


if __name__ == "__main__":
    main()
