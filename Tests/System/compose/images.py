"""Stand-ins for images: this machine's /usr, with the users, folders and defaults of the real ones."""

from __future__ import annotations

import json
import os
import re
import shutil
from dataclasses import dataclass, field
from pathlib import Path

from programs import PROGRAM, REPOSITORY, run

USERS = {"root": 0, "postgres": 999, "redoubt": 10001, "nobody": 65534}


@dataclass
class Image:
    files: Path
    user: str = "root"
    entrypoint: list[str] = field(default_factory=list)
    command: list[str] = field(default_factory=list)
    variables: dict[str, str] = field(default_factory=lambda: {"PATH": "/usr/local/bin:/usr/bin:/bin"})

    def __post_init__(self) -> None:
        # `local` becomes /usr/local.
        for part in "etc", "local/bin", "usr", "proc", "dev/shm", "run", "var", "tmp":
            (self.files / part).mkdir(parents=True)
        links = {part: f"usr/{part}" for part in ("bin", "sbin", "lib", "lib64")}
        for link, target in (links | {"dev/fd": "/proc/self/fd", "var/run": "../run"}).items():
            (self.files / link).symlink_to(target)
        etc = self.files / "etc"
        (etc / "nsswitch.conf").write_text("passwd: files\ngroup: files\nhosts: files\n")
        (etc / "passwd").write_text("".join(f"{name}:x:{uid}:{uid}::/:/bin/false\n" for name, uid in USERS.items()))
        run("cp", "-r", "--parents", "/etc/ld.so.cache", "/etc/alternatives", "/etc/ssl/openssl.cnf", self.files)
        # Docker's `init: true` is this program.
        self.add_program("tini")

    def add_program(self, name: str, source: str | None = None) -> None:
        shutil.copy(source or shutil.which(name) or name, self.files / "local/bin" / name)

    def add_folder(self, place: str, user: str, mode: str) -> None:
        run("install", "-d", "-o", USERS[user], "-g", USERS[user], "-m", mode, f"{self.files}{place}")


def _redoubt(files: Path) -> Image:
    """Follows the last stage of the Dockerfile, but installs no package."""
    image = Image(files)
    image.add_program("redoubt", PROGRAM)
    stage = (REPOSITORY / "cluster/Dockerfile").read_text().rpartition("\nFROM ")[2]
    for user, mode, place in re.findall(r"install --directory --owner (\w+) --group \w+ --mode (\d+) (\S+)", stage):
        image.add_folder(place, user, mode)
    for word, rest in re.findall(r"(?m)^([A-Z]+) (.*)", stage):
        match word, rest.split():
            case "COPY", [*sources, target] if "--from" not in rest:
                place = files / target.lstrip("/")
                (place if target.endswith("/") else place.parent).mkdir(parents=True, exist_ok=True)
                run("cp", "-r", *(REPOSITORY / source for source in sources), place)
            case "ENV", pairs:
                image.variables |= dict(pair.split("=", 1) for pair in pairs)
            case "USER", _:
                image.user = rest
            case "ENTRYPOINT", _:
                image.entrypoint = json.loads(rest)
            case "CMD", _:
                image.command = json.loads(rest)
    return image


def build_images(folder: Path) -> dict[str, Image]:
    """By their names without tags."""
    # The script is not there, so a service must bring an entry point of its own.
    postgres = Image(folder / "postgres", entrypoint=["docker-entrypoint.sh"])
    postgres.variables["PATH"] = f"{os.environ['REDOUBT_POSTGRES_PROGRAMS']}:{postgres.variables['PATH']}"
    postgres.add_folder("/run/postgresql", "postgres", "3777")
    postgres.add_folder("/var/lib/postgresql/data", "postgres", "1777")
    prometheus = Image(folder / "prometheus", "nobody", ["prometheus"])
    prometheus.add_program("prometheus")
    prometheus.add_folder("/prometheus", "nobody", "755")
    return {"redoubt": _redoubt(folder / "redoubt"), "postgres": postgres, "prom/prometheus": prometheus}
