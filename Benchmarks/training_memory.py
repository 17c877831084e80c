#!/usr/bin/env python3
"""The peak memory of `redoubt train --node` as history grows, on a node that it makes and removes.

The payments are a year of generated customers with their labels. The smallest size is the reference. Plan 1.5 GB of
disk a million.
"""

import argparse
import itertools
import json
import os
import shutil
import subprocess
import tempfile
from pathlib import Path

from history import PROGRAM, ROOT, run, sql, start

DAYS = 360
SETTINGS = "learning: { enabled: false }\n"


def train(folder: Path) -> tuple[float, str]:
    """Returns the peak in MiB, and what the model has learned from."""
    command = [
        PROGRAM,
        "train",
        "--node",
        f"{folder}/cluster/node-1/node.yaml",
        "--output",
        f"{folder}/model",
        "--json",
    ]
    with (folder / "report").open("w") as output:
        process = subprocess.Popen(command, stdout=output)
        _, status, usage = os.wait4(process.pid, 0)
    if status:
        raise SystemExit("the training failed")
    report = json.loads((folder / "report").read_text())
    return (usage.ru_maxrss / 1024, f"{report['rows']} rows, {report['frauds']} frauds, {report['seconds']} s")


def measure(folder: Path, sizes: list[int]) -> None:
    # A customer pays about once a day.
    run(PROGRAM, "simulate", "--users", sizes[-1] // 340, "--days", DAYS, "--output", folder / "all.csv")
    peaks: list[float] = []
    with (folder / "all.csv").open() as rows:
        header = next(rows)
        for before, size in itertools.pairwise([0, *sizes]):
            with (folder / "part.csv").open("w") as part:
                part.write(header)
                part.writelines(itertools.islice(rows, size - before))
            run(PROGRAM, "import", folder / "part.csv")
            # It waits until PostgreSQL has everything.
            run(PROGRAM, "verify", "--timeout", 86400)
            peak, detail = train(folder)
            peaks.append(peak)
            stored = sql(1, "SELECT transactions FROM ledger")
            print(f"{stored:>9} payments: {peak:.0f} MiB, ratio {peak / peaks[0]:.2f} ({detail})", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--millions", type=float, nargs="+", default=[1, 10], help="stored payments")
    sizes = sorted(int(millions * 1e6) for millions in parser.parse_args().millions)
    folder = Path(tempfile.mkdtemp(prefix="redoubt-training."))
    folder.chmod(0o711)
    try:
        start(folder / "cluster", "up", "--no-model", settings=SETTINGS)
        for node in (3, 2):
            start(folder / "cluster", "remove", node, settings=SETTINGS)
        measure(folder, sizes)
    finally:
        run(ROOT / "cluster/down", "--wipe")
        shutil.rmtree(folder)


if __name__ == "__main__":
    main()
