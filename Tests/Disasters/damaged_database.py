"""One node's PostgreSQL gets other rows or bad pages. The node must report that, and a repair must cure it."""

from __future__ import annotations

from pathlib import Path
from random import Random

from journal import step
from watched_cluster import WatchedCluster
from world import World

PAGE_BYTES = 8_192
CHANGED_SCORE = (
    "UPDATE transactions SET score = CASE score WHEN 0.25 THEN 0.75 ELSE 0.25 END"
    " WHERE log_index = (SELECT max(log_index) FROM transactions)"
)
CHANGES = (
    CHANGED_SCORE,
    "DELETE FROM transactions WHERE log_index = (SELECT min(log_index) FROM transactions)",
    "DELETE FROM transactions",
    "DELETE FROM labels",
    "DELETE FROM outcomes",
    "DELETE FROM payment_references",
)


def change_rows(world: World, chance: Random) -> None:
    cluster = world.cluster
    node, other = chance.sample(cluster.by_role(), 2)
    statement = chance.choice(CHANGES)
    step(f"at {cluster.describe(node)}: {statement}")
    cluster.wait_applied(node, world.work.mark().index)
    assert cluster.query(f"{statement} RETURNING 1", node), "the statement has changed no row"
    _find_and_repair(world, node, other)


def spoil_heap(world: World, chance: Random) -> None:
    """A page with a live row, which the scrubber must read."""
    cluster = world.cluster
    node, other = chance.sample(cluster.by_role(), 2)
    table = chance.choice(["transactions", "transactions", "labels", "outcomes", "payment_references"])
    cluster.wait_applied(node, world.work.mark().index)
    pages = f"SELECT DISTINCT tableoid::regclass, (ctid::text::point)[0] FROM {table} ORDER BY 1, 2"
    relation, page = chance.choice(cluster.query(pages, node).decode().split()).split("|")
    _spoil(cluster, node, relation, int(page))
    _find_and_repair(world, node, other)


def spoil_index(world: World, chance: Random) -> None:
    """An index that the next payment must be inserted into."""
    cluster = world.cluster
    node, other = chance.sample(cluster.by_role(), 2)
    table, key = chance.choice([("transactions", "log_index"), ("payment_references", "transaction_id")])
    cluster.wait_applied(node, world.work.mark().index)
    indexes = (
        "SELECT relname FROM pg_index JOIN pg_class ON pg_class.oid = indexrelid JOIN pg_am ON pg_am.oid = relam"
        f" WHERE indrelid = (SELECT tableoid FROM {table} ORDER BY {key} DESC LIMIT 1)"
        " AND amname = 'btree' AND indpred IS NULL ORDER BY 1"
    )
    _spoil(cluster, node, chance.choice(cluster.query(indexes, node).decode().split()), chance.choice([0, None]))
    _find_and_repair(world, node, other)


def wait_for_finding(cluster: WatchedCluster, node: int) -> None:
    cluster.wait(f"node {node} shows a problem of the kind content", lambda: "content" in cluster.problems(node))


def _spoil(cluster: WatchedCluster, node: int, relation: str, page: int | None) -> None:
    """Breaks the checksum of a page, or of all but the first. PostgreSQL restarts, so that its cache is empty."""
    pages = "all pages but the first" if page is None else f"page {page}"
    step(f"spoil {pages} of {relation} at {cluster.describe(node)}")
    name = cluster.query(f"SELECT pg_relation_filepath('{relation}')", node).decode().strip()
    file = Path(cluster.shell(f"postgres_data {node}").strip(), name)
    cluster.shell(f"stop_postgres {node}")
    content = bytearray(file.read_bytes())
    for number in range(1, len(content) // PAGE_BYTES) if page is None else [page]:
        content[(number + 1) * PAGE_BYTES - 100] ^= 0xFF
    file.write_bytes(content)
    cluster.shell(f"start_supervisor {node}; wait_postgres {node}")


def _find_and_repair(world: World, node: int, other: int) -> None:
    cluster = world.cluster
    with world.work.paying(other):
        wait_for_finding(cluster, node)
        step(f"repair node {node}")
        cluster.redoubt("cluster", "repair", node)
        cluster.wait_healthy()
