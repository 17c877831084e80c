"""Plays the kubelet, the controller of a StatefulSet and the DNS of Kubernetes, by what the manifests say."""

from __future__ import annotations

import itertools
import os
import shutil
import threading
from pathlib import Path
from typing import Any, ClassVar

from api import ADDRESS, API
from containers import Manifest, build_images
from pod import BRIDGE, NETWORK_6, Pod
from programs import run
from waiting import eventually


def selects(labels: Manifest, selector: Manifest) -> bool:
    return selector.items() <= labels.items()


class Kubelet:
    is_dual_stack = False
    api_class: ClassVar[Any] = API

    def __init__(self, folder: Path) -> None:
        assert os.getpid() == 1, "cluster/test gives the test namespaces of its own"
        os.umask(0o022)
        run("mount", "--no-mtab", "-t", "tmpfs", "tmpfs", "/run")
        run("ip", "link", "set", "lo", "up")
        run("ip", "link", "add", BRIDGE, "address", "02:00:00:00:00:01", "type", "bridge")
        run("ip", "address", "add", f"{ADDRESS}/16", "dev", BRIDGE)
        if self.is_dual_stack:
            run("ip", "address", "add", f"{NETWORK_6}:1/64", "dev", BRIDGE, "nodad")
        run("ip", "link", "set", BRIDGE, "up")
        self.folder, self.claims = folder, folder / "claims"
        self.api = self.api_class(folder)
        self.images = build_images(folder / "images")
        self.pods: dict[int, Pod] = {}
        # Ordinals for which no machine has room.
        self.pending: set[int] = set()
        # Hooks that failed, and containers that did not stop in good order.
        self.faults: list[str] = []
        self._serials = itertools.count()
        self._stop = threading.Event()
        self._controller = threading.Thread(target=self._control, daemon=True)

    def start(self) -> None:
        assert self.api.set["spec"]["podManagementPolicy"] == "Parallel"
        assert self.api.set["spec"]["persistentVolumeClaimRetentionPolicy"]["whenScaled"] == "Retain"
        self._controller.start()

    def close(self) -> None:
        self._stop.set()
        if self._controller.is_alive():
            self._controller.join()
        for pod in self.pods.values():
            pod.delete(is_crash=True)
        eventually("the end of all pods", lambda: all(pod.is_gone for pod in self.pods.values()))
        self.api.close()
        run("ip", "link", "delete", BRIDGE)

    def _control(self) -> None:
        while not self._stop.wait(0.1):
            spec = self.api.set["spec"]
            self._run(dict.fromkeys(range(spec["replicas"]), spec["template"]["spec"]))

    def _run(self, wanted: dict[int, Manifest]) -> None:
        """Starts these pods, and stops all others."""
        kept = {ordinal: pod for ordinal, pod in self.pods.items() if not pod.is_gone}
        missing = wanted.keys() - self.pending - self.pods.keys()
        new = {ordinal: Pod(self, ordinal, next(self._serials), wanted[ordinal]) for ordinal in missing}
        if kept | new != self.pods:
            self.pods = kept | new
            self._publish()
        for pod in new.values():
            pod.start()
        for ordinal in kept.keys() - wanted.keys():
            kept[ordinal].delete()

    def _publish(self) -> None:
        """The names of the headless service, as a file of hosts in each pod."""
        spec, namespace = self.api.set["spec"], self.api.set["metadata"]["namespace"]
        service = self.api.objects["Service", spec["serviceName"]]["spec"]
        assert service["clusterIP"] == "None" and service["publishNotReadyAddresses"]
        assert selects(spec["template"]["metadata"]["labels"], service["selector"])
        domain = f"{spec['serviceName']}.{namespace}.svc.cluster.local"
        families = 2 if "DualStack" in service.get("ipFamilyPolicy", "") else 1
        for pod in self.pods.values():
            lines = ["127.0.0.1 localhost", *(f"{own} {pod.name}.{domain} {pod.name}" for own in pod.addresses)]
            for other in set(self.pods.values()) - {pod}:
                lines += [f"{address} {other.name}.{domain}" for address in other.addresses[:families]]
            (pod.folder / "names/next").write_text("\n".join(lines) + "\n")
            (pod.folder / "names/next").replace(pod.folder / "names/hosts")

    def endpoints(self, name: str) -> list[tuple[str, int]]:
        service = self.api.objects["Service", name]["spec"]
        assert selects(self.api.set["spec"]["template"]["metadata"]["labels"], service["selector"])
        port = service["ports"][0]["targetPort"]
        return [(address, pod.port(port)) for pod in self.pods.values() if pod.is_ready for address in pod.addresses]

    # What people do with kubectl

    def scale(self, replicas: int) -> None:
        self.api.set["spec"]["replicas"] = replicas

    def wait_ready(self) -> None:
        def is_done() -> bool:
            pods, wanted = self.pods, set(range(self.api.set["spec"]["replicas"])) - self.pending
            return pods.keys() == wanted and all(pod.is_ready for pod in pods.values())

        eventually("all pods are ready, and no others are there", is_done)

    def evict(self, ordinal: int) -> bool:
        """False if the disruption budget refuses."""
        spec, budget = self.api.set["spec"], self.api.all("PodDisruptionBudget")[0]["spec"]
        assert selects(spec["template"]["metadata"]["labels"], budget["selector"]["matchLabels"])
        if spec["replicas"] - sum(pod.is_ready for pod in self.pods.values()) >= budget["maxUnavailable"]:
            return False
        self.pods[ordinal].delete()
        return True

    def hold(self, *ordinals: int, is_crash: bool = False) -> None:
        """Deletes pods, and keeps them from coming back until `pending` is cleared."""
        self.pending |= set(ordinals)
        for ordinal in ordinals:
            self.pods[ordinal].delete(is_crash)
        eventually("the pods are gone", lambda: not self.pods.keys() & ordinals)

    def delete_claims(self, pattern: str) -> None:
        claims = list(self.claims.glob(pattern))
        assert claims, pattern
        for claim in claims:
            shutil.rmtree(claim)
