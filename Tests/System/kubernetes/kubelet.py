"""Plays the kubelet, the controller of a StatefulSet and the DNS of Kubernetes, by what the manifests say."""

from __future__ import annotations

import base64
import http.client
import itertools
import os
import shutil
import tempfile
import threading
import time
from contextlib import closing
from pathlib import Path

from api import ADDRESS, API, NETWORK, PORT
from containers import Container, Manifest, build_images
from programs import run
from waiting import eventually

BRIDGE = "kubelet0"


def selects(labels: Manifest, selector: Manifest) -> bool:
    return selector.items() <= labels.items()


class Pod:
    def __init__(self, kubelet: Kubelet, ordinal: int, serial: int) -> None:
        self._kubelet, self._api = kubelet, kubelet.api
        self.name = f"{self._api.set['metadata']['name']}-{ordinal}"
        self.spec: Manifest = self._api.set["spec"]["template"]["spec"]
        self.address = f"{NETWORK}.{1 + serial // 250}.{1 + serial % 250}"
        self.folder = kubelet.folder / f"pod-{serial}"
        self.containers: dict[str, Container] = {}
        self.ready_since: float | None = None
        self.restarts = 0
        self.is_deleted = self.is_gone = False
        self._started: set[str] = set()
        self._threads: list[threading.Thread] = []
        self._link = f"pod{serial}"
        (self.folder / "names").mkdir(parents=True)
        run("ip", "netns", "add", self.name)
        run("ip", "link", "add", self._link, "type", "veth", "peer", "name", "eth0", "netns", self.name)
        run("ip", "link", "set", self._link, "master", BRIDGE, "up")
        run("ip", "-n", self.name, "address", "add", f"{self.address}/16", "dev", "eth0")
        for link in "lo", "eth0":
            run("ip", "-n", self.name, "link", "set", link, "up")
        self._volumes = {volume["name"]: self.folder / volume["name"] for volume in self.spec["volumes"]}
        for claim in self._api.set["spec"]["volumeClaimTemplates"]:
            self._volumes[claim["metadata"]["name"]] = kubelet.claims / f"{claim['metadata']['name']}-{self.name}"
        for volume in self._volumes.values():
            volume.mkdir(parents=True, exist_ok=True)
            # What fsGroup does at worst: some storage drivers ignore fsGroupChangePolicy.
            run("chgrp", "-R", self.spec["securityContext"]["fsGroup"], volume)
            run("chmod", "-R", "g+rwX", volume)
        self.project()

    def log(self, container: str = "node") -> str:
        file = self.folder / f"{container}.log"
        return file.read_text() if file.exists() else ""

    def port(self, name: str) -> int:
        ports = (port for container in self.spec["containers"] for port in container["ports"])
        return int(next(port["containerPort"] for port in ports if port["name"] == name))

    # Volumes and variables

    def _field(self, reference: Manifest) -> str:
        fields = {"status.podIP": self.address, "metadata.namespace": self._api.set["metadata"]["namespace"]}
        return str(fields[reference["fieldPath"]])

    def _files(self, source: Manifest) -> dict[str, bytes]:
        if "secret" in source:
            data = self._api.objects["Secret", source["secret"]["secretName"]]["data"]
            return {name: base64.b64decode(value) for name, value in data.items()}
        if "configMap" in source:
            data = self._api.objects["ConfigMap", source["configMap"]["name"]]["data"]
            items = source["configMap"].get("items", [{"key": key, "path": key} for key in data])
            return {item["path"]: data[item["key"]].encode() for item in items}
        if "serviceAccountToken" in source:
            return {source["serviceAccountToken"]["path"]: self._api.token.encode()}
        if "downwardAPI" in source:
            return {item["path"]: self._field(item["fieldRef"]).encode() for item in source["downwardAPI"]["items"]}
        return {name: value for part in source["projected"]["sources"] for name, value in self._files(part).items()}

    def project(self) -> None:
        """Writes Secrets and ConfigMaps as the kubelet does: links through `..data`, which changes at once."""
        group = self.spec["securityContext"]["fsGroup"]
        for volume in (volume for volume in self.spec["volumes"] if "emptyDir" not in volume):
            folder = self._volumes[volume["name"]]
            version = Path(tempfile.mkdtemp(prefix="..", dir=folder))
            version.chmod(0o755)
            for name, content in self._files(volume).items():
                (version / name).write_bytes(content)
                (version / name).chmod(volume.get("secret", {}).get("defaultMode", 0o644) | 0o440)
                os.chown(version / name, 0, group)
            (folder / "..next").symlink_to(version.name)
            (folder / "..next").replace(folder / "..data")
            for file in version.iterdir():
                if not (folder / file.name).exists():
                    (folder / file.name).symlink_to(f"..data/{file.name}")

    def _variables(self, container: Manifest) -> dict[str, str]:
        found = {"KUBERNETES_SERVICE_HOST": ADDRESS, "KUBERNETES_SERVICE_PORT": str(PORT)}
        for variable in container.get("env", []):
            if "value" in variable:
                found[variable["name"]] = variable["value"]
            elif reference := variable["valueFrom"].get("configMapKeyRef"):
                data = self._api.objects["ConfigMap", reference["name"]].get("data", {})
                if reference["key"] in data or not reference.get("optional"):
                    found[variable["name"]] = data[reference["key"]]
            else:
                found[variable["name"]] = self._field(variable["valueFrom"]["fieldRef"])
        return found

    # Running

    def start(self) -> None:
        sidecars = self.spec["initContainers"]
        assert all(sidecar["restartPolicy"] == "Always" for sidecar in sidecars)
        for place, container in enumerate(sidecars + self.spec["containers"]):
            before = {sidecar["name"] for sidecar in sidecars[:place]}
            self._threads.append(threading.Thread(target=self._keep, args=(container, before), daemon=True))
            self._threads[-1].start()

    def _keep(self, spec: Manifest, before: set[str]) -> None:
        name = spec["name"]
        mounts = [(self.folder / "names", "/etc/names", True)] + [
            (self._volumes[mount["name"]], mount["mountPath"], mount.get("readOnly", False))
            for mount in spec["volumeMounts"]
        ]
        while not self.is_deleted:
            if before <= self._started:
                container = self.containers[name] = Container(
                    spec,
                    self.spec["securityContext"] | spec["securityContext"],
                    self._kubelet.images[spec["image"].partition(":")[0]],
                    self.name,
                    self.folder / f"root-{name}",
                    mounts,
                    self._variables(spec),
                    self.folder / f"{name}.log",
                )
                self._probe(spec, container)
                if not self.is_deleted:
                    self.ready_since = None
                    self.restarts += 1
                    container.stop(self.spec["terminationGracePeriodSeconds"])
                    time.sleep(1)
            time.sleep(0.1)

    def passes(self, probe: Manifest, container: Container) -> bool:
        if "exec" in probe:
            return container.execute(probe["exec"]["command"], probe["timeoutSeconds"]).returncode == 0
        port = self.port(probe["httpGet"]["port"])
        try:
            with closing(http.client.HTTPConnection(self.address, port, timeout=probe["timeoutSeconds"])) as connection:
                connection.request("GET", probe["httpGet"]["path"])
                return 200 <= connection.getresponse().status < 400
        except (OSError, http.client.HTTPException):
            return False

    def _probe(self, spec: Manifest, container: Container) -> None:
        """Returns when the container has ended, is to be restarted, or is deleted."""
        due, failures = {"startupProbe": 0.0}, dict.fromkeys(("startupProbe", "livenessProbe", "readinessProbe"), 0)
        while container.runs and not self.is_deleted:
            time.sleep(0.1)
            for kind in [kind for kind in due if due[kind] <= time.monotonic()]:
                due[kind] = time.monotonic() + spec[kind]["periodSeconds"]
                failures[kind] = 0 if self.passes(spec[kind], container) else failures[kind] + 1
                if failures[kind] >= spec[kind]["failureThreshold"]:
                    if kind != "readinessProbe":
                        return
                    self.ready_since = None
                elif failures[kind] == 0 and kind == "readinessProbe":
                    self.ready_since = self.ready_since or time.monotonic()
                elif failures[kind] == 0 and kind == "startupProbe":
                    self._started.add(spec["name"])
                    due = {kind: 0.0 for kind in ("livenessProbe", "readinessProbe") if kind in spec}

    @property
    def is_ready(self) -> bool:
        return self.ready_since is not None and not self.is_deleted

    def delete(self, is_crash: bool = False) -> None:
        """Returns at once. A crash runs no hook and gives no time."""
        if not self.is_deleted:
            self.is_deleted = True
            threading.Thread(target=self._terminate, args=(is_crash,), daemon=True).start()

    def _terminate(self, is_crash: bool) -> None:
        end = time.monotonic() + (0 if is_crash else self.spec["terminationGracePeriodSeconds"])
        for thread in self._threads:
            thread.join()
        for spec in self.spec["containers"] + self.spec["initContainers"][::-1]:
            container = self.containers.get(spec["name"])
            if container is None or not container.runs:
                continue
            if "lifecycle" in spec and not is_crash:
                hook = container.execute(spec["lifecycle"]["preStop"]["exec"]["command"], end - time.monotonic())
                if hook.returncode != 0:
                    self._kubelet.faults.append(f"preStop of {self.name}: {hook}")
            if (status := container.stop(end - time.monotonic())) != 0 and not is_crash:
                self._kubelet.faults.append(f"{spec['name']} of {self.name} ended with {status}")
        run("ip", "link", "delete", self._link)
        run("ip", "netns", "delete", self.name)
        self.is_gone = True


class Kubelet:
    def __init__(self, folder: Path) -> None:
        assert os.getpid() == 1, "cluster/test gives the test namespaces of its own"
        os.umask(0o022)
        run("mount", "--no-mtab", "-t", "tmpfs", "tmpfs", "/run")
        run("ip", "link", "set", "lo", "up")
        run("ip", "link", "add", BRIDGE, "address", "02:00:00:00:00:01", "type", "bridge")
        run("ip", "address", "add", f"{ADDRESS}/16", "dev", BRIDGE)
        run("ip", "link", "set", BRIDGE, "up")
        self.folder, self.claims = folder, folder / "claims"
        self.api = API(folder)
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

    def _control(self) -> None:
        while not self._stop.wait(0.1):
            replicas = self.api.set["spec"]["replicas"]
            kept = {ordinal: pod for ordinal, pod in self.pods.items() if not pod.is_gone}
            missing = set(range(replicas)) - self.pending - kept.keys()
            new = {ordinal: Pod(self, ordinal, next(self._serials)) for ordinal in missing}
            if kept | new != self.pods:
                self.pods = kept | new
                self._publish()
            for pod in new.values():
                pod.start()
            for ordinal, pod in kept.items():
                if ordinal >= replicas:
                    pod.delete()

    def _publish(self) -> None:
        """The names of the headless service, as a file of hosts in each pod."""
        spec, namespace = self.api.set["spec"], self.api.set["metadata"]["namespace"]
        service = self.api.objects["Service", spec["serviceName"]]["spec"]
        assert service["clusterIP"] == "None" and service["publishNotReadyAddresses"]
        assert selects(spec["template"]["metadata"]["labels"], service["selector"])
        domain = f"{spec['serviceName']}.{namespace}.svc.cluster.local"
        for pod in self.pods.values():
            lines = ["127.0.0.1 localhost", f"{pod.address} {pod.name}.{domain} {pod.name}"]
            lines += [f"{other.address} {other.name}.{domain}" for other in self.pods.values() if other != pod]
            (pod.folder / "names/next").write_text("\n".join(lines) + "\n")
            (pod.folder / "names/next").replace(pod.folder / "names/hosts")

    def endpoints(self, name: str) -> list[tuple[str, int]]:
        service = self.api.objects["Service", name]["spec"]
        assert selects(self.api.set["spec"]["template"]["metadata"]["labels"], service["selector"])
        port = service["ports"][0]["targetPort"]
        return [(pod.address, pod.port(port)) for pod in self.pods.values() if pod.is_ready]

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

    def roll(self) -> None:
        for ordinal in sorted(self.pods, reverse=True):
            self.pods[ordinal].delete()
            self.wait_ready()
            time.sleep(self.api.set["spec"]["minReadySeconds"])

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
