"""The pods under a played controller, on IPv4."""

from __future__ import annotations

import subprocess
import tempfile
import unittest
from pathlib import Path

from deployment import MANIFESTS, DeploymentTest
from programs import only_full, run
from waiting import eventually


class Kubernetes(DeploymentTest):
    def test_a_cluster_begins_with_the_model_that_ships(self) -> None:
        eventually("an active model", lambda: (self.ask("/models") or {}).get("active"))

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
