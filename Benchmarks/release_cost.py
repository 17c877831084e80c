#!/usr/bin/env python3
"""The processor time of a payment beside that in a release. Starts a cluster of each version on this machine.

Each has its own standard rules and the model that ships with it. `redoubt bench budget` measures them in turns.
"""

import argparse
import json
import os
import shlex
import subprocess
import tempfile
from collections import defaultdict
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from turns import PROGRAM, REPOSITORY, comparison, order, positive, released


@contextmanager
def cluster(program: Path, scripts: Path, home: Path, offset: int) -> Iterator[dict[str, str]]:
    """Gives the environment of its clients."""
    environment = os.environ | {
        "REDOUBT_BINARY": str(program),
        "REDOUBT_HOME": str(home),
        "REDOUBT_PORT_OFFSET": str(offset),
    }
    try:
        # Version 0.2.0 gets its model only together with the sample.
        subprocess.run([scripts / "cluster/up"], env=environment, check=True, stdout=subprocess.DEVNULL)
        words = shlex.split((home / "env").read_text(), comments=True)
        yield environment | dict(word.split("=", 1) for word in words if "=" in word)
    finally:
        subprocess.run([scripts / "cluster/down", "--wipe"], env=environment, stdout=subprocess.DEVNULL)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--release", default="0.2.0")
    parser.add_argument("--seconds", type=positive, default=3, help="of single payments, and of batches, in a turn")
    parser.add_argument("--turns", type=positive, default=5, help="after one that does not count")
    parser.add_argument("--port-offset", type=int, default=8_000, help="of the first cluster; the second has 10 more")
    options = parser.parse_args()
    command = [str(PROGRAM), "bench", "budget", "--json", "--passes=1", f"--seconds={options.seconds}"]
    found: dict[str, dict[str, list[float]]] = defaultdict(lambda: defaultdict(list))
    with tempfile.TemporaryDirectory(prefix="redoubt-cost-", dir="/var/tmp") as path:
        folder = Path(path)
        # PostgreSQL may run as another user.
        folder.chmod(0o755)
        with (
            cluster(released(options.release, folder), folder, folder / "old", options.port_offset) as old,
            cluster(PROGRAM, REPOSITORY, folder / "new", options.port_offset + 10) as new,
        ):
            clusters = {"old": old, "new": new}
            for turn in range(options.turns + 1):
                for name in order(clusters, turn):
                    os.sync()
                    result = json.loads(subprocess.check_output(command, env=clusters[name]))
                    if "model" not in result["scoring"]:
                        raise SystemExit(f"the {name} cluster scores by {result['scoring']}")
                    for load in result["loads"]:
                        whole = load["nodes"] + load["parts"]["postgres"]
                        found[f"{load['name']}, nodes alone"][name].append(load["nodes"])
                        found[f"{load['name']}, with PostgreSQL"][name].append(whole)
    for what, times in found.items():
        print(f"{what:23} µs a payment: {comparison(times['new'][1:], options.release, times['old'][1:])}")


if __name__ == "__main__":
    main()
