#!/usr/bin/env python3
"""How long the console's requests take while payments come in. Fills the cluster of REDOUBT_URLS first.

One payment in 50 becomes an alert, and a card test of 3,000 payments follows them.
The reference is the read of one alert by its id. Then single alerts are timed from their payment to the live stream,
beside the answer to that payment.
"""

import argparse
import http.client
import json
import os
import random
import ssl
import time
from collections.abc import Callable
from contextlib import closing

from load import CUSTOMERS, MERCHANTS, Connection, fill, parse_and_check_cluster, quantile, steady_load

WATCHED = MERCHANTS // 50
NEW_ALERT_LIMIT_MILLISECONDS = 1_000


def card_test() -> None:
    bot = {"amount": 1, "currency": "EUR", "merchant": "shop 0", "device_id": "bot", "ip": "192.0.2.1"}
    for first in range(0, 3_000, 1_000):
        lines = (json.dumps(bot | {"user_id": f"bot-{number}"}) for number in range(first, first + 1_000))
        Connection(0, "REDOUBT_INGEST_TOKEN").ask("POST", "/transactions/batch", "\n".join(lines))


def theft() -> str:
    """An alert with an approved payment in its case. Only such a case needs a search of the 90 days before."""
    name = f"thief-{time.time_ns()}"
    thief = {"user_id": name, "device_id": name, "amount": 20, "currency": "EUR"}
    for shop in (WATCHED, 0):
        Connection(0, "REDOUBT_INGEST_TOKEN").ask(
            "POST", "/transactions", json.dumps(thief | {"merchant": f"shop {shop}"})
        )
    return str(Connection().ask("GET", f"/alerts?user_id={name}&consistency=linearizable")["alerts"][0]["id"])


def new_alerts(rounds: int) -> tuple[list[float], list[float]]:
    """The milliseconds from each payment until its answer, and until its alert is in the stream."""
    address = os.environ["REDOUBT_URLS"].split()[0].removeprefix("https://")
    trust = ssl.create_default_context(cafile=os.environ["REDOUBT_CACERT"])
    till = Connection(0, "REDOUBT_INGEST_TOKEN")
    answered, streamed = [], []
    with closing(http.client.HTTPSConnection(address, context=trust, timeout=60)) as connection:
        connection.request("GET", "/alerts/stream", headers={"Authorization": f"Bearer {os.environ['REDOUBT_TOKEN']}"})
        stream = connection.getresponse()
        # The stream starts at the position of its first id.
        read_until(stream, "id:")
        for _ in range(rounds):
            name = f"live-{time.time_ns()}"
            body = json.dumps({"user_id": name, "amount": 20, "currency": "EUR", "merchant": "shop 0"})
            sent = time.monotonic()
            till.ask("POST", "/transactions", body)
            answered.append((time.monotonic() - sent) * 1_000)
            read_until(stream, name)
            streamed.append((time.monotonic() - sent) * 1_000)
    return answered, streamed


def read_until(stream: http.client.HTTPResponse, text: str) -> None:
    deadline = time.monotonic() + 60
    while text.encode() not in (line := stream.readline()):
        if not line or time.monotonic() > deadline:
            raise SystemExit(f"the stream of alerts, with status {stream.status}, has not brought {text}")


def requests(alert: str, attack: str, stolen: str, rule: str) -> dict[str, Callable[[], str]]:
    queue = "/alerts?limit=100&state=open&sort=score"
    cases = "/cases?limit=100&state=open&sort="
    return {
        "one alert (reference)": lambda: f"/alerts/{alert}",
        "queue": lambda: queue,
        "newest first": lambda: "/alerts?limit=100&state=open",
        "decision": lambda: f"{queue}&decision=block",
        "score": lambda: f"{queue}&min_score={random.random():.2f}",
        "rule": lambda: f"{queue}&rule={rule}",
        "rule without alerts": lambda: f"{queue}&rule=none_such",
        "amount": lambda: f"{queue}&min_amount={random.randrange(5, 95)}&currency=EUR",
        "merchant": lambda: f"{queue}&merchant=shop%20{random.randrange(WATCHED)}",
        "assignee": lambda: "/alerts?limit=100&sort=score&state=assigned&assignee=ada",
        "age": lambda: f"{queue}&older_than_minutes={random.randrange(1, 8)}",
        "rule, amount and age": lambda: f"{queue}&rule={rule}&min_amount=80&currency=EUR&older_than_minutes=1",
        "expected loss": lambda: "/alerts?limit=100&state=open&sort=expected_loss",
        "cases by score": lambda: f"{cases}score",
        "cases, newest first": lambda: f"{cases}newest",
        "cases by expected loss": lambda: f"{cases}expected_loss",
        "cases of a rule": lambda: f"{cases}score&rule={rule}",
        "cases of a merchant": lambda: f"{cases}score&merchant=shop%20{random.randrange(WATCHED)}",
        "a small case": lambda: f"/cases/{alert}",
        "a case with a payment": lambda: f"/cases/{stolen}",
        "the card test's case": lambda: f"/cases/{attack}",
        "counts": lambda: "/alerts/counts",
        "links of a customer": lambda: f"/links?user_id=user-{random.randrange(CUSTOMERS)}",
        "links of a device": lambda: f"/links?device_id=device-{random.randrange(CUSTOMERS // 2)}",
    }


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--payments", type=int, default=5_000_000, help="to post first")
    parser.add_argument("--rate", type=int, default=500, help="payments a second during the measurement")
    parser.add_argument("--rounds", type=int, default=100)
    options = parse_and_check_cluster(parser)

    watched = {"kind": "merchant", "entries": [f"shop {number}" for number in range(WATCHED)]}
    Connection().ask("PUT", "/lists/watched_merchants", json.dumps(watched), confirms=True)
    fill(options.payments)
    card_test()
    node = Connection()
    print(node.ask("GET", "/alerts/counts"))
    alert = node.ask("GET", "/alerts?limit=1&merchant=shop%201")["alerts"][0]
    began = time.time()
    attack = node.ask("GET", "/cases?user_id=bot-2999")["cases"][0]
    print(f"the first request for cases took {time.time() - began:.1f} s; {attack['alert_count']} alerts in one")
    paths = requests(alert["id"], attack["id"], theft(), alert["transaction"]["reasons"][0]["code"])
    times: dict[str, list[float]] = {name: [] for name in paths}
    began = time.time()
    with steady_load(options.rate, lanes=12) as payments:
        for _ in range(options.rounds):
            for name, path in paths.items():
                sent = time.time()
                node.ask("GET", path())
                times[name].append((time.time() - sent) * 1_000)
        answered, streamed = new_alerts(options.rounds)
    print(f"{len(payments) / (time.time() - began):.0f} payments a second came in")
    times["all lists of alerts"] = [ms for name in paths if "/alerts?" in paths[name]() for ms in times[name]]
    times["all lists of cases"] = [ms for name in paths if "/cases?" in paths[name]() for ms in times[name]]
    for name, values in times.items():
        print(
            f"{name:24} p50 {quantile(values, 0.5):6.1f}  p95 {quantile(values, 0.95):6.1f}  max {max(values):6.1f} ms"
        )
    print(
        f"a new alert is in the stream after p95 {quantile(streamed, 0.95):.1f} ms; its payment has an answer after "
        f"{quantile(answered, 0.95):.1f} ms; the limit is {NEW_ALERT_LIMIT_MILLISECONDS} ms"
    )


if __name__ == "__main__":
    main()
