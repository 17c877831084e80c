#!/usr/bin/env python3
"""Whether retention keeps up while the cluster stores all that it can, on a new cluster of REDOUBT_URLS.

All payments are expired when they come, and lie in the present month's partition, so each is deleted by itself. Turns
without retention are the reference, and leave the backlog for the next turn with it.
"""

import argparse
import os
import statistics
import subprocess
import threading
import time

from load import Connection, parse_and_check_cluster, payment

LANES = 3
BATCH = 2_000


class Flood:
    def __init__(self) -> None:
        self._posted = [0] * LANES
        self._stop = threading.Event()
        self._threads = [threading.Thread(target=self._post, args=(lane,)) for lane in range(LANES)]
        for thread in self._threads:
            thread.start()

    def _post(self, lane: int) -> None:
        connection = Connection(lane, "REDOUBT_INGEST_TOKEN")
        while not self._stop.is_set():
            lines = (payment(time.time() - 40 * 86_400) for _ in range(BATCH))
            connection.ask("POST", "/transactions/batch", "\n".join(lines))
            self._posted[lane] += BATCH

    def counts(self) -> tuple[int, int]:
        """The payments that were posted, and those of them that are gone."""
        posted = sum(self._posted)
        query = ["psql", os.environ["REDOUBT_DATABASES"].split()[0], "-XAtc", "SELECT transactions FROM ledger"]
        return posted, posted - int(subprocess.check_output(query))

    def rates(self, seconds: int) -> tuple[float, float]:
        # A pass begins within two seconds.
        time.sleep(3)
        before, began = self.counts(), time.monotonic()
        time.sleep(seconds)
        after, taken = self.counts(), time.monotonic() - began
        return (after[0] - before[0]) / taken, (after[1] - before[1]) / taken

    def stop(self) -> None:
        self._stop.set()
        for thread in self._threads:
            thread.join()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--seconds", type=int, default=12, help="of a turn")
    options = parse_and_check_cluster(parser)

    node, flood = Connection(), Flood()
    figures: dict[str, list[float]] = {"stored alone": [], "stored beside retention": [], "deleted": []}
    try:
        for _ in range(options.rounds):
            figures["stored alone"].append(flood.rates(options.seconds)[0])
            node.ask("PUT", "/retention", '{"days":30}', confirms=True)
            stored, deleted = flood.rates(options.seconds)
            node.ask("DELETE", "/retention")
            figures["stored beside retention"].append(stored)
            figures["deleted"].append(deleted)
    finally:
        flood.stop()
    for name, rates in figures.items():
        print(f"{name}: {statistics.median(rates):,.0f} a second ({min(rates):,.0f} to {max(rates):,.0f})")


if __name__ == "__main__":
    main()
