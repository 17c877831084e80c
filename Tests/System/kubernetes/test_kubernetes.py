"""One cluster from the rendered manifests. Each test runs under payments, and leaves three nodes that have them all."""

from __future__ import annotations

import http.client
import json
import random
import socket
import ssl
import subprocess
import sys
import tempfile
import threading
import unittest
from contextlib import closing
from functools import partial
from pathlib import Path
from typing import Any, ClassVar

from kubelet import Kubelet, Pod
from programs import REPOSITORY, only_full, run
from waiting import eventually

MANIFESTS = REPOSITORY / "packaging/kubernetes"


class Kubernetes(unittest.TestCase):
    kubelet: ClassVar[Kubelet]
    keys: ClassVar[Path]
    token: ClassVar[str]
    acknowledged: ClassVar[set[str]] = set()

    @classmethod
    def setUpClass(cls) -> None:
        folder = Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="redoubt-test.")))
        cls.keys = folder / "keys"
        cls.kubelet = Kubelet(folder)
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
        if result and not result.wasSuccessful():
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
            answer = eventually("a payment", partial(self.ask, "/transactions", body, key), 400)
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

    def test_a_drain_of_the_leaders_pod_hands_over_and_keeps_the_member(self) -> None:
        before = self.cluster()
        leader = before["leader"] - 1
        pod = self.kubelet.pods[leader]
        self.kubelet.pending.add(leader)
        self.assertTrue(self.kubelet.evict(leader))
        eventually("the pod is gone", lambda: pod.is_gone)
        self.assertIn("has handed the leadership to", pod.log())
        self.assertFalse(self.kubelet.evict((leader + 1) % 3))
        self.see_payments()
        self.kubelet.pending.clear()
        self.check_nothing_is_lost()
        self.assertNotEqual(self.kubelet.pods[leader].address, pod.address)
        self.assertEqual(self.cluster()["membership"], before["membership"])

    @only_full
    def test_a_rolling_restart_brings_new_settings_and_keeps_the_members(self) -> None:
        before = self.cluster()["membership"]
        files = next(item["data"] for item in self.kubelet.api.all("ConfigMap") if "extra.yaml" in item.get("data", {}))
        files["extra.yaml"] += "log_format: json\n"
        self.kubelet.roll()
        self.see_log(0, '"message":"node started"')
        self.redoubt("cluster", "status")
        self.redoubt("model", "push", "/opt/redoubt/cluster/models/default.model", "--activate")
        self.check_nothing_is_lost()
        self.assertEqual(self.cluster()["membership"], before)

    @only_full
    def test_scaling_to_five_and_back_needs_no_command_also_with_old_volumes(self) -> None:
        self.scale(5)
        self.lead(5)
        self.scale(3)
        self.scale(5)
        before = self.cluster()["membership"]
        self.assertTrue(self.kubelet.evict(4))
        self.settle(5)
        self.assertEqual(self.cluster()["membership"], before)
        # Two of five would be no majority: the pods that go must stay until they are removed.
        self.kubelet.hold(1, is_crash=True)
        self.kubelet.scale(3)
        self.kubelet.wait_ready()
        self.see_payments()
        self.kubelet.pending.clear()
        self.check_nothing_is_lost()

    @only_full
    def test_scaling_to_one_and_zero_loses_nothing_and_a_lone_node_is_live_but_not_ready(self) -> None:
        before = self.cluster()["membership"]
        self.kubelet.scale(1)
        eventually("one pod, not ready", lambda: len(self.kubelet.pods) == 1 and not self.kubelet.pods[0].is_ready)
        pod = self.kubelet.pods[0]
        self.assertTrue(pod.passes(pod.spec["containers"][0]["livenessProbe"], pod.containers["node"]))
        self.kubelet.scale(0)
        self.kubelet.wait_ready()
        self.kubelet.scale(3)
        self.check_nothing_is_lost()
        self.assertEqual(self.cluster()["membership"], before)

    @only_full
    def test_five_members_stay_at_too_few_replicas_and_without_an_answer_of_kubernetes(self) -> None:
        self.scale(5)
        before = self.cluster()["membership"]
        self.kubelet.scale(2)
        eventually("two pods", lambda: len(self.kubelet.pods) == 2)
        self.kubelet.scale(0)
        self.kubelet.wait_ready()
        self.scale(5)
        self.kubelet.api.is_away = True
        self.kubelet.pods[4].delete()
        self.see_log(4, "the members stay as they are")
        self.settle(5)
        self.assertEqual(self.cluster()["membership"], before)
        self.kubelet.api.is_away = False
        # Without their hooks, the leader removes them.
        self.kubelet.hold(3, 4, is_crash=True)
        self.kubelet.scale(3)
        self.kubelet.pending.clear()
        self.check_nothing_is_lost()

    @only_full
    def test_four_of_seven_stop_at_once_and_an_eighth_says_why_it_does_not_start(self) -> None:
        self.scale(7)
        self.kubelet.scale(8)
        self.see_log(7, "has at most 7 nodes")
        self.kubelet.hold(7, is_crash=True)
        self.kubelet.scale(3)
        self.kubelet.pending.clear()
        self.check_nothing_is_lost()

    @only_full
    def test_a_pod_with_empty_volumes_gets_everything_again(self) -> None:
        self.scale(5)
        self.scale(3)
        for ordinal, claims in (0, "*"), (1, "data"), (2, "postgres"), (2, "*"):
            self.kubelet.hold(ordinal)
            self.kubelet.delete_claims(f"{claims}-redoubt-{ordinal}")
            self.kubelet.pending.clear()
            self.settle(3)
        # The old volumes know none of the present lives.
        self.scale(4)
        self.scale(5)
        # Three of five members come back, and remove the others.
        self.kubelet.scale(0)
        self.kubelet.wait_ready()
        self.kubelet.scale(3)
        self.check_nothing_is_lost()

    @only_full
    def test_two_empty_founders_found_no_second_cluster(self) -> None:
        eventually("the note", lambda: self.kubelet.api.objects["ConfigMap", "redoubt-state"].get("data"))
        self.kubelet.hold(0, 1, 2)
        kept = self.kubelet.claims.rename(self.kubelet.folder / "kept")
        self.kubelet.pending = {2}
        for ordinal in 0, 1:
            self.see_log(ordinal, "founds no cluster")
            # That comes after the time that founders wait for each other.
            self.see_log(ordinal, "this node waits for others")
            self.assertNotIn("founds the cluster", self.kubelet.pods[ordinal].log())
        self.kubelet.hold(0, 1)
        self.kubelet.delete_claims("*")
        kept.replace(self.kubelet.claims)
        self.kubelet.pending.clear()
        self.check_nothing_is_lost()

    @only_full
    def test_nodes_take_new_certificates_but_not_the_keys_of_another_cluster(self) -> None:
        def put(*arguments: object) -> None:
            self.kubelet.api.apply(run(MANIFESTS / "secrets", *arguments))
            for pod in self.kubelet.pods.values():
                pod.project()

        def certificates() -> set[bytes | None]:
            found = set()
            for endpoint in self.kubelet.endpoints("redoubt"):
                with self.connect(endpoint) as connection:
                    found.add(connection.getpeercert(binary_form=True))
            return found

        before = certificates()
        put(self.kubelet.folder / "other-keys")
        self.see_log(0, "the keys of another cluster")
        self.assertEqual(certificates(), before)
        put(self.keys, "--renew")
        eventually("new certificates", lambda: len(certificates() - before) == 3)
        self.check_nothing_is_lost()


class Secrets(unittest.TestCase):
    def test_it_makes_keys_once_and_keeps_the_authoritys_key_to_itself(self) -> None:
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()), "keys")
        refusal = subprocess.run([MANIFESTS / "secrets", folder, "--renew"], capture_output=True, check=False)
        self.assertEqual((refusal.returncode, refusal.stdout, folder.exists()), (1, b"", False))
        first = run(MANIFESTS / "secrets", folder, "--namespace", "fraud")
        self.assertEqual(run(MANIFESTS / "secrets", folder), first)
        self.assertIn('namespace: "fraud"', first)
        self.assertNotIn("ca.key", first)
        self.assertEqual(run("find", folder, "-perm", "/077"), "")
        for step in "--add-authority", "--renew", "--drop-authority":
            last = run(MANIFESTS / "secrets", folder, step)
        kept = {line.split('"')[1] for line in set(first.splitlines()) & set(last.splitlines()) if line[0] == " "}
        self.assertEqual(kept, {"cluster-id", "sealing.key", "token.secret", "backup.key"})
        host = "redoubt-6.redoubt-peers.fraud.svc.cluster.local"
        run(
            "openssl", "verify", "-CAfile", folder / "keys/ca.crt", "-verify_hostname", host, folder / "keys/node-7.crt"
        )
