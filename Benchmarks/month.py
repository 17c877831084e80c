#!/usr/bin/env python3
"""How long the deletion of the oldest month takes, and what it costs payments. It deletes payments.

The first node of REDOUBT_URLS must have a past from growth.py. Each round drops a month, between two pauses
that are the reference. docs/internals/benchmarks.md has the commands.
"""

import argparse
import json
import os
import time
from datetime import UTC, date, datetime, timedelta

from growth import sql
from load import Connection, quantile, steady_load, wait_until_applied

# One payment in 100 becomes an alert, and one in 500 has the label `fraud`, which keeps it.
ATTACHMENTS = """
    CREATE TEMPORARY TABLE chosen AS SELECT *, {offset} + row_number() OVER () AS number FROM (
        SELECT id, user_key, occurred_at FROM {table} TABLESAMPLE BERNOULLI (1)) t;
    INSERT INTO alerts SELECT id, 0, number, user_key, 'review', 0.5, occurred_at, 'dismissed', NULL, 0, NULL
        FROM chosen;
    INSERT INTO alert_search SELECT id, 0, number, occurred_at, user_key, 'review', 0.5, 'dismissed', NULL,
        number % 4000, NULL, 'EUR', 100, 1, '{{}}', 0 FROM chosen;
    INSERT INTO labels SELECT id, 0, number, 'fraud', NULL, 'benchmark', occurred_at FROM chosen WHERE number % 5 = 0;
    ANALYZE alerts, alert_search, labels
"""


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=1, help="months to delete")
    parser.add_argument("--rate", type=int, default=200, help="payments a second during the measurement")
    parser.add_argument("--seconds", type=int, default=30, help="of a pause")
    options = parser.parse_args()
    database, node = os.environ["REDOUBT_DATABASES"].split()[0], Connection()

    def stored() -> int:
        return int(sql(database, "SELECT transactions FROM ledger"))

    def pause() -> None:
        """Asks the database as often as the wait for a deletion does."""
        for _ in range(options.seconds):
            stored()
            time.sleep(1)

    oldest = "SELECT (min(day) AT TIME ZONE 'UTC')::date FROM payment_days"
    months = [date.fromisoformat(sql(database, oldest)).replace(day=1)]
    for _ in range(options.rounds):
        sql(database, ATTACHMENTS.format(table=f"transactions_{months[-1]:%Y_%m}", offset=months[-1].month * 1_000_000))
        months.append((months[-1] + timedelta(31)).replace(day=1))

    for end in months[1:]:
        before, file = stored(), f"SELECT pg_relation_filenode('transactions_{end - timedelta(1):%Y_%m}')"
        old, days = sql(database, file), (datetime.now(UTC).date() - end).days
        # A leader whose PostgreSQL pauses hands over, and the others have no past.
        if node.ask("GET", "/cluster")["leader"] != 1:
            node.ask("POST", "/cluster/leader", json.dumps({"target": 1}))
        with steady_load(options.rate) as payments:
            time.sleep(3)
            pause()
            began = time.time()
            node.ask("PUT", "/retention", json.dumps({"days": days, "fraud_days": 1_825}))
            while sql(database, file) == old:
                time.sleep(1)
            node.ask("DELETE", "/retention")
            wait_until_applied()
            ended = time.time()
            pause()
        print(f"{before - stored() + len(payments):,} of {before:,} payments were deleted in {ended - began:.1f} s")
        spans = {
            "before": (began - options.seconds, began),
            "meanwhile": (began, ended),
            "afterwards": (ended, ended + options.seconds),
        }
        for name, (start, stop) in spans.items():
            times = [taken for sent, taken in payments if start <= sent < stop]
            print(f"  {name:10} p50 {quantile(times, 0.5):.1f} ms, p99 {quantile(times, 0.99):.1f} ms")


if __name__ == "__main__":
    main()
