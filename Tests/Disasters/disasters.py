"""The program behind chaos/disasters; docs/internals/faults.md describes it."""

from __future__ import annotations

import argparse
import shlex
import shutil
import signal
import sys
import tempfile
import traceback
from collections.abc import Iterable
from contextlib import ExitStack
from itertools import islice, takewhile
from pathlib import Path
from random import Random

from catalogue import KINDS, draw_rounds, draw_short
from evidence import save_evidence
from journal import STEPS, elapsed_seconds, step
from programs import REPOSITORY
from restore_checks import check_aftermath
from world import World


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser("chaos/disasters", description="Causes disasters, and restores after each.")
    parser.add_argument("--seed", type=int, required=True, help="decides the disasters and the workload")
    length = parser.add_mutually_exclusive_group()
    length.add_argument("--minutes", type=float, help="begin disasters for so long; default: each kind once")
    length.add_argument("--count", type=int, help="so many disasters")
    length.add_argument("--short", action="store_true", help="recover-behind and one more")
    parser.add_argument("--only", nargs="+", action="extend", choices=KINDS, metavar="KIND", help=", ".join(KINDS))
    parser.add_argument("--output", type=Path, default=REPOSITORY / "chaos-runs", help="for the logs of a failed run")
    options = parser.parse_args()
    if any(value is not None and not value > 0 for value in (options.minutes, options.count)):
        parser.error("--minutes and --count must be above 0")
    return options


def sequence(options: argparse.Namespace) -> Iterable[str]:
    kinds = options.only or list(KINDS)
    if options.short:
        return draw_short(options.seed, kinds)
    rounds = draw_rounds(options.seed, kinds)
    if options.minutes:
        end = elapsed_seconds() + 60 * options.minutes
        return takewhile(lambda _: elapsed_seconds() < end, rounds)
    return islice(rounds, options.count or len(kinds))


def run_disasters(options: argparse.Namespace, logs: Path, begun: list[str]) -> None:
    with ExitStack() as clean_up:
        world = World(options.seed, logs, clean_up)
        try:
            world.start()
            for number, kind in enumerate(sequence(options), 1):
                begun.append(kind)
                step(f"== disaster {number}: {kind}")
                KINDS[kind](world, Random(f"{options.seed} disaster {number}"))
                check_aftermath(world, Random(f"{options.seed} aftermath {number}"))
                print(f"passed: {number} {kind}", flush=True)
        except Exception:
            save_evidence(world, logs)
            # A node that has ended explains a failed request or script better than their own error does.
            world.cluster.check_running()
            world.spare.check_running()
            raise


def main() -> int:
    options = parse_options()
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, signal.default_int_handler)
    options.output.mkdir(parents=True, exist_ok=True)
    logs = Path(tempfile.mkdtemp(prefix=f"disasters-{options.seed}-", dir=options.output))
    begun: list[str] = []
    try:
        run_disasters(options, logs, begun)
    except (Exception, KeyboardInterrupt) as error:
        (logs / "steps.txt").write_text("\n".join([*STEPS, traceback.format_exc()]))
        command = ["chaos/disasters", "--seed", str(options.seed)]
        command += ["--short"] if options.short else ["--count", str(max(1, len(begun)))]
        command += ["--only", *options.only] if options.only else []
        print(f"FAIL: {error if isinstance(error, AssertionError) else repr(error)}")
        print(f"Disasters: {', '.join(begun) or 'none'}\nSteps and logs: {logs}\nTo repeat it: {shlex.join(command)}")
        return 1
    shutil.rmtree(logs)
    print(f"PASS: {len(begun)} disasters in {elapsed_seconds():.0f} s")
    return 0


if __name__ == "__main__":
    sys.exit(main())
