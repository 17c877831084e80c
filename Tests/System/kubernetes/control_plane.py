"""The real etcd, API server and controllers of Kubernetes, and a played kubelet that runs the pods that they make."""

from __future__ import annotations

import http.client
import json
import os
import secrets
import ssl
import subprocess
import time
from contextlib import closing, suppress
from pathlib import Path

from api import ADDRESS, PORT, Objects
from containers import Manifest
from kubelet import Kubelet
from programs import run
from waiting import eventually

CORE, APPS = "/api/v1/namespaces/redoubt", "/apis/apps/v1/namespaces/redoubt"


class ControlPlane(Objects):
    def __init__(self, folder: Path) -> None:
        self.objects = {}
        self._folder, self._administrator = folder, secrets.token_hex()
        self._processes: list[subprocess.Popen[bytes]] = []
        certificate, key, self.configuration = folder / "api.crt", folder / "api.key", folder / "kubeconfig"
        run(
            *("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=kubernetes"),
            *("-addext", f"subjectAltName=IP:{ADDRESS}", "-keyout", key, "-out", certificate),
        )
        self._trust = ssl.create_default_context(cafile=certificate)
        (folder / "tokens").write_text(f"{self._administrator},admin,1,system:masters\n")
        audit = {"apiVersion": "audit.k8s.io/v1", "kind": "Policy", "omitStages": ["RequestReceived"]}
        rules = [{"level": "Metadata", "users": ["system:serviceaccount:redoubt:redoubt"]}]
        (folder / "audit.json").write_text(json.dumps(audit | {"rules": rules}))
        self.environment = {"PATH": os.environ["PATH"], "HOME": str(folder), "KUBECONFIG": str(self.configuration)}
        server, etcd = f"https://{ADDRESS}:{PORT}", "http://127.0.0.1:2379"
        self.kubectl("config", "set-cluster", "test", "--server", server, "--certificate-authority", certificate)
        self.kubectl("config", "set-credentials", "test", "--token", self._administrator)
        self.kubectl("config", "set-context", "test", "--cluster=test", "--user=test", "--namespace=redoubt")
        self.kubectl("config", "use-context", "test")
        self.start(
            "etcd", data_dir=folder / "etcd", unsafe_no_fsync=True, listen_client_urls=etcd, advertise_client_urls=etcd
        )
        self.start(
            "kube-apiserver",
            etcd_servers=etcd,
            bind_address=ADDRESS,
            advertise_address=ADDRESS,
            secure_port=PORT,
            tls_cert_file=certificate,
            tls_private_key_file=key,
            token_auth_file=folder / "tokens",
            authorization_mode="RBAC",
            service_account_key_file=key,
            service_account_signing_key_file=key,
            service_account_issuer=server,
            service_cluster_ip_range="10.96.0.0/16,fd00:96::/112",
            audit_policy_file=folder / "audit.json",
            audit_log_path=folder / "audit.log",
        )
        eventually("the API server", self._is_ready)
        self.start(
            "kube-controller-manager",
            kubeconfig=self.configuration,
            leader_elect=False,
            secure_port=0,
            root_ca_file=certificate,
            controllers="statefulset,disruption,root-ca-cert-publisher",
        )
        self.kubectl("create", "namespace", "redoubt")
        self.kubectl("label", "namespace", "redoubt", "pod-security.kubernetes.io/enforce=restricted")
        eventually("the controllers", lambda: self.ask("GET", f"{CORE}/configmaps/kube-root-ca.crt")[0] == 200)

    def start(self, program: str, **options: object) -> None:
        words = [f"--{name.replace('_', '-')}={value}" for name, value in options.items()]
        with (self._folder / f"{program}.log").open("w") as log:
            self._processes.append(subprocess.Popen([program, *words], env=self.environment, stdout=log, stderr=log))

    def _is_ready(self) -> bool:
        assert self._processes[-1].poll() is None, (self._folder / "kube-apiserver.log").read_text()[-2000:]
        with suppress(OSError):
            return self.ask("GET", "/readyz")[0] == 200
        return False

    def close(self) -> None:
        for process in reversed(self._processes):
            process.kill()
            process.wait()

    def kubectl(self, *words: object, fails: bool = False) -> str:
        return run("kubectl", *words, fails=fails, environment=self.environment)

    def ask(self, method: str, path: str, body: Manifest | None = None) -> tuple[int, bytes]:
        kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
        headers = {"Authorization": f"Bearer {self._administrator}", "Content-Type": kind}
        with closing(http.client.HTTPSConnection(ADDRESS, PORT, timeout=60, context=self._trust)) as connection:
            connection.request(method, path, json.dumps(body) if body else None, headers)
            response = connection.getresponse()
            return response.status, response.read()

    def apply(self, text: str) -> None:
        (self._folder / "applied.yaml").write_text(text)
        self.kubectl("apply", "-f", self._folder / "applied.yaml")

    def read(self) -> None:
        """Pods first, so that what they name is there too."""
        self.objects = {
            (kind, item["metadata"]["name"]): item
            for kind in ("Pod", "StatefulSet", "ConfigMap", "Secret", "Service")
            for item in json.loads(self.ask("GET", f"{APPS if kind == 'StatefulSet' else CORE}/{kind.lower()}s")[1])[
                "items"
            ]
        }

    @property
    def forbidden(self) -> list[str]:
        events = map(json.loads, (self._folder / "audit.log").read_text().split("\n")[:-1])
        return [event["requestURI"] for event in events if event["responseStatus"]["code"] == 403]


class ControlledKubelet(Kubelet):
    """It plays the scheduler too. The controllers decide which pods there are."""

    is_dual_stack = True
    api_class = ControlPlane

    def start(self) -> None:
        # Ordinals on machines that have died. Kubernetes still has their last state.
        self.silent: set[int] = set()
        self.api.token = self.api.kubectl("create", "token", "redoubt", "--duration=3h").strip()
        self.api.read()
        super().start()

    def _control(self) -> None:
        while not self._stop.wait(0.5):
            self.api.read()
            items = {int(item["metadata"]["name"].rpartition("-")[2]): item for item in self.api.all("Pod")}
            self._run(
                {
                    ordinal: item["spec"]
                    for ordinal, item in items.items()
                    if "nodeName" in item["spec"] and "deletionTimestamp" not in item["metadata"]
                }
            )
            for ordinal in items.keys() - self.silent:
                self._report(ordinal, items[ordinal])

    def _report(self, ordinal: int, item: Manifest) -> None:
        pod, identity = self.pods.get(ordinal), {key: item["metadata"][key] for key in ("name", "uid")}
        is_ready = str(bool(pod and pod.is_ready))
        reported = [each["status"] for each in item["status"].get("conditions", []) if each["type"] == "Ready"]

        def send(method: str, part: str, body: Manifest) -> None:
            status, answer = self.api.ask(method, f"{CORE}/pods/{identity['name']}{part}", body)
            # A pod may have been deleted meanwhile.
            assert status in (200, 201, 404, 409), answer

        if "nodeName" not in item["spec"]:
            if ordinal not in self.pending:
                send("POST", "/binding", {"metadata": identity, "target": {"name": "machine"}})
        elif "deletionTimestamp" in item["metadata"] and not pod:
            send("DELETE", "", {"gracePeriodSeconds": 0, "preconditions": {"uid": identity["uid"]}})
        elif reported != [is_ready]:
            ready = {"type": "Ready", "status": is_ready, "lastTransitionTime": time.strftime("%FT%TZ", time.gmtime())}
            addresses = {"podIP": pod.address, "podIPs": [{"ip": each} for each in pod.addresses]} if pod else {}
            send("PATCH", "/status", {"status": {"phase": "Running", "conditions": [ready], **addresses}})

    def scale(self, replicas: int) -> None:
        self.api.kubectl("scale", "statefulset", "redoubt", "--replicas", replicas)
        eventually("the new count", lambda: self.api.set["spec"]["replicas"] == replicas)

    def evict(self, ordinal: int) -> bool:
        eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": f"redoubt-{ordinal}"}}
        status, answer = self.api.ask("POST", f"{CORE}/pods/redoubt-{ordinal}/eviction", eviction)
        assert status in (201, 429), answer
        return bool(status == 201)
