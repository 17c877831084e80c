"""Trees of Debian's files, in this machine's release and from its mirror. Making one takes root."""

from __future__ import annotations

import os
import platform
import shutil
from pathlib import Path

from programs import run

ENVIRONMENT = {
    "PATH": "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin",
    "HOME": "/root",
    "TMPDIR": "/tmp",
    "LC_ALL": "C.UTF-8",
    "DEBIAN_FRONTEND": "noninteractive",
}


def release() -> str:
    return platform.freedesktop_os_release()["VERSION_CODENAME"]


def _run_isolated(*words: object) -> None:
    """In namespaces, so that no mount outlives an interrupted run."""
    environment = os.environ | ENVIRONMENT
    for scheme in ("http", "https"):
        if proxy := run("apt-config", "dump", "--format", "%v%n", f"Acquire::{scheme}::Proxy").strip():
            environment[f"{scheme}_proxy"] = proxy.split()[0]
    run("unshare", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc", *words, environment=environment)


def make_tree(root: Path, *options: str) -> None:
    """The least Debian. The options are those of debootstrap."""
    question = ("apt-get", "indextargets", "--format", "$(REPO_URI)", "Origin: Debian", f"Codename: {release()}")
    if not run(*question).strip():
        run("apt-get", "update")
    if not (mirrors := run(*question).split()):
        raise AssertionError(f"apt has no mirror of Debian {release()}")
    _run_isolated("debootstrap", "--variant=minbase", *options, release(), root, mirrors[0])
    (root / "etc/dpkg/dpkg.cfg.d/fast").write_text("force-unsafe-io\n")
    shutil.copy("/etc/hosts", root / "etc/hosts")


def run_inside(root: Path, script: str) -> None:
    """Runs a script in a tree, with this machine's network."""
    _run_isolated("chroot", root, "bash", "-euc", f"mount -t proc proc /proc\n{script}")
