"""Wall clocks jump, and are corrected."""

from __future__ import annotations

from datetime import UTC, datetime, timedelta
from random import Random
from time import sleep

from clusters import NODES
from journal import step
from restore_checks import check_restore
from world import World


def jump_one_clock(world: World, chance: Random) -> None:
    """The node with the wrong clock then becomes the only one of a majority that can win an election."""
    cluster = world.cluster
    node = chance.choice(cluster.by_role())
    # Further back, the certificates might not be valid yet. 100 days ahead, retention would delete everything.
    seconds = chance.choice([-5, 5, 3_600, 100 * 86_400])
    step(f"move the clock of {cluster.describe(node)} by {seconds} s")
    world.clocks.set_ahead(seconds, node)
    cluster.wait(f"node {node} shows a problem of the kind clock", lambda: "clock" in cluster.problems(node))
    cluster.wait("another node leads", lambda: cluster.leader() != node)
    world.work.use_features()

    leader, behind = (other for other in cluster.by_role() if other != node)
    step(f"let node {behind} miss an entry, and kill the leader")
    cluster.kill(behind)
    world.work.pay(5, leader)
    cluster.kill(leader)
    cluster.start(behind)
    step(f"node {cluster.leader()} leads")
    world.work.pay(5, behind)

    step(f"correct the clock, and start node {leader}")
    world.clocks.set_ahead(0, node)
    cluster.start(leader)


def jump_all_clocks(world: World, chance: Random) -> None:
    """The time of entries never falls, so it stays ahead of the corrected clocks for a while."""
    cluster = world.cluster
    # Three minutes outlast every wait, and a long run still sees the clocks catch up.
    seconds = chance.choice([180, 180, 180, 6 * 3_600])
    step(f"move all clocks by {seconds} s")
    _move_all(world, seconds)
    world.work.use_features()
    if chance.random() < 0.5:
        step("make a full backup at the wrong time")
        cluster.redoubt("backup", "now")

    step("correct the clocks")
    _move_all(world, 0)
    world.work.retention_resumes = max(world.work.retention_resumes, datetime.now(UTC) + timedelta(seconds=seconds))
    moment = world.ship()
    time = datetime.now(UTC).isoformat()
    world.ship()
    check_restore(world, moment.model, time, may_refuse=True)
    if chance.random() < 0.5:
        check_restore(world, world.work.model)
        step("make a full backup at the right time")
        cluster.redoubt("backup", "now")


def _move_all(world: World, seconds: int) -> None:
    world.clocks.set_ahead(seconds, *NODES)
    # The nodes compare their clocks every second, and keep the time that they last agreed on until then.
    sleep(3)
    world.cluster.wait_healthy()

    def has_moved() -> bool:
        before = datetime.now(UTC)
        (key,) = world.work.pay(1)
        accepted = datetime.fromisoformat(world.cluster.call("GET", f"/transactions/{key}")["accepted_at"])
        return (accepted - before).total_seconds() > seconds - 90

    world.cluster.wait("the cluster's time has moved", has_moved)
