"""An operator's tools."""

from __future__ import annotations

import os
import re
import signal
import tarfile
from pathlib import Path

from clusters import Cluster
from waiting import eventually


def reload(cluster: Cluster, node: int) -> str:
    """Returns what the node has logged about it."""
    start = len(cluster.log(node))
    os.kill(cluster.pid(node), signal.SIGHUP)
    eventually("the reload", lambda: "] the configuration " in cluster.log(node)[start:])
    return cluster.log(node)[start:]


def report(cluster: Cluster, file: Path) -> dict[str, str]:
    cluster.redoubt("cluster", "report", "--output", file)
    with tarfile.open(file) as archive:
        contents = {one.name.partition("/")[2]: archive.extractfile(one) for one in archive}
        return {name: content.read().decode() for name, content in contents.items() if content}


def without_help(metrics: str) -> set[str]:
    return set(re.findall(r"# TYPE (\S+)", metrics)) - set(re.findall(r"# HELP (\S+)", metrics))
