"""Debian hosts for tests: each has its own files, systemd and network namespace. They reach nothing but each other."""

from __future__ import annotations

import os
import platform
import shutil
import signal
import subprocess
from contextlib import suppress
from pathlib import Path

import programs
from debian import ENVIRONMENT, make_tree, run_inside
from waiting import eventually

NAMESPACES = ["--mount", "--pid", "--uts", "--ipc", "--net", "--cgroup"]


def run(*words: object, fails: bool = False, environment: dict[str, str] | None = None) -> str:
    return programs.run(*words, fails=fails, environment=environment).strip()


def own_control_group() -> Path:
    mounts = run("findmnt", "--noheadings", "--list", "--types", "cgroup2", "--output", "TARGET").splitlines()
    lines = Path("/proc/self/cgroup").read_text().splitlines()
    return Path(mounts[0] + next(line[3:] for line in lines if line.startswith("0::")))


def lack(folder: Path) -> str | None:
    """Why this machine can't run hosts; None if it can."""
    if platform.freedesktop_os_release()["ID"] != "debian":
        return "Debian"
    try:
        for name in ("lower", "upper", "work", "root"):
            (folder / name).mkdir(parents=True)
        layers = f"lowerdir={folder}/lower,upperdir={folder}/upper,workdir={folder}/work"
        run("unshare", "--fork", *NAMESPACES, "mount", "-t", "overlay", "overlay", "-o", layers, folder / "root")
        run("unshare", "--net", "sh", "-c", "ip link add type bridge && ip link add type veth")
        (group := own_control_group() / f"redoubt-test-{os.getpid()}").mkdir()
        group.rmdir()
    except (AssertionError, OSError) as error:
        return f"namespaces, overlayfs and a control group ({error})"
    return None


def bootstrap(root: Path, package: Path) -> None:
    """The least Debian with systemd, from this machine's mirror. What the package needs is only downloaded."""
    make_tree(root, "--include=systemd")
    shutil.copy(package, root / "srv/redoubt.deb")
    download = "apt-get install --yes --download-only --no-install-recommends /srv/redoubt.deb postgresql"
    run_inside(root, f"apt-get update && {download}")
    (root / "etc/hosts").write_text("127.0.0.1 localhost\n127.0.1.1 only-here\n")
    (root / "etc/resolv.conf").write_text("")


class Network:
    """A switch in a namespace of its own."""

    def __init__(self) -> None:
        self._holder = subprocess.Popen(["unshare", "--net", "cat"], stdin=subprocess.PIPE)
        own = Path("/proc/self/ns/net").readlink()
        eventually("a namespace", lambda: Path(f"/proc/{self._holder.pid}/ns/net").readlink() != own)
        self._ip(self._holder.pid, "link add switch up type bridge")

    @staticmethod
    def _ip(pid: int, command: str) -> None:
        run("nsenter", "--target", pid, "--net", "ip", *command.split())

    def connect(self, pid: int, address: str) -> None:
        self._ip(self._holder.pid, f"link add port{pid} up master switch type veth peer name eth0 netns {pid}")
        self._ip(pid, f"address add {address}/24 dev eth0")
        self._ip(pid, "link set eth0 up")

    def close(self) -> None:
        self._holder.communicate()


class Host:
    def __init__(self, folder: Path, layers: list[Path], network: Network, number: int) -> None:
        self.address = f"192.0.2.{number}"
        self.files = folder / "files"
        self._folder, self._layers, self._network = folder, layers, network
        self._group = own_control_group() / f"redoubt-test-{os.getpid()}-{folder.name}"
        self._process: subprocess.Popen[bytes] | None = None
        self._pid = 0
        # A folder of this machine, which the next boot mounts at /mnt/backups.
        self.backups: Path | None = None
        folder.mkdir()

    def boot(self) -> None:
        """Returns when multi-user.target is reached."""
        self._group.mkdir()
        enter = ["sh", "-c", 'echo $$ >"$0/cgroup.procs" && exec "$@"', self._group]
        # The host ends with this process, however that ends.
        tied = ["setpriv", "--pdeathsig", "KILL", "unshare", "--fork", "--kill-child", *NAMESPACES]
        boot = [Path(__file__).with_name("boot"), self._folder, ":".join(map(str, self._layers)), self.backups or ""]
        words = [str(word) for word in (*enter, *tied, *boot)]
        process = self._process = subprocess.Popen(words, stdin=subprocess.DEVNULL, start_new_session=True)

        def has_begun() -> bool:
            if process.poll() is not None:
                raise AssertionError(f"the host has ended with {process.returncode}")
            self._pid = int(Path(f"/proc/{process.pid}/task/{process.pid}/children").read_text() or 0)
            return self._pid > 0 and Path(f"/proc/{self._pid}/comm").read_text() == "systemd\n"

        eventually("systemd", has_begun)
        self._network.connect(self._pid, self.address)
        eventually("the boot", lambda: self.run("systemctl is-active multi-user.target || true") == "active")

    def shut_down(self) -> None:
        if self._process is not None:
            # What systemd takes for "halt".
            os.kill(self._pid, signal.SIGRTMIN + 3)
            self._process.wait(120)
        self.power_off()

    def power_off(self) -> None:
        if self._process is None:
            return
        self._process.kill()
        self._process.wait()
        self._process = None

        def is_gone() -> bool:
            with suppress(OSError):
                for group, _, _ in os.walk(self._group, topdown=False):
                    Path(group).rmdir()
            return not self._group.exists()

        eventually("the end of the host's processes", is_gone)

    def path(self, path: str) -> Path:
        """A file of the running host, as this machine sees it."""
        return Path(f"/proc/{self._pid}/root{path}")

    def run(self, script: str, fails: bool = False, user: str = "root") -> str:
        shell = ["bash", "-euo", "pipefail", "-c", script]
        if user != "root":
            shell = ["runuser", "--user", user, "--", *shell]
        enter = ["nsenter", "--target", self._pid, *NAMESPACES]
        return run(*enter, *shell, fails=fails, environment=ENVIRONMENT)

    def service(self, name: str) -> str:
        """A property of redoubt.service."""
        return self.run(f"systemctl show --value --property {name} redoubt")
