"""Local clusters that a test makes with the scripts of operators, and payments for them."""

from __future__ import annotations

import hashlib
import http.client
import json
import os
import random
import shlex
import signal
import socket
import ssl
import subprocess
import tempfile
import threading
import time
import unittest
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager, suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any, TypeVar

# The tests can run against the scripts and the program of another version.
REPOSITORY = Path(os.environ.get("REDOUBT_TEST_CHECKOUT", Path(__file__).resolve().parents[2]))
PROGRAM = os.environ["REDOUBT_BINARY"]
IS_SHORT = "REDOUBT_TEST_SHORT" in os.environ
Value = TypeVar("Value")

# With the order in which a digest reads their rows.
TABLES = {
    "transactions": "id",
    "idempotency_keys": "key",
    "labels": "log_index, position",
    "detection_changes": "log_index",
    "stream_offsets": "topic, partition",
    "dead_letters": "log_index, position",
    "alerts": "log_index, position",
    "alert_reviews": "log_index, position",
    "audit_log": "log_index",
}


def eventually(what: str, look: Callable[[], Value | None], seconds: int = 90) -> Value:
    end = time.monotonic() + seconds
    while not (found := look()):
        if time.monotonic() > end:
            raise AssertionError(f"not within {seconds} s: {what}")
        time.sleep(0.1)
    return found


def runs(pid: int) -> bool:
    try:
        return Path(f"/proc/{pid}/stat").read_text().rpartition(") ")[2][0] != "Z"
    except (FileNotFoundError, ProcessLookupError):
        return False


def free_port() -> int:
    """Below the ports that the system gives to outgoing connections."""
    while True:
        with socket.socket() as probe, suppress(OSError):
            probe.bind(("127.0.0.1", port := random.randrange(20_000, 32_000)))
            return port


class Cluster:
    def __init__(self, home: Path, ports: int, settings: dict[str, Any]) -> None:
        self.home = home
        self.keys = home / "keys"
        self._offset = int(os.environ.get("REDOUBT_TEST_PORT_OFFSET", "200")) + 10 * ports
        self.variables = {"REDOUBT_KAFKA_SESSION_TIMEOUT_MILLISECONDS": "6000"}
        home.mkdir()
        if "REDOUBT_TEST_CHECKOUT" not in os.environ:
            settings = {"learning": {"enabled": False}} | settings
        lines = [f"{key}: {json.dumps(value)}" for key, value in settings.items()]
        (home / "extra.yaml").write_text("".join(f"{line}\n" for line in lines))

    @property
    def name(self) -> str:
        return (self.home / "cluster-id").read_text().strip()

    @property
    def environment(self) -> dict[str, str]:
        found = {name: value for name, value in os.environ.items() if not name.startswith(("REDOUBT_", "AWS_"))}
        if (self.home / "env").exists():
            words = shlex.split((self.home / "env").read_text(), comments=True)
            found |= dict(word.split("=", 1) for word in words if "=" in word)
        own = {"REDOUBT_HOME": self.home, "REDOUBT_PORT_OFFSET": self._offset, "REDOUBT_BINARY": PROGRAM}
        own["REDOUBT_POSTGRES_PROGRAMS"] = os.environ.get("REDOUBT_POSTGRES_PROGRAMS", "")
        return found | {name: str(value) for name, value in own.items()} | self.variables

    def run(self, *words: object, fails: bool = False) -> str:
        """What a program prints. Of one that must fail also its errors."""
        command = [str(word) for word in words]
        done = subprocess.run(command, env=self.environment, capture_output=True, text=True, timeout=600, check=False)
        if (done.returncode != 0) != fails:
            raise AssertionError(f"{command} ended with {done.returncode}: {done.stdout}{done.stderr}")
        return done.stdout + done.stderr if fails else done.stdout

    def script(self, name: str, *words: object, fails: bool = False) -> str:
        return self.run(REPOSITORY / "cluster" / name, *words, fails=fails)

    def redoubt(self, *words: object) -> Any:
        return json.loads(self.run(PROGRAM, *words, "--json"))

    def refusal(self, *words: object) -> str:
        return self.run(PROGRAM, *words, fails=True)

    def ask(self, method: str, path: str, body: str | None = None, node: int = 1) -> Any:
        trust = ssl.create_default_context(cafile=self.keys / "ca.crt")
        kind = "application/x-ndjson" if path.endswith("/batch") else "application/json"
        headers = {
            "Authorization": f"Bearer {(self.keys / 'operator.token').read_text().strip()}",
            "Content-Type": kind,
        }
        port = 8440 + self._offset + node
        with closing(http.client.HTTPSConnection("127.0.0.1", port, context=trust, timeout=30)) as connection:
            connection.request(method, path, body, headers)
            response = connection.getresponse()
            text = response.read().decode()
        if response.status >= 300:
            raise OSError(f"{method} {path}: {response.status} {text}")
        return text if path == "/metrics" else json.loads(text)

    def metric(self, name: str, node: int = 1) -> float:
        lines = self.ask("GET", "/metrics", node=node).splitlines()
        return next(float(line.split()[1]) for line in lines if line.startswith(name + " "))

    def pay(self, count: int, merchant: str | None = None, node: int = 1) -> list[str]:
        usual = {"currency": "EUR", "location": "Berlin, DE", "merchant": merchant or f"shop {random.randrange(50)}"}
        lines = (
            json.dumps(usual | {"user_id": f"user-{random.randrange(20_000)}", "amount": random.randrange(1, 200)})
            for _ in range(count)
        )
        answer = self.ask("POST", "/transactions/batch", "\n".join(lines), node)
        return list(answer["transaction_ids"])

    @contextmanager
    def load(self) -> Iterator[dict[str, float]]:
        """Some hundred payments a second, at any node that runs. Gives when each was acknowledged."""
        acknowledged: dict[str, float] = {}
        stop = threading.Event()

        def post() -> None:
            while not stop.wait(0.02):
                try:
                    acknowledged.update(dict.fromkeys(self.pay(10, node=random.randint(1, 3)), time.time()))
                except (OSError, http.client.HTTPException):
                    continue

        thread = threading.Thread(target=post)
        thread.start()
        try:
            yield acknowledged
        finally:
            stop.set()
            thread.join()

    def pid(self, node: int) -> int:
        return int((self.home / f"node-{node}/pid").read_text())

    def log(self, node: int) -> str:
        return (self.home / f"node-{node}/log").read_text()

    def terminate(self) -> float:
        """Sends SIGTERM to all nodes. Returns the seconds until the last has ended."""
        began, pids = time.monotonic(), [self.pid(node) for node in (1, 2, 3)]
        for pid in pids:
            os.kill(pid, signal.SIGTERM)
        eventually("the end of all nodes", lambda: not any(map(runs, pids)), 20)
        return time.monotonic() - began

    def kill_all(self) -> None:
        for file in self.home.glob("node-*/pid"):
            if runs(pid := int(file.read_text())):
                os.kill(pid, signal.SIGKILL)

    def leader(self) -> int:
        return int(eventually("a leader", lambda: self.ask("GET", "/cluster").get("leader")))

    def wait_for(self, job: str, index: int = 1) -> None:
        eventually(f"{job} at entry {index}", lambda: (self.redoubt("backup", "status")[job]["index"] or 0) >= index)

    def digest(self) -> tuple[int, str]:
        """A new entry, and the digest that all nodes have there."""
        answer = self.redoubt("verify")
        return answer["index"], answer["nodes"][0]["digest"]

    def restored_digest(self, goal: object) -> str:
        return str(self.redoubt("backup", "verify", "--level", "restore", "--to", goal)["digest"])

    def query(self, sql: str) -> bytes:
        database = self.environment["REDOUBT_DATABASES"].split()[0]
        return subprocess.run(["psql", database, "-XAtqc", sql], capture_output=True, check=True).stdout

    def stored(self) -> int:
        return int(self.query("SELECT count(*) FROM transactions"))

    def digest_of_tables(self, index: int) -> str:
        """As it was at an earlier entry, without the product's help. For clusters that have only added rows."""
        digest = hashlib.sha256()
        for table, order in TABLES.items():
            condition = "true" if table == "idempotency_keys" else f"log_index <= {index}"
            rows = f"SELECT * FROM {table} WHERE {condition} ORDER BY {order}"
            digest.update(self.query(f"COPY ({rows}) TO STDOUT (FORMAT binary)"))
        return digest.hexdigest()


class ClusterTest(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="redoubt-test.")))
        # PostgreSQL's own user has to pass through.
        self.folder.chmod(0o711)
        self.target = self.folder / "backups"
        self._clusters = 0

    def cluster(self, **settings: Any) -> Cluster:
        """Not started yet. It can run beside the one before."""
        self._clusters += 1
        cluster = Cluster(self.folder / f"cluster-{self._clusters}", self._clusters % 2, settings)
        self.addCleanup(cluster.script, "down", "--wipe")
        return cluster

    def start(self, *options: str, target: object = None, **settings: Any) -> Cluster:
        """Returns when the cluster has made its first backup and has proved it, both by itself."""
        cluster = self.cluster(**settings)
        cluster.script("up", "--no-sample", "--backup", target or self.target, *options)
        eventually("the newest formats", lambda: cluster.ask("GET", "/cluster")["cluster_version"] != "0.1")
        cluster.wait_for("test")
        return cluster

    def receive(self, cluster: Cluster, take: Callable[[Any], object]) -> None:
        """Gives the cluster a webhook, whose alerts go to `take`."""

        class Receiver(BaseHTTPRequestHandler):
            def do_POST(self) -> None:
                take(json.loads(self.rfile.read(int(self.headers["Content-Length"]))))
                self.send_response_only(204)
                self.end_headers()

        server = self.enterContext(ThreadingHTTPServer(("127.0.0.1", 0), Receiver))
        threading.Thread(target=server.serve_forever).start()
        self.addCleanup(server.shutdown)
        webhook = {"url": f"http://127.0.0.1:{server.server_port}/", "secret": "s" * 32}
        cluster.ask("PUT", "/webhooks/desk", json.dumps(webhook))
