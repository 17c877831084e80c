#!/usr/bin/env python3
"""The pause when the leader is lost, beside that in a release. Runs `redoubt-chaos failover` with each in turns.

Other options go to that command, such as --only crash or --world 3. Of up to 99 rounds the p99 is the longest.
"""

import argparse
import json
import math
import subprocess
import sys
import tempfile
from collections import defaultdict
from pathlib import Path

from turns import PROGRAM, REPOSITORY, comparison, order, positive, released


def percentile(turns: list[list[float]], percent: int) -> float:
    pauses = sorted(pause for turn in turns for pause in turn)
    return pauses[math.ceil(len(pauses) * percent / 100) - 1]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, allow_abbrev=False)
    parser.add_argument("--release", default="0.2.0")
    parser.add_argument("--rounds", type=positive, default=10, help="of each kind in a turn")
    parser.add_argument("--turns", type=positive, default=5)
    options, others = parser.parse_known_args()
    if options.release.startswith(("0.1.", "0.2.")):
        others.append("--bare")
    found: dict[str, dict[str, list[list[float]]]] = defaultdict(lambda: defaultdict(list))
    faults: list[str] = []
    with tempfile.TemporaryDirectory(prefix="redoubt-failover-") as folder:
        programs = {options.release: released(options.release, Path(folder)), "new": PROGRAM}
        for turn in range(1, options.turns + 1):
            for name in order(programs, turn):
                print(f"turn {turn} of {options.turns}: {name}", file=sys.stderr)
                report = Path(folder, f"{name}-{turn}", "failover.json")
                command = [str(PROGRAM.with_name("redoubt-chaos")), "failover", f"--binary={programs[name]}"]
                command += [f"--rounds={options.rounds}", f"--seed={turn}", f"--output={report.parent}", *others]
                if subprocess.run(command, cwd=REPOSITORY, stdout=sys.stderr).returncode:
                    faults.append(f"turn {turn} of {name} has failed")
                if not report.exists():
                    sys.exit("\n".join(faults))
                for sample in json.loads(report.read_text()):
                    if not sample["pauses"]:
                        sys.exit(f"no round of {sample['kind']} had an effect")
                    found[sample["kind"]][name].append(sample["pauses"])
    for kind, pauses in found.items():
        new, old = pauses["new"], pauses[options.release]
        for percent in (50, 99):
            own, other = percentile(new, percent), percentile(old, percent)
            print(f"{kind:12} p{percent} in ms: {own:.1f}; {options.release} {other:.1f}; ratio {own / other:.2f}")
        print(
            f"{kind:12} longest of a turn: {comparison([max(t) for t in new], options.release, [max(t) for t in old])}"
        )
    sys.exit("\n".join(faults) or None)


if __name__ == "__main__":
    main()
