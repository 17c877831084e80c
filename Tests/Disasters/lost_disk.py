"""One node loses its disk, and gets a snapshot of pieces while payments go on."""

from __future__ import annotations

from random import Random

from journal import step
from world import World


def replace(world: World, chance: Random) -> None:
    cluster = world.cluster
    step("store 3 MB of payments, and wait until an erasure has purged the log")
    for _ in range(4):
        world.work.pay(50, kilobytes=15)
    number = world.work.use_features()
    cluster.wait(f"erasure {number} is complete", lambda: cluster.call("GET", f"/erasures/{number}")["complete"])
    node, other = chance.sample(cluster.by_role(), 2)
    step(f"replace {cluster.describe(node)}")
    cluster.kill(node)
    logged = len(cluster.log(node))
    with world.work.paying(other):
        cluster.script("replace", node)
    cluster.running.add(node)
    assert "snapshot installed" in cluster.log(node)[logged:], f"node {node} has caught up without a snapshot"
