"""A service of a Compose file as processes in namespaces, with its user, capabilities, mounts and environment."""

from __future__ import annotations

import os
import re
import shlex
import signal
import subprocess
from contextlib import suppress
from pathlib import Path
from typing import Any

from images import USERS, Image
from programs import run
from waiting import eventually

Service = dict[str, Any]
# A service with any other key fails the test, so that no setting is ignored in silence.
PLAYED = {
    *("image", "user", "entrypoint", "command", "environment", "init", "cap_add", "cap_drop", "security_opt"),
    *("read_only", "volumes", "tmpfs", "shm_size", "networks", "network_mode", "ports", "healthcheck"),
    *("depends_on", "profiles", "stop_signal", "stop_grace_period"),
}
NOT_PLAYED = {"build", "pull_policy", "logging", "restart", "mem_limit", "ulimits"}


def _seconds(duration: str) -> int:
    return sum(int(number) * {"m": 60, "s": 1}[unit] for number, unit in re.findall(r"(\d+)(\D+)", duration))


class Container:
    """One run of a service, in the network namespace of its name."""

    def __init__(self, name: str, service: Service, image: Image, folder: Path, hosts: str) -> None:
        """The sources of the service's volumes are paths."""
        assert not (unknown := set(service) - PLAYED - NOT_PLAYED), unknown
        assert service["cap_drop"] == ["ALL"] and service["security_opt"] == ["no-new-privileges:true"]
        self._name, self._service, self._root, self._log = name, service, folder / name, folder / f"{name}.log"
        # Docker gives its client's proxy to every container. Requests to nodes must not use it.
        self._variables = image.variables | {"https_proxy": "unusable://proxy"} | service.get("environment", {})
        user = [USERS.get(part, part) for part in service.get("user", image.user).split(":")]
        capabilities = "".join(f",+{capability.lower()}" for capability in service.get("cap_add", []))
        self._as_user = [
            *("setpriv", f"--reuid={user[0]}", f"--regid={user[-1]}", "--clear-groups", "--no-new-privs"),
            *(f"--bounding-set=-all{capabilities}", "--inh-caps=-all"),
        ]
        if not self._root.exists():
            run("cp", "-al", image.files, self._root)
        (self._root / "etc/hosts").write_text(hosts)
        command = ["tini", "--"] * service.get("init", False) + (service["entrypoint"] or image.entrypoint)
        command += service["command"] or ([] if service["entrypoint"] else image.command)
        steps = [*self._mounts(image), ["exec", "/usr/sbin/chroot", self._root, *self._as_user, *command]]
        script = " && ".join(shlex.join(map(str, step)) for step in steps)
        enter = ["nsenter", f"--net=/run/netns/{name}", "unshare", "--mount", "--ipc", "--pid", "--kill-child"]
        with self._log.open("w") as output:
            self._process = subprocess.Popen(
                [*enter, "sh", "-c", script],
                env=self._variables,
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=output,
            )
        eventually(f"the root of {name}", lambda: not self.runs or self._has_root())

    def _mounts(self, image: Image) -> list[list[object]]:
        root, service = self._root, self._service
        binds = [
            (root, "/", service.get("read_only")),
            (Path("/usr"), "/usr", True),
            (root / "local", "/usr/local", True),
        ]
        binds += [(Path(device), device, False) for device in ("/dev/null", "/dev/random", "/dev/urandom")]
        for volume in service["volumes"]:
            source, original = Path(volume["source"]), Path(f"{image.files}{volume['target']}")
            if not source.exists():
                source.mkdir(parents=True)
            # An empty volume takes the owner and the mode that its place has in the image.
            if volume["type"] == "volume" and original.exists() and not any(source.iterdir()):
                run("cp", "-aT", original, source)
            binds.append((source, volume["target"], volume.get("read_only")))
        mounts: list[list[object]] = []
        for source, place, is_read_only in binds:
            target = root / place.lstrip("/")
            (target if source.is_dir() else target.parent).mkdir(parents=True, exist_ok=True)
            target.touch()
            mounts.append(["-o", "bind,ro" if is_read_only else "bind", source, target])
        mounts += [["-t", "tmpfs", "-o", "noexec", "tmpfs", f"{root}{place}"] for place in service.get("tmpfs", [])]
        mounts.append(["-t", "tmpfs", "-o", f"size={service.get('shm_size', '64m')}", "shm", root / "dev/shm"])
        mounts.append(["-t", "proc", "proc", root / "proc"])
        return [["mount", "--no-mtab", *words] for words in mounts]

    def _has_root(self) -> bool:
        self._pid = int(subprocess.getoutput(f"pgrep -P {self._process.pid}") or 0)
        with suppress(OSError):
            return Path(f"/proc/{self._pid}/root").samefile(self._root)
        return False

    @property
    def runs(self) -> bool:
        return self._process.poll() is None

    @property
    def log(self) -> str:
        return self._log.read_text()

    def execute(self, command: list[str]) -> str:
        enter = ["nsenter", f"--target={self._pid}", "--mount", "--ipc", "--net", "--pid", "--root", "--wd"]
        return run(*enter, *self._as_user, *command, environment=self._variables)

    def is_healthy(self) -> bool:
        assert self.runs, f"{self._name} has ended: {self.log[-3000:]}"
        kind, *command = self._service["healthcheck"]["test"]
        assert kind == "CMD"
        with suppress(AssertionError):
            self.execute(command)
            return True
        return False

    def finish(self, seconds: float = 240) -> str:
        """Waits for the exit code 0, and returns the log."""
        status = self._process.wait(seconds)
        assert status == 0, f"{self._name} ended with {status}: {self.log[-3000:]}"
        return self.log

    def stop(self) -> None:
        if self.runs:
            os.kill(self._pid, signal.Signals[self._service.get("stop_signal", "SIGTERM")])
        self.finish(_seconds(self._service.get("stop_grace_period", "10s")))

    def kill(self) -> None:
        if self.runs:
            os.kill(self._pid, signal.SIGKILL)
        self._process.wait()
