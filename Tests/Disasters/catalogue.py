"""The kinds of disasters, and their order for a seed. Each begins and ends with three running nodes."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from functools import partial
from random import Random

from clock_jumps import jump_all_clocks, jump_one_clock
from damaged_backup import damage_backup
from damaged_database import change_rows, spoil_heap, spoil_index
from lost_cluster import found_again, restore
from lost_disk import replace
from lost_majority import recover_behind, recover_current
from world import World

KINDS: dict[str, Callable[[World, Random], None]] = {
    "recover-behind": recover_behind,
    "recover": recover_current,
    "founding": found_again,
    "restore": restore,
    "replace": replace,
    "rows": change_rows,
    "heap-page": spoil_heap,
    "index-page": spoil_index,
    "backup-pieces": partial(damage_backup, "pieces"),
    "backup-parts": partial(damage_backup, "parts"),
    "backup-full": partial(damage_backup, "full"),
    "backup-log": partial(damage_backup, "log"),
    "backup-erasures": partial(damage_backup, "erasures"),
    "one-clock": jump_one_clock,
    "all-clocks": jump_all_clocks,
}


def draw_short(seed: int, kinds: Sequence[str]) -> list[str]:
    """The recovery comes last: after new members have joined, `replace` waits a minute for the purge of the log."""
    return [Random(seed).choice(kinds), "recover-behind"]


def draw_rounds(seed: int, kinds: Sequence[str]) -> Iterator[str]:
    """Each round has all kinds in another order, so that a long run misses none."""
    chance = Random(seed)
    while True:
        yield from chance.sample(kinds, len(kinds))
