"""Restores the backup into the spare node, starts that node, and compares it with the model.

Nothing here asks for a full backup: a new one would cover up a log that has forked or lacks entries.
"""

from __future__ import annotations

from random import Random

from comparison import compare
from journal import step
from model import Model
from world import World


def check_restore(world: World, expected: Model, goal: int | str | None = None, may_refuse: bool = False) -> str:
    """Returns what the restore printed. Even one that may refuse must be right if it succeeds."""
    what = f"restore to {goal or 'the newest entry'}"
    step(f"check a {what}: {len(expected.payments)} payments")
    spare = world.spare
    spare.shell(
        'rm -rf "$(node_directory 1)/data";'
        'psql "$(database_uri 1)" -Xqc "DROP SCHEMA public CASCADE" -c "CREATE SCHEMA public"'
    )
    source = ["--from", world.target, "--key", world.keys / "backup.key", "--cluster", world.cluster.name]
    options = ["--to", goal] if goal else []
    has_succeeded, output = spare.attempt("restore", "--config", spare.home / "node-1/node.yaml", *source, *options)
    with (spare.home / "node-1/restore.log").open("a") as log:
        print(f"-- {what}\n{output}", file=log)
    if not has_succeeded:
        assert may_refuse, f"the {what} failed: {output}"
        step(f"it refuses: {output.splitlines()[-1]}")
        return output
    spare.start(1)
    spare.wait_healthy()
    compare(f"the {what}", spare, expected)
    spare.kill(1)
    return output


def check_earlier_restore(world: World, chance: Random) -> None:
    """Pruning decides how far back the backup reaches, so the moment must follow a listed full backup."""
    listed = [full["index"] for full in world.cluster.redoubt("backup", "list")["full_backups"]]
    usable = [index for index in listed if index >= world.sound_from]
    assert usable, f"no full backup since entry {world.sound_from} is listed: {listed}"
    moments = [moment for moment in world.moments[:-1] if moment.index >= min(usable)]
    if moments:
        moment = chance.choice(moments)
        check_restore(world, moment.restored(world.work.model), moment.index)


def check_aftermath(world: World, chance: Random) -> None:
    """After every disaster the cluster works, its backup is right, and its nodes are right and equal."""
    step("wait for healthy nodes, and use all features")
    world.cluster.wait_healthy()
    world.moments.append(world.work.mark())
    world.work.use_features()
    world.ship()
    check_restore(world, world.work.model)
    if chance.random() < 0.4:
        check_earlier_restore(world, chance)
    # Only now, because a verification makes the leader ship at once.
    step("check the running cluster")
    compare("the running cluster", world.cluster, world.work.model)
    world.cluster.redoubt("verify", "--full")
    world.cluster.check_running()
