"""The pods under the real API server and controllers of Kubernetes, on a dual-stack network."""

from __future__ import annotations

import http.client
import json
import shutil
import socket
import threading
import unittest
from contextlib import closing, suppress
from typing import ClassVar
from urllib.parse import quote

from control_plane import APPS, ControlledKubelet
from deployment import MANIFESTS, DeploymentTest
from programs import REPOSITORY, only_full, run
from waiting import consistently, eventually

# Each pod takes a step of a rollout within this time.
STEP_SECONDS = 15
PROMETHEUS = "127.0.0.1:9090"


@only_full
@unittest.skipUnless(shutil.which("kube-apiserver"), "needs micromamba, which installs from conda-forge")
class Controllers(DeploymentTest):
    kubelet_class = ControlledKubelet
    kubelet: ClassVar[ControlledKubelet]

    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        folder = shutil.copytree(REPOSITORY / "cluster/prometheus", cls.kubelet.folder / "prometheus")
        file, access = folder / "kubernetes.yml", f"\n        kubeconfig_file: {cls.kubelet.api.configuration}"
        # This one runs in no pod.
        file.write_text(file.read_text().replace("- role: pod", "- role: pod" + access))
        options = {"config.file": file, "storage.tsdb.path": folder / "data", "web.listen-address": PROMETHEUS}
        cls.kubelet.api.start("prometheus", **options)

    def setUp(self) -> None:
        super().setUp()
        self.rollout_status()
        self.watch = threading.Thread(target=self.watch_the_majority, daemon=True)
        self.watch.start()

    def watch_the_majority(self) -> None:
        membership = self.cluster()["membership"]
        while not self.stop.wait(0.1):
            nodes = {ordinal + 1: pod.containers.get("node") for ordinal, pod in self.kubelet.pods.items()}
            running = {number for number, node in nodes.items() if node and node.runs}
            if (view := self.ask("/cluster")) and view["membership"]["index"] > membership["index"]:
                membership = view["membership"]
            for voters in membership["voters"], membership["outgoing"]:
                if voters and 2 * len(running.intersection(voters)) <= len(voters):
                    self.kubelet.faults.append(f"only {running} of {voters} run")
                    return

    def check_nothing_is_lost(self) -> None:
        self.rollout_status()
        self.assertTrue(self.watch.is_alive(), self.kubelet.faults)
        super().check_nothing_is_lost()

    def rollout_status(self, seconds: int = 400, fails: bool = False) -> str:
        environment = self.kubelet.api.environment
        return run(MANIFESTS / "rollout-status", "redoubt", seconds, fails=fails, environment=environment)

    def apply(self, settings: str) -> None:
        changed = shutil.copytree(MANIFESTS, self.kubelet.folder / "changed", dirs_exist_ok=True)
        (changed / "extra.yaml").write_text(settings + "\n")
        self.kubelet.api.kubectl("apply", "-k", changed)

    def see_series(self, query: str, label: str, *values: str) -> None:
        def has_them() -> bool:
            with suppress(OSError), closing(http.client.HTTPConnection(PROMETHEUS, timeout=10)) as connection:
                connection.request("GET", f"/api/v1/query?query={quote(query)}")
                if (response := connection.getresponse()).status == 200:
                    return sorted(each["metric"][label] for each in json.load(response)["data"]["result"]) == [*values]
            return False

        eventually(f"Prometheus has {query} for {values}", has_them)

    def test_a_rollout_while_one_pod_is_down_deletes_no_other(self) -> None:
        before, others = self.cluster()["membership"], [self.kubelet.pods[1], self.kubelet.pods[2]]
        self.kubelet.pending.add(0)
        self.assertTrue(self.kubelet.evict(0))
        self.kubelet.wait_ready()
        self.apply("log_format: json")
        self.assertIn("has not ended", self.rollout_status(2 * STEP_SECONDS, fails=True))
        self.see_log(1, "the rollout waits for redoubt-0")
        self.assertFalse(self.kubelet.evict(1))
        self.see_series('up{job="redoubt"}', "node", "2", "3")
        self.see_series('ALERTS{alertname="RedoubtMemberMissing"}', "severity", "warning")
        self.assertFalse(any(pod.is_deleted for pod in others))
        self.kubelet.pending.clear()
        self.rollout_status()
        for ordinal in range(3):
            self.see_log(ordinal, '"message":"node started"')
        self.redoubt("cluster", "status")
        self.check_nothing_is_lost()
        self.assertEqual(self.cluster()["membership"], before)

    def test_a_bad_setting_takes_one_pod_and_can_be_taken_back(self) -> None:
        pods = list(self.kubelet.pods.values())
        self.apply("log_level: loud")
        eventually("a pod that does not start", lambda: any(pod.restarts for pod in self.kubelet.pods.values()))
        consistently("no other pod is taken", lambda: sum(pod.is_deleted for pod in pods) <= 1, STEP_SECONDS)
        self.kubelet.api.kubectl("rollout", "undo", "statefulset/redoubt")
        self.rollout_status()
        self.assertEqual(sum(pod.is_deleted for pod in pods), 1)
        # The eviction may have met the bad pod in the middle of a start.
        bad = next(pod.name for pod in pods if pod.is_deleted)
        self.kubelet.faults[:] = [fault for fault in self.kubelet.faults if bad not in fault]
        self.check_nothing_is_lost()

    def test_a_death_that_kubernetes_has_not_noticed_holds_a_rollout_and_a_drain(self) -> None:
        self.lead(2)
        self.kubelet.silent.add(0)
        self.kubelet.hold(0, is_crash=True)
        eventually("the leader notices", lambda: not all(each["reachable"] for each in self.cluster()["members"]))
        self.kubelet.api.kubectl("rollout", "restart", "statefulset/redoubt")
        self.see_log(1, "the rollout waits for node 1")
        self.assertTrue(self.kubelet.evict(2))
        self.see_log(2, "the majority needs node 3")
        self.see_payments()
        self.kubelet.silent.clear()
        self.kubelet.pending.clear()
        self.check_nothing_is_lost()

    def test_scaling_to_five_and_back_keeps_a_majority_throughout(self) -> None:
        self.scale(5)
        self.lead(5)
        # Without the two that go, two of five would run.
        self.kubelet.hold(1, is_crash=True)
        self.kubelet.scale(3)
        self.kubelet.wait_ready()
        self.see_payments()
        self.kubelet.pending.clear()
        self.check_nothing_is_lost()

    def test_the_policy_refuses_counts_without_a_majority(self) -> None:
        def admits(count: int, part: str) -> bool:
            path = f"{APPS}/statefulsets/redoubt{part}?dryRun=All"
            return bool(self.kubelet.api.ask("PATCH", path, {"spec": {"replicas": count}})[0] == 200)

        self.kubelet.api.kubectl("apply", "-f", MANIFESTS / "replicas-policy.yaml")
        eventually("the policy counts", lambda: not admits(1, ""))
        for part in "", "/scale":
            self.assertEqual([count for count in range(9) if admits(count, part)], [0, 3, 4, 5, 6, 7])
        self.assertIn("3 to 7", self.kubelet.api.kubectl("scale", "statefulset/redoubt", "--replicas=1", fails=True))
        self.check_nothing_is_lost()

    def test_the_ports_are_open_in_both_families_and_prometheus_finds_the_members(self) -> None:
        for service in self.kubelet.api.all("Service"):
            self.assertEqual(service["spec"]["ipFamilies"], ["IPv4", "IPv6"])
        self.see_series("redoubt_is_ready == 1", "node", "1", "2", "3")
        self.check_nothing_is_lost()
        pod = self.kubelet.pods[0]
        for port in "https", "health", "peers":
            for address in pod.addresses:
                with self.subTest(port=port, address=address):
                    socket.create_connection((address, pod.port(port)), 10).close()
