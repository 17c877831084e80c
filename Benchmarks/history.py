#!/usr/bin/env python3
"""What backup, verify, replace and restore cost as history grows, on a new cluster that it makes and removes.

The references are the smallest size for backup and verify, `pg_dump | pg_restore` for replace, and pauses for latency.
The first payments are posted, so that the replicated state is full. Then each PostgreSQL copies them under new ids,
in the same month. The copies have real sizes and indexes, but their bodies do not open, so a replaced node does not
fill its table of links afterwards. Plan 3.5 GB of disk a million.
"""

import argparse
import json
import os
import shutil
import statistics
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, nullcontext, suppress
from pathlib import Path
from typing import Any

from load import fill, quantile, steady_load

ROOT = Path(__file__).resolve().parent.parent
PROGRAM = os.environ.setdefault("REDOUBT_BINARY", str(ROOT / ".build/release/redoubt"))
LONG = ("--timeout", "86400")
# What the default retention keeps of five weeks.
KEPT = 38
# A limit on the rate of backups would hide what they cost.
SETTINGS = "learning: { enabled: false }\nbackup: { full_minutes: 44640, bytes_per_second: 1073741824 }\n"


def run(*words: object) -> str:
    return subprocess.run(list(map(str, words)), stdout=subprocess.PIPE, text=True, check=True).stdout.strip()


def redoubt(*words: object) -> Any:
    return json.loads(run(PROGRAM, *words, "--json"))


def database(node: int) -> str:
    return os.environ["REDOUBT_DATABASES"].split()[node - 1]


def nodes() -> range:
    return range(1, len(os.environ["REDOUBT_DATABASES"].split()) + 1)


def sql(node: int, script: str) -> str:
    return run("psql", database(node), "-XAtqc", script)


def seconds(work: Callable[..., object], *arguments: object) -> float:
    began = time.monotonic()
    work(*arguments)
    return time.monotonic() - began


def show(name: str, values: list[float], reference: list[float] | None = None) -> None:
    middle = statistics.median(values)
    ratio = f"  ratio {middle / statistics.median(reference):.2f}" if reference else ""
    print(f"  {name:28} {middle:9.2f}  ({min(values):.2f} to {max(values):.2f}){ratio}", flush=True)


def start(home: Path, script: str, *options: object, settings: str = SETTINGS) -> None:
    home.mkdir(exist_ok=True)
    (home / "extra.yaml").write_text(settings)
    os.environ["REDOUBT_HOME"] = str(home)
    run(ROOT / "cluster" / script, *options)
    variables = run("bash", "-c", 'source "$0" && env -0', home / "env").split("\0")
    os.environ.update(line.split("=", 1) for line in variables if line.startswith("REDOUBT_"))


def grow(payments: int) -> None:
    """The copies get ids of this moment, which lie behind all stored ones."""
    redoubt("verify", *LONG)
    columns = sql(
        1,
        "SELECT string_agg(quote_ident(attname), ',' ORDER BY attnum) FROM pg_attribute "
        "WHERE attrelid = 'transactions'::regclass AND attnum > 1",
    )
    while (stored := int(sql(1, "SELECT transactions FROM ledger"))) < payments:
        count = min(payments - stored, stored, 1_000_000)
        # Links are keyed by entry and position, so each copy needs a position of its own.
        copied = columns.replace('"position"', f"{stored} + n")
        prefix = f"{int(time.time() * 1_000):012x}"
        script = f"""
            INSERT INTO transactions SELECT ('{prefix}' || lpad(to_hex(n), 20, '0'))::uuid, {copied}
            FROM (SELECT *, row_number() OVER (ORDER BY id) n FROM transactions ORDER BY id LIMIT {count}) t;
            UPDATE ledger SET transactions = transactions + {count}"""
        with ThreadPoolExecutor(3) as pool:
            list(pool.map(sql, nodes(), [script] * 3))
    for node in nodes():
        sql(node, "VACUUM ANALYZE transactions")


def pass_an_hour(payments: int) -> None:
    fill(payments)
    # The last ten seconds before the last entry are always read again.
    time.sleep(11)
    fill(1)


def hourly(options: argparse.Namespace) -> dict[str, list[float]]:
    pass_an_hour(1)
    show("verify --full, s", [seconds(redoubt, "verify", "--full", *LONG)])
    show("backup of the growth, s", [seconds(redoubt, "backup", "now", *LONG)])
    found: dict[str, list[float]] = {"backup, s": [], "backup, MB": [], "verify, s": []}
    for _ in range(options.rounds):
        pass_an_hour(options.hour)
        found["backup, s"].append(seconds(redoubt, "backup", "now", *LONG))
        full = redoubt("backup", "list")["full_backups"][-1]
        found["backup, MB"].append(full["written_bytes"] / 1e6)
        # One node has taken no part in the backup, and reads the whole hour now.
        found["verify, s"].append(seconds(redoubt, "verify", *LONG))
    whole = full["bytes"] / 1e6
    show("one full copy, MB", [whole])
    show(f"{KEPT} backups, MB, calculated", [whole + (KEPT - 1) * each for each in found["backup, MB"]], [whole])
    return found


def dump_and_restore(source: int, node: int) -> float:
    copy = database(node) + "_scratch"
    run("psql", copy, "-Xqc", "SET client_min_messages = warning; DROP SCHEMA public CASCADE; CREATE SCHEMA public")
    pipe = 'set -o pipefail; pg_dump -Fc -Z0 "$0" | pg_restore --no-owner --no-acl -d "$1"'
    return seconds(run, "bash", "-c", pipe, database(source), copy)


def stopped(node: int, script: str, *arguments: object) -> None:
    """Stops the node and its PostgreSQL, and runs the script."""
    stop = 'source "$0/lib.sh"; source "$0/nodes.sh"; stop_node "$1"; stop_postgres "$1"'
    run("bash", "-ec", f"{stop}; {script}", ROOT / "cluster", node, *arguments)


@contextmanager
def apart(node: int, disk: Path) -> Iterator[None]:
    """Stands in for a machine of the node's own: it has another disk, and the processor time that the others leave."""
    folder, is_over = Path(os.environ["REDOUBT_HOME"], f"node-{node}"), threading.Event()

    def lower_priorities() -> None:
        while not is_over.wait(0.5):
            with suppress(FileNotFoundError, ProcessLookupError, IndexError, subprocess.CalledProcessError):
                server = (folder / "postgres/postmaster.pid").read_text().split()[0]
                for pid in (*run("pgrep", "-P", server).split(), (folder / "pid").read_text().strip()):
                    # Linux shares the processors between sessions, and each of these processes has its own.
                    Path(f"/proc/{pid}/autogroup").write_text("19")

    def move(script: str, place: str) -> None:
        stopped(node, f'{script}; "$0/start" "$1"', folder, place)

    with tempfile.TemporaryDirectory(dir=disk) as place, ThreadPoolExecutor(1) as pool:
        os.chmod(place, 0o711)
        move('mv "$2" "$3/node"; ln -s "$3/node" "$2"', place)
        lowering = pool.submit(lower_priorities)
        try:
            yield
        finally:
            is_over.set()
            move('rm "$2"; mv "$3/node" "$2"', place)
        lowering.result()


def replacements(options: argparse.Namespace) -> None:
    # The log is gone after an erasure, so a new node needs a snapshot.
    redoubt("users", "erase", "nobody")
    urls = os.environ["REDOUBT_URLS"]
    found: dict[str, list[float]] = {"dump": [], "replace": [], "pause": [], "beside": [], "dumping": []}
    for _ in range(options.rounds):
        redoubt("cluster", "transfer", "--to", 1)
        os.environ["REDOUBT_URLS"] = " ".join(urls.split()[:2])
        with steady_load(options.rate) as payments:
            os.environ["REDOUBT_URLS"] = urls
            found["dump"].append(dump_and_restore(1, 3))
            dumped = time.time()
            # Before the pause: deleting the files holds up the disk.
            stopped(3, 'wipe_node "$1"; sync')
            paused = time.time()
            time.sleep(options.pause)
            began = time.time()
            found["replace"].append(seconds(run, ROOT / "cluster/replace", 3))
        found["dumping"].append(quantile([taken for sent, taken in payments if sent < dumped], 0.99))
        found["pause"].append(quantile([taken for sent, taken in payments if paused <= sent < began], 0.99))
        found["beside"].append(quantile([taken for sent, taken in payments if sent >= began], 0.99))
        print("  a round:", ", ".join(f"{name} {values[-1]:.1f}" for name, values in found.items()), file=sys.stderr)
    show("pg_dump | pg_restore, s", found["dump"])
    show("replace, s", found["replace"], found["dump"])
    show("p99 in pauses, ms", found["pause"])
    show("p99 beside pg_dump, ms", found["dumping"], found["pause"])
    show("p99 beside replace, ms", found["beside"], found["pause"])
    print("  the nodes are equal:", redoubt("verify", "--full", *LONG)["equal"], flush=True)


def restores(folder: Path, rounds: int) -> None:
    home, times = folder / "cluster", []
    source = ("--from", folder / "backups", "--keys", home / "keys")
    run(ROOT / "cluster/down")
    for number in range(rounds):
        name = (home / "cluster-id").read_text().strip()
        times.append(seconds(start, folder / f"restored-{number}", "restore", *source, "--cluster", name))
        run(ROOT / "cluster/down", "--wipe")
    show("restore of three nodes, s", times)
    start(home, "up", "--no-sample")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--millions", type=float, nargs="+", default=[1, 10, 30], help="stored payments")
    parser.add_argument("--replace-at", type=float, nargs="*", default=[10], help="some of these sizes")
    parser.add_argument("--restore-at", type=float, nargs="*", default=[1], help="likewise")
    parser.add_argument("--posted", type=int, default=1_000_000, help="payments that are no copies")
    parser.add_argument("--hour", type=int, default=20_000, help="payments between two backups")
    parser.add_argument("--rate", type=int, default=200, help="payments a second beside a replacement")
    parser.add_argument("--pause", type=int, default=60, help="seconds before each replacement")
    parser.add_argument("--apart", type=Path, help="a folder on another disk for the replaced node; needs root")
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--one-node", action="store_true", help="needs half the disk; replaces and restores nothing")
    options = parser.parse_args()

    folder = Path(tempfile.mkdtemp(prefix="redoubt-history."))
    folder.chmod(0o711)
    print(f"Medians of {options.rounds}, with the lowest and the highest, in {folder}", file=sys.stderr)
    try:
        start(folder / "cluster", "up", "--no-sample", "--backup", folder / "backups")
        if options.one_node:
            options.replace_at = options.restore_at = []
            for node in (3, 2):
                start(folder / "cluster", "remove", node)
        fill(min(options.posted, int(min(options.millions) * 1e6)))
        reference: dict[str, list[float]] = {}
        for millions in sorted(options.millions):
            print(f"{millions:g} million payments", flush=True)
            grow(int(millions * 1e6))
            for name, values in hourly(options).items():
                show(name, values, reference.setdefault(name, values))
            if millions in options.restore_at:
                restores(folder, options.rounds)
            if millions in options.replace_at:
                with apart(3, options.apart) if options.apart else nullcontext():
                    replacements(options)
    finally:
        run(ROOT / "cluster/down", "--wipe")
        shutil.rmtree(folder)


if __name__ == "__main__":
    main()
