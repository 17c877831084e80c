"""Containers without an engine: namespaces, a read-only root, and the user that a manifest names.

An image is this machine's /usr with what cluster/Dockerfile copies.
"""

from __future__ import annotations

import os
import shlex
import shutil
import signal
import subprocess
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from programs import PROGRAM, REPOSITORY, run
from waiting import eventually

Manifest = dict[str, Any]


@dataclass
class Image:
    files: Path
    path: str
    stop_signal: signal.Signals


def build_images(folder: Path) -> dict[str, Image]:
    for name, user in ("redoubt", 10001), ("postgres", 999):
        root = folder / name
        for part in "etc", "local/bin", "usr", "proc", "dev/shm":
            (root / part).mkdir(parents=True)
        for part in "bin", "sbin", "lib", "lib64":
            (root / part).symlink_to(f"usr/{part}")
        (root / "dev/fd").symlink_to("/proc/self/fd")
        (root / "etc/hosts").symlink_to("names/hosts")
        (root / "etc/nsswitch.conf").write_text("passwd: files\ngroup: files\nhosts: files\n")
        # As in Debian. Without it only the first address of a name counts.
        (root / "etc/host.conf").write_text("multi on\n")
        (root / "etc/passwd").write_text(f"{name}:x:{user}:{user}::/:/bin/false\n")
        (root / "etc/group").write_text(f"{name}:x:{user}:\n")
        run("cp", "-a", "/etc/ld.so.cache", "/etc/alternatives", root / "etc")
    for line in (REPOSITORY / "cluster/Dockerfile").read_text().rpartition("\nFROM ")[2].splitlines():
        if line.startswith("COPY cluster/"):
            *sources, target = line.split()[1:]
            place = folder / "redoubt" / target.lstrip("/")
            (place if target.endswith("/") else place.parent).mkdir(parents=True, exist_ok=True)
            run("cp", "-r", *(REPOSITORY / source for source in sources), place)
    shutil.copy(PROGRAM, folder / "redoubt/local/bin/redoubt")
    run("chmod", "-R", "a+rX", folder)
    return {
        "redoubt": Image(folder / "redoubt", "/usr/local/bin:/usr/bin:/bin", signal.SIGTERM),
        "postgres": Image(folder / "postgres", os.environ["REDOUBT_POSTGRES_PROGRAMS"] + ":/usr/bin", signal.SIGINT),
    }


class Container:
    """One run of a container. Its command is process 1."""

    def __init__(
        self,
        spec: Manifest,
        security: Manifest,
        image: Image,
        pod: str,
        root: Path,
        mounts: list[tuple[Path, str, bool]],
        variables: dict[str, str],
        log: Path,
    ) -> None:
        """Each mount has its source, its place, and whether it is read-only. The pod's name is that of its network."""
        self.image = image
        self._pid = 0
        self._variables = variables | {"PATH": image.path}
        assert security["capabilities"] == {"drop": ["ALL"]} and not security["allowPrivilegeEscalation"]
        assert security["readOnlyRootFilesystem"]
        self._as_user = [
            *("/usr/bin/setpriv", f"--reuid={security['runAsUser']}", f"--regid={security['runAsGroup']}"),
            *(f"--groups={security['fsGroup']}", "--no-new-privs", "--bounding-set=-all", "--inh-caps=-all"),
        ]
        if not root.exists():
            run("cp", "-al", image.files, root)
        devices = [(Path("/dev", name), f"/dev/{name}", False) for name in ("null", "urandom", "random")]
        system = [(root, "/", True), (Path("/usr"), "/usr", True), (root / "local", "/usr/local", True)]
        steps: list[list[object]] = [["hostname", pod]]
        for source, place, is_read_only in system + devices + mounts:
            target = root / place.lstrip("/")
            if source.is_dir():
                target.mkdir(parents=True, exist_ok=True)
            else:
                target.touch()
            steps.append(["mount", "--no-mtab", "-o", "bind,ro" if is_read_only else "bind", source, target])
        steps.append(["mount", "--no-mtab", "-t", "proc", "proc", root / "proc"])
        steps.append(["exec", "/usr/sbin/chroot", root, *self._as_user, *spec["command"], *spec.get("args", [])])
        script = " && ".join(shlex.join(map(str, step)) for step in steps)
        with log.open("a") as output:
            # As an engine does, so that the container can open its own output.
            os.chown(log, security["runAsUser"], 0)
            self._process = subprocess.Popen(
                [
                    *("nsenter", f"--net=/run/netns/{pod}", "unshare", "--mount", "--uts", "--ipc", "--pid"),
                    *("--kill-child", "sh", "-c", script),
                ],
                env=self._variables,
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=output,
            )
        eventually("the container's root", lambda: not self.runs or self._has_root(root))

    def _has_root(self, root: Path) -> bool:
        children = subprocess.run(["pgrep", "-P", str(self._process.pid)], capture_output=True, check=False)
        self._pid = int(children.stdout or 0)
        with suppress(OSError):
            return Path(f"/proc/{self._pid}/root").samefile(root)
        return False

    @property
    def runs(self) -> bool:
        return self._process.poll() is None

    def execute(self, command: list[str], seconds: float) -> subprocess.CompletedProcess[str]:
        enter = ["nsenter", f"--target={self._pid}", "--mount", "--uts", "--ipc", "--net", "--pid", "--root", "--wd"]
        words = ["timeout", "--signal=KILL", str(seconds), *enter, *self._as_user, *command]
        return subprocess.run(words, env=self._variables, capture_output=True, text=True, check=False)

    def stop(self, seconds: float) -> int | None:
        """The exit code, or None if the container had to be killed."""
        if self.runs and self._pid:
            with suppress(ProcessLookupError):
                os.kill(self._pid, self.image.stop_signal if seconds > 0 else signal.SIGKILL)
        try:
            return self._process.wait(seconds if seconds > 0 else None)
        except subprocess.TimeoutExpired:
            self.stop(0)
            return None
