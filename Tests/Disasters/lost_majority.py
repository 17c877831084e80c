"""Two of three nodes are lost for good, and the third is recovered."""

from __future__ import annotations

from copy import deepcopy
from random import Random

from clusters import NODES
from damaged_database import CHANGED_SCORE, wait_for_finding
from journal import step
from programs import PROGRAM
from restore_checks import check_restore
from world import World


def recover_behind(world: World, chance: Random) -> None:
    """The backup has entries that the survivor never got: payments, a hold and an erasure among them."""
    cluster = world.cluster
    survivor = chance.choice(cluster.by_role())
    step(f"kill {cluster.describe(survivor)}; the others go on and ship their log")
    fork = world.work.mark()
    cluster.wait_applied(survivor, fork.index)
    cluster.kill(survivor)
    world.work.use_features()
    if chance.random() < 0.3:
        step("they also make a full backup")
        cluster.wait_for("full", cluster.call("POST", "/cluster/backup")["index"])
    step(f"the survivor has entry {fork.index}, and the backup entry {world.ship().index}")
    world.work.model = deepcopy(fork.model)
    _recover(world, survivor)
    _add_members(world, chance)


def recover_current(world: World, chance: Random) -> None:
    """The survivor has everything, which may be more than the backup has. It may also differ in a row."""
    cluster = world.cluster
    survivor = chance.choice(cluster.by_role())
    earlier = world.ship()
    differs = chance.random() < 0.5
    step(f"{cluster.describe(survivor)} will survive{' with a changed row' * differs}")
    cluster.wait_applied(survivor, world.work.mark().index)
    if differs:
        # The model has no scores, so it stays right when the change is accepted.
        cluster.query(CHANGED_SCORE, survivor)
        wait_for_finding(cluster, survivor)
    _recover(world, survivor)
    if differs:
        step(f"repair node {survivor} from itself")
        cluster.redoubt("cluster", "repair", survivor, "--from", survivor)
    _add_members(world, chance)
    world.work.use_features()
    world.ship()
    # Unless it is pruned, a moment of the old timeline gets the erasure and the hold of the new one.
    check_restore(world, earlier.restored(world.work.model), earlier.index, may_refuse=True)


def _recover(world: World, survivor: int) -> None:
    cluster = world.cluster
    step(f"lose the other nodes, and recover node {survivor}")
    world.forget_moments()
    cluster.kill(*cluster.by_role())
    cluster.keep_only(survivor)
    configuration = cluster.home / f"node-{survivor}/node.yaml"
    cluster.run(PROGRAM, "recover", "--config", configuration, "--accept-data-loss", "--cluster-id", cluster.name)
    cluster.start(survivor)


def _add_members(world: World, chance: Random) -> None:
    cluster = world.cluster
    (survivor,) = cluster.running
    cluster.wait_healthy()
    world.work.pay(10)
    if chance.random() < 0.3:
        world.ship()
        check_restore(world, world.work.model)
    newcomers = sorted(set(NODES) - {survivor})
    step(f"add the nodes {newcomers}")
    with world.work.paying(survivor):
        cluster.script("add", *newcomers)
    cluster.running = set(NODES)
