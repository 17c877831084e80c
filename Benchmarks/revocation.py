#!/usr/bin/env python3
"""How long a revocation takes until all nodes of REDOUBT_URLS refuse the token, while payments come in.

The reference, in turns with it, is a change of a list until all nodes show it. Four eyes must be off.
"""

import argparse
import os
import statistics
import time
from collections.abc import Callable

from load import Connection, parse_and_check_cluster, steady_load


def is_refused(node: Connection) -> bool:
    try:
        node.ask("GET", "/console/session")
    except RuntimeError as error:
        if "revoked" not in str(error):
            raise
        return True
    return False


def milliseconds_until(holds: Callable[[Connection], bool], nodes: list[Connection], began: float) -> float:
    for node in nodes:
        while not holds(node):
            if time.monotonic() > began + 30:
                raise RuntimeError("a node did not get the change within 30 s")
    return (time.monotonic() - began) * 1_000


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("token", help="a token that is revoked and lifted again; not that of the payments")
    parser.add_argument("--rate", type=int, default=200, help="payments a second during the measurement")
    parser.add_argument("--rounds", type=int, default=50)
    options = parse_and_check_cluster(parser)

    os.environ["REDOUBT_REVOKED_TOKEN"] = options.token
    numbers = range(len(os.environ["REDOUBT_URLS"].split()))
    operators = [Connection(number) for number in numbers]
    holders = [Connection(number, "REDOUBT_REVOKED_TOKEN") for number in numbers]
    times: dict[str, list[float]] = {"revocation": [], "list": []}

    def has_list(node: Connection) -> bool:
        return any(found["name"] == "benchmark" for found in node.ask("GET", "/lists?consistency=local")["lists"])

    with steady_load(options.rate):
        for turn in range(options.rounds):
            asked = operators[turn % len(operators)]
            began = time.monotonic()
            receipt = asked.ask("POST", "/revocations", f'{{"token":"{options.token}"}}')
            times["revocation"].append(milliseconds_until(is_refused, holders, began))
            asked.ask("DELETE", f"/revocations/tokens/{receipt['token_id']}")
            began = time.monotonic()
            asked.ask("PUT", "/lists/benchmark", '{"kind":"user"}')
            times["list"].append(milliseconds_until(has_list, operators, began))
            asked.ask("DELETE", "/lists/benchmark")
            milliseconds_until(lambda node: not has_list(node), operators, time.monotonic())
    for name, values in times.items():
        print(f"{name:10} {statistics.median(values):6.1f} ms, from {min(values):.1f} to {max(values):.1f}")
    print(f"ratio {statistics.median(times['revocation']) / statistics.median(times['list']):.2f}")


if __name__ == "__main__":
    main()
