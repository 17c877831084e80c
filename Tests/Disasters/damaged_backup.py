"""A file of the backup is damaged or lost. No restore may then be wrong, and the next backup must heal it."""

from __future__ import annotations

from pathlib import Path
from random import Random

from journal import step
from restore_checks import check_restore
from world import World


def damage_backup(folder: str, world: World, chance: Random) -> None:
    cluster = world.cluster
    harm = chance.choice(["delete", "truncate", "flip a bit of"])
    always_verifies = chance.random() < 0.5
    earlier = world.ship()
    file = chance.choice(_write_needed_files(world, folder))
    step(f"{harm} {file.relative_to(world.target)}")
    _damage(file, harm, chance)

    # Only a restore to an entry before an erasure needs that erasure's file.
    if folder == "erasures":
        output = check_restore(world, earlier.restored(world.work.model), earlier.index, may_refuse=True)
    else:
        output = check_restore(world, world.work.model, may_refuse=True)
    # The name of a missing piece or erasure is known only in part.
    sign = folder.removesuffix("s") if harm == "delete" and folder in ("pieces", "erasures") else file.name
    if always_verifies or file.name not in output:
        step("verify the backup")
        is_sound, output = cluster.attempt("backup", "verify", "--level", "blocks")
        # No other file names the newest full backup.
        if (folder, harm) != ("full", "delete"):
            assert not is_sound and sign in output, f"backup verify does not name the file: {output}"

    step("heal it with a full backup")
    world.forget_moments()
    cluster.redoubt("backup", "now")
    if folder in ("erasures", "log"):
        # Pruning may have taken this moment. Otherwise the later erasure and hold must be repeated.
        check_restore(world, earlier.restored(world.work.model), earlier.index, may_refuse=True)


def _write_needed_files(world: World, folder: str) -> list[Path]:
    """Names don't show which files a restore needs, but it needs those that have just been written."""
    before = world.backup_files()
    world.work.use_features()
    if folder != "log":
        step("make a full backup, to damage it")
        world.cluster.redoubt("backup", "now")
    world.ship()
    written = world.backup_files() - before
    # Only the next log file shows that one is missing.
    world.ship()
    files = sorted(file for file in written if file.parent.name == folder and file.exists())
    assert files, f"the cluster has written no file in {folder}"
    return files


def _damage(file: Path, harm: str, chance: Random) -> None:
    content = bytearray(file.read_bytes())
    offset = int(chance.random() * len(content))
    file.unlink()
    if harm == "truncate":
        file.write_bytes(content[:offset])
    elif harm != "delete":
        content[offset] ^= 1
        file.write_bytes(content)
