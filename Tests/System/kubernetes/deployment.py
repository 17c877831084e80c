"""One cluster from the rendered manifests. Each test runs under payments, and leaves three nodes that have them all."""

from __future__ import annotations

import http.client
import json
import random
import socket
import ssl
import sys
import tempfile
import threading
import unittest
from contextlib import closing
from functools import partial
from pathlib import Path
from typing import Any, ClassVar

from kubelet import Kubelet
from pod import Pod
from programs import REPOSITORY, run
from waiting import after_long_work, eventually

MANIFESTS = REPOSITORY / "packaging/kubernetes"


class DeploymentTest(unittest.TestCase):
    kubelet_class: ClassVar[type[Kubelet]] = Kubelet
    kubelet: ClassVar[Kubelet]
    keys: ClassVar[Path]
    token: ClassVar[str]
    acknowledged: ClassVar[set[str]]

    @classmethod
    def setUpClass(cls) -> None:
        folder = Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="redoubt-test.")))
        cls.keys = folder / "keys"
        cls.acknowledged = set()
        cls.kubelet = cls.kubelet_class(folder)
        cls.addClassCleanup(cls.kubelet.close)
        cls.kubelet.api.apply(run(MANIFESTS / "secrets", cls.keys))
        cls.kubelet.api.apply(run("kustomize", "build", MANIFESTS))
        cls.kubelet.start()
        try:
            cls.kubelet.wait_ready()
        except AssertionError:
            cls.show_logs()
            raise
        mint = "token mint --subject test --role operator --key /run/redoubt/keys/token.secret"
        cls.token = cls.redoubt(*mint.split()).strip()

    @classmethod
    def show_logs(cls) -> None:
        for pod in cls.kubelet.pods.values():
            for container in pod.containers:
                lines = [line for line in pod.log(container).splitlines() if "to peer" not in line]
                print(f"-- {container} of {pod.name}", *lines[-20:], sep="\n", file=sys.stderr)

    def run(self, result: unittest.TestResult | None = None) -> unittest.TestResult | None:
        super().run(result)
        if result and not result.wasSuccessful() and hasattr(self, "kubelet"):
            self.show_logs()
        return result

    def setUp(self) -> None:
        self.stop = threading.Event()
        self.payer = threading.Thread(target=self.pay, daemon=True)
        self.payer.start()
        self.addCleanup(self.stop.set)
        self.see_payments()

    @classmethod
    def redoubt(cls, *words: str) -> str:
        command = ["/opt/redoubt/cluster/container/pod-redoubt", *words]
        done = cls.kubelet.pods[0].containers["node"].execute(command, 120)
        assert done.returncode == 0, done
        return done.stdout

    def connect(self, endpoint: tuple[str, int]) -> ssl.SSLSocket:
        trust = ssl.create_default_context(cafile=self.keys / "keys/ca.crt")
        return trust.wrap_socket(socket.create_connection(endpoint, 10), server_hostname="redoubt.redoubt.svc")

    def ask(self, path: str, body: str | None = None, key: str = "") -> Any:
        """Through the service for clients. None without an answer."""
        headers = {"Authorization": f"Bearer {self.token}", "Content-Type": "application/json"}
        try:
            with closing(http.client.HTTPConnection("redoubt.redoubt.svc")) as connection:
                connection.sock = self.connect(random.choice(self.kubelet.endpoints("redoubt")))
                connection.request(
                    "POST" if body else "GET", path, body, headers | ({"Idempotency-Key": key} if key else {})
                )
                response = connection.getresponse()
                return json.load(response) if response.status < 300 else None
        except (IndexError, OSError, http.client.HTTPException):
            return None

    def pay(self) -> None:
        """Repeats each payment until it is acknowledged, as a client does."""
        usual = {"amount": 12, "currency": "EUR", "location": "Berlin, DE", "merchant": "Corner Books"}
        while not self.stop.wait(0.03):
            key = f"order-{len(self.acknowledged)}"
            body = json.dumps(usual | {"user_id": key})
            answer = after_long_work("a payment", partial(self.ask, "/transactions", body, key))
            self.acknowledged.add(answer["transaction_id"])

    def see_payments(self) -> None:
        goal = len(self.acknowledged) + 10
        eventually("more payments", lambda: len(self.acknowledged) >= goal)

    def cluster(self) -> Any:
        """As the leader sees it."""
        return eventually(
            "the leader", lambda: (view := self.ask("/cluster")) and view["leader"] == view["node"] and view
        )

    def lead(self, number: int) -> None:
        def leads() -> bool:
            self.ask("/cluster/leader", json.dumps({"target": number}))
            return bool(self.cluster()["leader"] == number)

        eventually(f"node {number} leads", leads)

    def settle(self, count: int) -> None:
        def is_settled() -> bool:
            found = self.cluster()["membership"]
            members = sorted(found["voters"]), found["learners"], found["outgoing"], found["committed"]
            return members == (list(range(1, count + 1)), [], [], True)

        self.kubelet.wait_ready()
        eventually(f"{count} voters", is_settled)
        self.see_payments()

    def scale(self, replicas: int) -> None:
        self.kubelet.scale(replicas)
        self.settle(replicas)

    def see_log(self, ordinal: int, text: str) -> None:
        eventually(text, lambda: (pod := self.kubelet.pods.get(ordinal)) and text in pod.log())

    def stored(self, pod: Pod) -> int:
        query = ["psql", "--host=/run/postgresql", "--username=redoubt", "-XAtc", "SELECT count(*) FROM transactions"]
        return int(pod.containers["postgres"].execute(query, 30).stdout)

    def check_nothing_is_lost(self) -> None:
        self.settle(3)
        self.stop.set()
        self.payer.join()
        self.assertTrue(json.loads(self.redoubt("verify", "--json"))["equal"])
        for pod in self.kubelet.pods.values():
            self.assertEqual(self.stored(pod), len(self.acknowledged), pod.name)
            self.assertEqual(pod.restarts, 0, pod.name)
        self.assertEqual(self.kubelet.faults + self.kubelet.api.forbidden, [])
