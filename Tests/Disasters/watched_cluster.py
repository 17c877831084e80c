"""A local cluster that knows which of its nodes must be running."""

from __future__ import annotations

import json
import shutil
import subprocess
import uuid
from collections.abc import Callable
from pathlib import Path
from typing import Any

from clusters import CONFIRMED, Cluster
from journal import step
from programs import PROGRAM, REPOSITORY, runs
from waiting import Value, eventually

# The scripts themselves wait for a snapshot as long as it takes.
COMMAND_SECONDS = 240


class WatchedCluster(Cluster):
    def __init__(self, home: Path, ports: int, settings: dict[str, Any], logs: Path) -> None:
        super().__init__(home, ports, settings)
        self.running: set[int] = set()
        self._logs = logs / home.name

    def check_running(self) -> None:
        for node in sorted(self.running):
            assert runs(self.pid(node)), f"node {node} of {self.home.name} ended by itself:\n{self.log(node)[-1500:]}"

    def wait(self, what: str, look: Callable[[], Value | None]) -> Value:
        def watch_and_look() -> Value | None:
            self.check_running()
            return look()

        return eventually(what, watch_and_look)

    def run(self, *words: object, fails: bool = False) -> str:
        return super().run("timeout", "--foreground", COMMAND_SECONDS, *words, fails=fails)

    def attempt(self, *words: object) -> tuple[bool, str]:
        """Whether a command of the program succeeds, and what it prints. It may refuse, but not crash."""
        command = [PROGRAM, *map(str, words)]
        done = subprocess.run(
            command, env=self.environment, capture_output=True, text=True, timeout=COMMAND_SECONDS, check=False
        )
        output = (done.stdout + done.stderr).strip()
        assert done.returncode in (0, 1), f"{command} ended with {done.returncode}: {output}"
        return done.returncode == 0, output

    def call(
        self,
        method: str,
        path: str,
        body: object = None,
        node: int | None = None,
        status: int = 0,
        confirms: bool = False,
    ) -> Any:
        """Sends a text as YAML and a list as NDJSON. The answer must be a success, or have the given status.

        It repeats a request only after a 503, as the API asks of clients, and prints that as a step.
        """
        if isinstance(body, str):
            kind, text = "yaml", body
        elif isinstance(body, list):
            kind, text = "x-ndjson", "\n".join(map(json.dumps, body))
        else:
            kind, text = "json", "" if body is None else json.dumps(body)
        headers = {"Content-Type": f"application/{kind}"} | (CONFIRMED if confirms else {})
        if method != "GET":
            headers["Idempotency-Key"] = uuid.uuid4().hex
        asked = node or min(self.running)
        what = f"{method} {path} at node {asked} of {self.home.name}"

        def send() -> tuple[int, str]:
            return self.request(method, path, text or None, headers, asked)

        found, answer = send()
        if found == 503:
            step(f"repeat {what}: {json.loads(answer)['detail']}")
            found, answer = self.wait(what, lambda: again if (again := send())[0] != 503 else None)
        assert (found == status) if status else (found < 300), f"{what}: {found} {answer}"
        return json.loads(answer or "null")

    def view(self, node: int) -> Any:
        return self.call("GET", "/cluster", node=node)

    def problems(self, node: int) -> set[str]:
        return {problem["kind"] for problem in self.view(node).get("problems", [])}

    def leader(self) -> int:
        def leads(node: int) -> bool:
            return self.request("GET", "/health/leader", node=node)[0] == 200

        return self.wait("a leader", lambda: next(filter(leads, sorted(self.running)), None))

    def by_role(self) -> list[int]:
        """The leader, then the followers. A seed draws roles, because it can't decide elections."""
        leader = self.leader()
        return [leader, *sorted(self.running - {leader})]

    def describe(self, node: int) -> str:
        return f"node {node} ({'leader' if node == self.leader() else 'follower'})"

    def wait_healthy(self) -> None:
        """The problem `log_time` follows a jump of all clocks, and only time cures it."""

        def is_healthy(node: int) -> bool:
            return self.request("GET", "/health/ready", node=node)[0] == 200 and self.problems(node) <= {"log_time"}

        self.wait("all nodes are ready and have no problem", lambda: all(map(is_healthy, self.running)))

    def wait_applied(self, node: int, index: int) -> None:
        self.wait(f"node {node} applies entry {index}", lambda: self.view(node).get("applied_index", 0) >= index)

    def wait_shipped(self, index: int) -> None:
        def is_shipped() -> bool:
            status = self.call("GET", "/cluster/backup")
            return status["full"]["index"] is not None and (status["log"]["index"] or 0) >= index

        self.wait(f"a full backup, and the shipped log through entry {index}", is_shipped)

    def start(self, node: int) -> None:
        self.script("start", node)
        self.running.add(node)

    def kill(self, *nodes: int) -> None:
        self.check_running()
        for node in nodes:
            self.running.remove(node)
            self.script("kill", node)

    def keep_only(self, survivor: int) -> None:
        """Deletes the other nodes, which must have ended, so that cluster/add can make them again."""
        for node in {int(word) for word in (self.home / "nodes").read_text().split()} - {survivor}:
            self.shell(f"stop_postgres {node}; wipe_node {node}")
            self._save_logs(self.home / f"node-{node}")
            shutil.rmtree(self.home / f"node-{node}")
        self.shell(f"source {REPOSITORY}/cluster/kafka.sh; write_nodes {survivor}; write_environment")

    def destroy(self) -> None:
        """Leaves only the logs."""
        self.running.clear()
        self.kill_all()
        for folder in self.home.glob("node-*"):
            self._save_logs(folder)
        if (self.home / "cluster-id").exists():
            self.script("down")
            self.shell('for node in "${NODES[@]}"; do wipe_node "$node"; done')
            self.script("down", "--wipe")

    def _save_logs(self, folder: Path) -> None:
        self._logs.mkdir(parents=True, exist_ok=True)
        for log in folder.glob("*log"):
            with (self._logs / f"{folder.name}.{log.name}").open("ab") as saved:
                saved.write(log.read_bytes())
