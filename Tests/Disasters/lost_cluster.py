"""All nodes are lost, and the run goes on with a cluster that is restored from the backup."""

from __future__ import annotations

from random import Random

from clusters import NODES
from comparison import compare
from journal import step
from model import Moment
from restore_checks import check_restore
from world import World


def restore(world: World, chance: Random) -> None:
    earlier = world.work.mark()
    world.work.use_features()
    _lose_all_nodes(world)
    _restore_cluster(world, earlier if chance.random() < 0.4 else None)


def found_again(world: World, _: Random) -> None:
    """Before anybody restores, the nodes start on empty disks with the founders' configuration."""
    cluster = world.cluster
    _lose_all_nodes(world)
    files = world.backup_files()
    step("found a cluster with the same id and target")
    for node in NODES:
        # Nodes that were added are configured to join. cluster/up writes a founder's file again.
        cluster.shell(f'stop_postgres {node}; wipe_node {node}; rm "$(node_directory {node})/node.yaml"')
    cluster.script("up", "--no-model")
    cluster.running = set(NODES)
    # The model does not get these payments or this erasure, and neither may the backup.
    cluster.pay(5)
    cluster.call("POST", f"/users/{min(world.work.model.held)}/erasure")

    def check_untouched() -> None:
        changed = sorted(str(file.relative_to(world.target)) for file in files ^ world.backup_files())
        assert not changed, f"the new cluster has written or deleted files of the old backup: {changed}"

    def refuses_to_ship() -> bool:
        check_untouched()
        return "timeline" in (cluster.redoubt("backup", "status")["log"]["failure"] or "")

    cluster.wait("backup status names the other timeline", refuses_to_ship)
    check_restore(world, world.work.model)
    cluster.check_running()
    cluster.running.clear()
    # A node that stops in good order tries to ship the rest of its log.
    cluster.script("down")
    check_untouched()
    _restore_cluster(world, None)


def _lose_all_nodes(world: World) -> None:
    step(f"lose all nodes after entry {world.ship().index} is shipped")
    world.forget_moments()
    world.cluster.kill(*NODES)


def _restore_cluster(world: World, moment: Moment | None) -> None:
    options: list[object] = ["--from", world.target, "--keys", world.keys, "--cluster", world.cluster.name]
    if moment:
        options += ["--to", moment.index]
        world.work.model = moment.restored(world.work.model)
    step(f"restore a cluster to {moment.index if moment else 'the newest entry'}, and go on with it")
    world.cluster.destroy()
    world.work.cluster = world.new_cluster()
    world.cluster.script("restore", *options)
    world.cluster.running = set(NODES)
    compare("the restored cluster", world.cluster, world.work.model)
    world.cluster.redoubt("cluster", "resume")
