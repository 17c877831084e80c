#!/usr/bin/env python3
"""What a client at ten times its rate costs the others, on the cluster of REDOUBT_URLS.

The nodes need `client_limits: { subjects: { local-operator: RATE } }`. That subject, of REDOUBT_TOKEN, posts batches to
all nodes and ignores Retry-After. It takes turns at its rate, which is the reference, and at ten times that. The
first second of a turn does not count: in it the client may spend the allowance that it has saved.

Then it times health checks beside 1,024 idle connections without a token, in turns with none.
"""

import argparse
import multiprocessing
import os
import resource
import socket
import statistics
import time
from concurrent.futures import ProcessPoolExecutor
from contextlib import ExitStack

from load import Connection, median_ratio, parse_and_check_cluster, payment, quantile, steady_load

IDLE_CONNECTIONS = 1_024
HEALTH_LIMIT_MILLISECONDS = 100


def post(node: int, lines: int, rate: int, start: float, end: float) -> tuple[int, int]:
    """Returns the payments that were sent, and those that were taken."""
    connection = Connection(node)
    bodies = ["\n".join(payment(start) for _ in range(lines)) for _ in range(50)]
    sent = taken = 0
    while (due := start + sent / rate) < end and time.time() < end:
        time.sleep(max(0, due - time.time()))
        status, answer = connection.ask_once("POST", "/transactions/batch", bodies[sent // lines % len(bodies)])
        if status not in (202, 429):
            raise RuntimeError(f"{status} {answer.decode()}")
        sent += lines
        taken += lines * (status == 202)
    return sent, taken


def health_check(idle_connections: int) -> float:
    """Milliseconds at the first node, with a new connection."""
    host, _, port = os.environ["REDOUBT_URLS"].split()[0].removeprefix("https://").rpartition(":")
    with ExitStack() as stack:
        for _ in range(idle_connections):
            stack.enter_context(socket.create_connection((host, int(port))))
        # The node accepts or closes the connections meanwhile.
        time.sleep(0.5)
        began = time.monotonic()
        Connection().ask("GET", "/health/live")
        return (time.monotonic() - began) * 1_000


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--limit", type=int, default=500, help="the RATE of the nodes' configuration")
    parser.add_argument("--batch", type=int, default=100, help="payments in a request of the limited client")
    parser.add_argument("--rate", type=int, default=300, help="single payments a second of the others")
    parser.add_argument("--seconds", type=int, default=3, help="of a turn")
    parser.add_argument("--rounds", type=int, default=40)
    options = parse_and_check_cluster(parser)

    turns: dict[int, list[tuple[float, float, int, int]]] = {1: [], 10: []}
    with ProcessPoolExecutor(3, multiprocessing.get_context("spawn")) as pool, steady_load(options.rate) as others:
        for factor in [1, 10] * options.rounds:
            start = time.time() + 1
            end = start + options.seconds
            # In both turns the nodes take their batches one after the other.
            starts = [start + node * options.batch / options.limit / 3 for node in range(3)]
            lanes = [pool.submit(post, n, options.batch, factor * options.limit, starts[n], end) for n in range(3)]
            sent, taken = map(sum, zip(*(lane.result() for lane in lanes), strict=True))
            if factor > 1 and taken == sent:
                raise SystemExit("the nodes refused nothing: they need client_limits")
            turns[factor].append((start + 1, end, sent, taken))

    tails: dict[int, list[float]] = {}
    for factor, spans in turns.items():
        tails[factor] = [quantile([ms for at, ms in others if start <= at < end], 0.99) for start, end, _, _ in spans]
        seconds = 3 * options.seconds * options.rounds
        print(
            f"{factor:2} x its rate: {sum(span[2] for span in spans) / seconds:5.0f} sent and "
            f"{sum(span[3] for span in spans) / seconds:4.0f} taken a second and node; p99 of the others "
            f"{statistics.median(tails[factor]):.2f} ms ({min(tails[factor]):.2f} to {max(tails[factor]):.2f})"
        )
    print(median_ratio(tails[10], tails[1]))

    most_files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most_files, most_files))
    pairs = [(health_check(IDLE_CONNECTIONS), health_check(0)) for _ in range(5)]
    crowded, alone = map(statistics.median, zip(*pairs, strict=True))
    print(
        f"a health check takes {crowded:.1f} ms beside {IDLE_CONNECTIONS} idle connections, and {alone:.1f} ms "
        f"without them; the limit is {HEALTH_LIMIT_MILLISECONDS} ms"
    )


if __name__ == "__main__":
    main()
