"""A pod as a kubelet runs it: network, volumes, variables, containers, probes and hook."""

from __future__ import annotations

import base64
import http.client
import os
import tempfile
import threading
import time
from contextlib import closing
from pathlib import Path
from typing import TYPE_CHECKING

from api import ADDRESS, NETWORK, PORT
from containers import Container, Manifest
from programs import run

if TYPE_CHECKING:
    from kubelet import Kubelet

BRIDGE = "kubelet0"
NETWORK_6 = "fd00:213:"


class Pod:
    def __init__(self, kubelet: Kubelet, ordinal: int, serial: int, spec: Manifest) -> None:
        self._kubelet, self._api = kubelet, kubelet.api
        self.name = f"{self._api.set['metadata']['name']}-{ordinal}"
        self.spec = spec
        self.address = f"{NETWORK}.{1 + serial // 250}.{1 + serial % 250}"
        self.addresses = [self.address] + [f"{NETWORK_6}:1:{serial:x}"] * kubelet.is_dual_stack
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
        for address in self.addresses[1:]:
            run("ip", "-n", self.name, "address", "add", f"{address}/64", "dev", "eth0", "nodad")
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
        fields = {
            "status.podIP": self.address,
            "status.podIPs": ",".join(self.addresses),
            "metadata.namespace": self._api.set["metadata"]["namespace"],
        }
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
        for volume in (
            volume for volume in self.spec["volumes"] if not volume.keys() & {"emptyDir", "persistentVolumeClaim"}
        ):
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
