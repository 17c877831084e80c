"""What tests of keys that change share: a load that counts every error, and the change of all certificates."""

from __future__ import annotations

import http.client
import json
import shutil
import socket
import ssl
import threading
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from pathlib import Path

from clusters import NODES, Cluster
from programs import IS_SHORT
from waiting import eventually

PAYMENT = json.dumps({"user_id": "ada", "amount": 5, "currency": "EUR", "merchant": "Books", "location": "Berlin, DE"})


class StrictLoad:
    """Two clients for each node post payments, wait for their decisions and read them. One keeps its connection, the
    other opens one for each payment. They repeat nothing."""

    def __init__(self, cluster: Cluster, token: Callable[[], str]) -> None:
        self.errors: list[str] = []
        self.paid = {(node, keeps): 0 for node in NODES for keeps in (True, False)}
        self.stop = threading.Event()
        self._cluster, self._token = cluster, token

    def await_progress(self) -> None:
        """Until each client has begun and finished another payment."""
        before = dict(self.paid)
        eventually("payments", lambda: self.errors or all(self.paid[lane] > before[lane] + 1 for lane in before))
        assert not self.errors, self.errors[:5]

    def run(self, node: int, keeps: bool) -> None:
        connection = self._cluster.connect(node)
        while not self.stop.wait(0.15 if IS_SHORT else 0.03):
            try:
                if not keeps:
                    connection.close()
                    connection = self._cluster.connect(node)
                paid = self._ask(connection, "POST", "/transactions", PAYMENT)["transaction_id"]
                self._ask(connection, "GET", f"/transactions/{paid}?consistency=linearizable", None)
                self.paid[node, keeps] += 1
            except (OSError, http.client.HTTPException) as error:
                self.errors.append(f"node {node}: {error!r}")
                connection.close()
        connection.close()

    def _ask(self, connection: http.client.HTTPSConnection, method: str, path: str, body: str | None) -> dict[str, str]:
        connection.request(method, path, body, {"Authorization": f"Bearer {self._token()}", "Prefer": "wait=30"})
        response = connection.getresponse()
        text = response.read().decode()
        if response.status != 200:
            raise OSError(f"{method} {path}: {response.status} {text}")
        return dict(json.loads(text))


@contextmanager
def strict_load(cluster: Cluster, token: Callable[[], str] | None = None) -> Iterator[StrictLoad]:
    """Fails unless no client had an error, no node restarted, and all nodes have each payment once.

    `token` is asked before each request; by default it reads the operator's from its file."""
    load = StrictLoad(cluster, token or (lambda: (cluster.keys / "operator.token").read_text().strip()))
    cluster.digest()
    pids, stored = [cluster.pid(node) for node in NODES], cluster.stored()
    threads = [threading.Thread(target=load.run, args=lane) for lane in load.paid]
    for thread in threads:
        thread.start()
    try:
        load.await_progress()
        yield load
        load.await_progress()
    finally:
        load.stop.set()
        for thread in threads:
            thread.join()
    assert not load.errors, load.errors[:5]
    assert pids == [cluster.pid(node) for node in NODES]
    cluster.digest()
    assert cluster.stored() == stored + sum(load.paid.values())


def peer_admits(cluster: Cluster, node: int, files: Path) -> bool:
    """Whether the node's port for peers completes a handshake with node.crt and node.key of the folder."""
    client = ssl.create_default_context(cafile=cluster.keys / "ca.crt")
    client.load_cert_chain(files / "node.crt", files / "node.key")
    port = 7100 + int((cluster.home / "port-offset").read_text()) + node
    with client.wrap_socket(socket.create_connection(("127.0.0.1", port), 30), server_hostname="127.0.0.1") as tls:
        # With TLS 1.3 the refusal comes after the client's handshake. Otherwise the node waits for a hello.
        try:
            tls.recv(1)
        except ssl.SSLError as error:
            return error.reason != "TLSV1_ALERT_UNKNOWN_CA"
    return True


def rotate_certificates(cluster: Cluster, load: StrictLoad, between: Callable[[], object] = lambda: None) -> None:
    """Replaces all certificates and the authority, and checks that the old ones open nothing.

    `between` runs when all certificates are new and the old authority is still trusted."""
    old = cluster.home / "old-certificates"
    old.mkdir(exist_ok=True)
    for file in (cluster.keys / "ca.crt", cluster.home / "node-1/node.crt", cluster.home / "node-1/node.key"):
        shutil.copy(file, old)
    logged = {node: len(cluster.log(node)) for node in NODES}

    cluster.script("renew", "--add-authority")
    load.await_progress()
    cluster.script("renew")
    between()
    load.await_progress()
    cluster.script("renew", "--drop-authority")
    load.await_progress()

    assert any("no longer trusted" in cluster.log(node)[logged[node] :] for node in NODES)
    for node in NODES:
        assert not peer_admits(cluster, node, old), f"node {node} admits an old certificate"
        with closing(cluster.connect(node, old / "ca.crt")) as connection:
            try:
                connection.connect()
            except ssl.SSLCertVerificationError:
                continue
        raise AssertionError(f"node {node} shows a certificate of the old authority")
    assert peer_admits(cluster, 2, cluster.home / "node-1")
