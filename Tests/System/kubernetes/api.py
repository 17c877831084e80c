"""The objects of a cluster, and as much of the API of Kubernetes as the pods use. It obeys the manifests' Role."""

from __future__ import annotations

import importlib
import json
import re
import secrets
import ssl
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

from containers import Manifest
from programs import run

# In the test's own network namespace, which has no way out.
NETWORK = "10.213"
ADDRESS = f"{NETWORK}.0.1"
PORT = 6443


class Objects:
    """What a kubelet knows of a cluster."""

    objects: dict[tuple[str, str], Manifest]
    # The pods' service account has it.
    token: str

    def all(self, kind: str) -> list[Manifest]:
        return [item for key, item in self.objects.items() if key[0] == kind]

    @property
    def set(self) -> Manifest:
        return self.all("StatefulSet")[0]


class API(Objects):
    def __init__(self, folder: Path) -> None:
        self.objects = {}
        self.token = secrets.token_hex()
        self.is_away = False
        self.forbidden: list[str] = []
        certificate, key = folder / "api.crt", folder / "api.key"
        run(
            *("openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=kubernetes"),
            *("-addext", f"subjectAltName=IP:{ADDRESS}", "-keyout", key, "-out", certificate),
        )
        self.objects["ConfigMap", "kube-root-ca.crt"] = {"data": {"ca.crt": certificate.read_text()}}
        answer = self._answer

        class Handler(BaseHTTPRequestHandler):
            def do_GET(self) -> None:
                status, body = answer(self)
                self.send_response(status)
                self.send_header("Content-Length", str(len(content := json.dumps(body, indent=2).encode())))
                self.end_headers()
                self.wfile.write(content)

            do_PATCH = do_GET

            def log_message(self, *_: object) -> None:
                pass

        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(certificate, key)
        self._server = ThreadingHTTPServer((ADDRESS, PORT), Handler)
        self._server.socket = context.wrap_socket(self._server.socket, server_side=True)
        threading.Thread(target=self._server.serve_forever, daemon=True).start()

    def close(self) -> None:
        self._server.shutdown()
        self._server.server_close()

    def apply(self, text: str) -> None:
        for item in importlib.import_module("yaml").safe_load_all(text):
            self.objects[item["kind"], item["metadata"]["name"]] = item

    def _allows(self, verb: str, group: str, resource: str, name: str) -> bool:
        account = {
            "kind": "ServiceAccount",
            "name": self.set["spec"]["template"]["spec"]["serviceAccountName"],
            "namespace": self.set["metadata"]["namespace"],
        }
        wanted = {"verbs": verb, "apiGroups": group, "resources": resource, "resourceNames": name}
        return any(
            all(value in rule[field] for field, value in wanted.items())
            for binding in self.all("RoleBinding")
            if account in binding["subjects"]
            for rule in self.objects["Role", binding["roleRef"]["name"]]["rules"]
        )

    def _answer(self, request: BaseHTTPRequestHandler) -> tuple[int, Manifest]:
        body = request.rfile.read(int(request.headers.get("Content-Length", 0)))
        if self.is_away:
            return 503, {"kind": "Status"}
        namespace = self.set["metadata"]["namespace"]
        path = re.fullmatch(rf"/(?:api|apis/(\w+))/v1/namespaces/{namespace}/(\w+)/([\w-]+)(/\w+)?", request.path)
        group, resource, name, part = path.groups("") if path else ("", "", "", "")
        is_known = request.headers["Authorization"] == f"Bearer {self.token}"
        if not is_known or not self._allows(request.command.lower(), group, resource + part, name):
            self.forbidden.append(f"{request.command} {request.path}")
            return 403, {"kind": "Status"}
        if part == "/scale":
            replicas = self.objects["StatefulSet", name]["spec"]["replicas"]
            return 200, {"kind": "Scale", "spec": {"replicas": replicas} if replicas else {}}
        if resource == "statefulsets":
            # Only the real controllers have revisions, and so rollouts.
            return 200, self.set | {"status": {"updatedReplicas": self.set["spec"]["replicas"]}}
        if request.headers["Content-Type"] != "application/merge-patch+json":
            return 415, {"kind": "Status"}
        self.objects["ConfigMap", name].setdefault("data", {}).update(json.loads(body)["data"])
        return 200, self.objects["ConfigMap", name]
