"""The small cluster of docs/operate/containers.md under a real Docker engine."""

from __future__ import annotations

import json
import os
import re
import shlex
import tempfile
import unittest
from contextlib import ExitStack
from pathlib import Path
from typing import Any

from machines import Client, Machine, ThisMachine, boot, has_engine, need_debian_and_micromamba, need_guest
from programs import REPOSITORY, free_port, run
from waiting import after_long_work, eventually

PAGE = (REPOSITORY / "docs/operate/containers.md").read_text()
MIB = 2**20
# Under emulation a health check takes most of its five seconds, and six of them leave the nodes no time.
SLOW_CHECK = {"healthcheck": {"interval": "45s", "timeout": "45s", "start_period": "900s"}}
SLOW_NODE = {
    "raft": {"heartbeat_milliseconds": 500, "election_milliseconds": 5_000},
    "limits": {"request_deadline_milliseconds": 60_000, "overload_milliseconds": 60_000},
}


def commands(heading: str) -> list[str]:
    return re.findall(r"(?s)```sh\n(.*?)```", PAGE.split(f"\n## {heading}\n")[1].split("\n## ")[0])


def allow_for_emulation(files: Path) -> None:
    services = {f"{kind}-{number}": SLOW_CHECK for kind in ("node", "postgres") for number in (1, 2, 3)}
    (files / "slow.yml").write_text(json.dumps({"services": services}))
    small = files / ".env.small"
    small.write_text(re.sub(r"(?m)^COMPOSE_FILE=.*", r"\g<0>:slow.yml", small.read_text()))
    lines = [f"{key}: {json.dumps(value)}\n" for key, value in SLOW_NODE.items()]
    (files / "cluster/settings/extra.yaml").write_text("".join(lines))
    # Only this script knows the databases' addresses. TLS and the login take longer than five seconds.
    init = files / "cluster/container/init"
    init.write_text(init.read_text().replace("/redoubt?sslmode=", "/redoubt?connect_timeout=120&sslmode="))


class TestContainers(unittest.TestCase):
    def setUp(self) -> None:
        need_debian_and_micromamba()
        is_local = has_engine()
        if not is_local:
            need_guest()
        files = Path(self.enterContext(tempfile.TemporaryDirectory())) / "files"
        # It has cluster/, so with three more files it also serves as the checkout.
        run(REPOSITORY / "packaging/image-context", files)
        run("cp", *(REPOSITORY / name for name in ("docker-compose.yml", ".env.template", ".env.small")), files)
        (files / "cluster/settings").mkdir()
        if not is_local:
            allow_for_emulation(files)
        self.machine: Machine = ThisMachine() if is_local else boot(files, self.enterContext(ExitStack()))
        folder = shlex.quote(str(files)) if is_local else "/mnt"
        self.client = Client(self.machine, f"{folder}/.redoubt/compose/host.env")
        # Its own names and ports, so that it leaves a cluster of this machine's engine alone.
        name = f"redoubt-test-{os.getpid()}"
        ports = " ".join(f"REDOUBT_PORT_{number}={free_port()}" for number in (1, 2, 3))
        self.preamble = f"cd {folder}\nexport COMPOSE_PROJECT_NAME={name} REDOUBT_IMAGE={name} {ports}\n"
        self.follow('docker build --tag "$REDOUBT_IMAGE" .')
        self.addCleanup(self.follow, 'docker image rm "$REDOUBT_IMAGE"')

    def follow(self, script: str) -> str:
        return self.machine.run(self.preamble + script)

    def inspect(self, service: str) -> Any:
        return json.loads(self.follow(f'docker inspect "$COMPOSE_PROJECT_NAME-{service}-1"'))[0]

    def test_a_payment_outlasts_a_kill_a_training_without_memory_and_a_stop(self) -> None:
        configure, start, sample = commands("A small cluster")[0].splitlines()
        self.follow(configure)
        self.addCleanup(self.follow, "docker compose --profile operator down --volumes")
        self.addCleanup(lambda: print(self.follow("docker compose logs --tail 20")))
        self.follow(start)
        self.assertEqual(self.inspect("model")["State"]["Status"], "exited", "`up` has not waited for the model")
        self.follow(commands("Start")[1])
        self.assertIn("Posted", self.follow(sample))
        self.assertTrue(self.client.ask("/alerts?limit=1")["alerts"])

        first = self.client.pay()
        scores = self.client.ask(f"/transactions/{first['transaction_id']}")["scores"]
        self.assertEqual((first["engine"], scores["model"]), ("hybrid", self.client.ask("/models")["active"]))
        self.assertIn("already", self.follow(sample))

        second = self.pay_without_the_leader()
        self.check_training_without_memory()

        self.follow("docker compose stop")
        for service in "ready", *(f"{kind}-{number}" for kind in ("node", "postgres") for number in (1, 2, 3)):
            self.assertEqual(self.inspect(service)["State"]["ExitCode"], 0, service)
        self.follow("docker compose up -d --wait")
        for node in 1, 2, 3:
            self.client.check_stored(first, node)
            self.client.check_stored(second, node)
        self.follow("docker compose run --rm operator verify")

    def pay_without_the_leader(self) -> Any:
        leader = self.client.ask("/cluster")["leader"]
        other = leader % 3 + 1
        self.follow(f"docker compose kill node-{leader}")
        eventually("a new leader", lambda: self.client.ask("/cluster", other).get("leader") not in (None, leader))
        payment = self.client.pay(other)
        self.follow("docker compose up -d --wait")
        return payment

    def check_training_without_memory(self) -> None:
        """A node ends its training when less than 128 MiB are free. These limits leave the training 16 MiB."""
        nodes = [f"node-{number}" for number in (1, 2, 3)]
        starts = [self.inspect(node)["State"]["StartedAt"] for node in nodes]
        for node in nodes:
            container = f'"$COMPOSE_PROJECT_NAME-{node}-1"'
            # Its place depends on the version of control groups.
            usage = self.follow(f"docker exec {container} find /sys/fs/cgroup -name memory.stat -exec cat {{}} +")
            limit = int(re.findall(r"(?m)^(?:anon|total_rss) (\d+)", usage)[0]) + (128 + 16) * MIB
            self.follow(f"docker update --memory {limit} --memory-swap {limit} {container}")
        # A cluster trains when it knows 30 frauds.
        frauds = self.client.ask("/transactions?limit=1000")["transactions"][::25]
        self.client.ask(
            "/labels", lines=[{"transaction_id": one["transaction_id"], "label": "fraud"} for one in frauds]
        )
        reason = "raise the memory limit"
        after_long_work("the end of the training", lambda: reason in json.dumps(self.client.ask("/models")))
        for number, node in enumerate(nodes, 1):
            self.assertIn("decision", self.client.pay(number))
            state = self.inspect(node)["State"]
            self.assertEqual((state["StartedAt"], state["OOMKilled"]), (starts[number - 1], False))
        self.follow(f"docker update --memory 1g --memory-swap 1g $(docker compose ps --quiet {' '.join(nodes)})")
