"""Token keys that change under load, and sign-on at a real OpenID provider."""

from __future__ import annotations

import http.client
import json
import re
import ssl
import subprocess
import sys
import threading
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager, suppress
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any
from urllib.parse import parse_qs, urlencode, urlsplit

from clusters import NODES, Cluster, ClusterTest
from operating import report
from programs import PROGRAM, free_port, only_full
from waiting import eventually

CLIENT_SECRET = "known-to-the-console-alone"
PAYMENT = {"user_id": "customer-7", "amount": 5, "currency": "EUR", "merchant": "Bakery", "location": "Berlin, DE"}


def send(cluster: Cluster, token: str, path: str, body: object = None, node: int = 1) -> tuple[int, Any]:
    """A POST if there is a body."""
    headers = {"Authorization": f"Bearer {token}", "Prefer": "wait=30"}
    status, text = cluster.request("POST" if body else "GET", path, json.dumps(body) if body else None, headers, node)
    return status, json.loads(text)


def statuses(cluster: Cluster, token: str) -> set[int]:
    return {send(cluster, token, "/console/session", node=node)[0] for node in NODES}


def rotate_token_key(cluster: Cluster, hand_over: Callable[[], object] = lambda: None) -> None:
    """Replaces the secret of the tokens, and checks that the old one then opens nothing.

    `hand_over` returns once no client uses an old token. Clients that read their token's file for each request, as
    `Cluster.ask` does, need none.
    """
    old = (cluster.keys / "operator.token").read_text().strip()
    cluster.script("rotate-token-key")
    new = (cluster.keys / "operator.token").read_text().strip()
    assert statuses(cluster, old) == statuses(cluster, new) == {200}
    hand_over()
    cluster.script("rotate-token-key", "--finish")
    assert statuses(cluster, old) == {401}
    assert statuses(cluster, new) == {200}


class Provider:
    """oidc-provider-mock. It has another key after each start."""

    def __init__(self) -> None:
        self.port = free_port()
        self.issuer = f"http://127.0.0.1:{self.port}"

    @contextmanager
    def running(self, log: Path) -> Iterator[None]:
        command = [sys.executable, "-m", "oidc_provider_mock", "--port", str(self.port)]
        for name, groups in {"ada": ["staff", "fraud-leads"], "vic": ["staff"], "eve": ["operator"]}.items():
            command += ["--user-claims", json.dumps({"sub": name, "bank": {"groups": groups}})]
        with log.open("w") as out, subprocess.Popen(command, stdout=out, stderr=out) as process:
            try:
                eventually("the provider", self._answers)
                yield
            finally:
                process.kill()

    def _answers(self) -> bool:
        with suppress(OSError):
            return bool(self._post("/", {}))
        return False

    def _post(self, path: str, form: dict[str, str]) -> tuple[str, bytes]:
        with closing(http.client.HTTPConnection("127.0.0.1", self.port, timeout=30)) as connection:
            connection.request("POST", path, urlencode(form), {"Content-Type": "application/x-www-form-urlencoded"})
            response = connection.getresponse()
            return response.getheader("Location", ""), response.read()

    def key_set(self) -> bytes:
        with closing(http.client.HTTPConnection("127.0.0.1", self.port, timeout=30)) as connection:
            connection.request("GET", "/jwks")
            return connection.getresponse().read()

    def code(self, user: str, client: str = "redoubt") -> dict[str, str]:
        home = "https://127.0.0.1/console/"
        query = {"response_type": "code", "client_id": client, "redirect_uri": home, "scope": "openid"}
        location, _ = self._post(f"/oauth2/authorize?{urlencode(query)}", {"sub": user})
        return {"code": parse_qs(urlsplit(location).query)["code"][0], "redirect_uri": home}

    def token(self, user: str, client: str = "redoubt") -> str:
        form = {"grant_type": "authorization_code", "client_id": client, "client_secret": CLIENT_SECRET}
        return str(json.loads(self._post("/oauth2/token", form | self.code(user, client))[1])["id_token"])


class Tokens(ClusterTest):
    @only_full
    def test_keys_change_and_people_sign_on(self) -> None:
        provider = Provider()
        secret = self.folder / "client.secret"
        secret.touch(0o600)
        secret.write_text(CLIENT_SECRET + "\n")
        settings = {
            "issuer": provider.issuer,
            "audience": "redoubt",
            # So only a token with an unknown key makes a node read the keys again.
            "refresh_seconds": 3_600,
            "roles_claim": "bank.groups",
            "roles": {"viewer": ["staff"], "supervisor": ["fraud-leads"]},
            "console": {"client_id": "redoubt", "client_secret": str(secret)},
        }
        # The provider is away at the start.
        cluster = self.cluster(tokens={"provider": settings})
        cluster.script("up", "--no-sample")
        pids = [cluster.pid(node) for node in NODES]
        with self.subTest("the log does not blame the provider's document"):
            eventually("the warning", lambda: "provider's keys cannot be read" in cluster.log(1))
            self.assertNotIn("has no issuer", cluster.log(1))
        with self.subTest("the secret changes under load"):
            self.rotate_under_load(cluster)
        with self.subTest("a key pair comes and goes"):
            self.key_pair(cluster)
        with provider.running(self.folder / "first.log"):
            with self.subTest("sign-on"):
                self.sign_on(cluster, provider)
            old, unseen = provider.token("ada"), provider.token("vic")
        with self.subTest("the provider is away"):
            self.assertEqual(statuses(cluster, unseen), {200})
        with self.subTest("the provider has a new key"), provider.running(log := self.folder / "second.log"):
            new = provider.token("ada")
            eventually("the new key", lambda: statuses(cluster, new) == {200})
            self.assertEqual(statuses(cluster, old), {401})
            for _ in range(30):
                self.assertEqual(send(cluster, old, "/cluster")[0], 401)
            self.assertIn(log.read_text().count("GET /jwks"), range(3, 15))
            key_set = provider.key_set()
        self.assertEqual([cluster.pid(node) for node in NODES], pids)
        with self.subTest("a report has neither the client's secret nor a token"):
            files = report(cluster, self.folder / "report.tar.gz")
            self.assertIn("node-1/node.json", files)
            for hidden in (CLIENT_SECRET, old, new):
                self.assertEqual([name for name, text in files.items() if hidden in text], [])
        with self.subTest("the keys come from a file, or over TLS"):
            self.other_sources(cluster, key_set, new)

    def rotate_under_load(self, cluster: Cluster) -> None:
        answers: list[object] = []
        stop = threading.Event()

        def pay() -> None:
            while not stop.wait(0.05):
                token = (cluster.keys / "ingest.token").read_text().strip()
                try:
                    answers.append(send(cluster, token, "/transactions", PAYMENT, NODES[len(answers) % 3])[0])
                except (OSError, http.client.HTTPException) as error:
                    answers.append(error)

        def hand_over() -> None:
            count = len(answers)
            eventually("payments with the new token", lambda: len(answers) > count + 6)

        listener = self.enterContext(closing(cluster.connect(2)))
        headers = {"Authorization": f"Bearer {cluster.environment['REDOUBT_TOKEN']}"}
        listener.request("GET", "/alerts/stream", headers=headers)
        stream = listener.getresponse()
        cluster.ask("PUT", "/lists/blocked_merchants", json.dumps({"kind": "merchant", "entries": ["Bakery"]}))
        load = threading.Thread(target=pay)
        load.start()
        try:
            hand_over()
            rotate_token_key(cluster, hand_over)
            hand_over()
        finally:
            stop.set()
            load.join()
        self.assertEqual(set(answers), {200})
        self.assertIn(b"token_revoked", stream.read()[-200:])

    def key_pair(self, cluster: Cluster) -> None:
        private, public = self.folder / "2027.key", cluster.keys / "token.secret.d/2027.pem"
        cluster.run("openssl", "genpkey", "-algorithm", "ed25519", "-out", private)
        cluster.run("openssl", "pkey", "-in", private, "-pubout", "-out", public)
        words = ["--subject", "till-7", "--role", "ingest", "--algorithm", "eddsa", "--kid", "2027", "--key", private]
        token = cluster.run(PROGRAM, "token", "mint", *words).strip()
        eventually("the new key", lambda: statuses(cluster, token) == {200})
        public.unlink()
        eventually("the end of the key", lambda: statuses(cluster, token) == {401})

    def other_sources(self, cluster: Cluster, key_set: bytes, token: str) -> None:
        file = self.folder / "public/keys.json"
        file.parent.mkdir()
        file.write_bytes(key_set)
        handler = type("Quiet", (SimpleHTTPRequestHandler,), {"log_message": lambda *_: None})
        server = self.enterContext(ThreadingHTTPServer(("127.0.0.1", 0), partial(handler, directory=file.parent)))
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(cluster.home / "node-1/node.crt", cluster.home / "node-1/node.key")
        server.socket = tls.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever).start()
        self.addCleanup(server.shutdown)
        remote = {"jwks": f"https://127.0.0.1:{server.server_port}/keys.json", "refresh_seconds": 2}
        sources = {1: {"jwks": str(file)}, 2: remote | {"authority": str(cluster.keys / "ca.crt")}, 3: remote}
        for node, source in sources.items():
            path = cluster.home / f"node-{node}/node.yaml"
            without_console = re.sub(r', "console": \{.*?\}', "", path.read_text())
            path.write_text(f"{without_console}---\n{json.dumps({'tokens': {'provider': source}})}\n")
            cluster.script("restart", node)

        def answers() -> list[int]:
            return [send(cluster, token, "/console/session", node=node)[0] for node in NODES]

        def stale() -> list[float]:
            return [cluster.metric('redoubt_token_keys_stale{source="provider"}', node) for node in NODES]

        # Node 3 does not trust the certificate.
        self.assertEqual((answers(), stale()), ([200, 200, 401], [0, 0, 1]))
        file.write_bytes(key_set[:50])
        eventually("the fault", lambda: stale() == [1, 1, 1])
        self.assertEqual(answers(), [200, 200, 401])
        file.write_text('{"keys": []}')
        eventually("the end of the key", lambda: answers() == [401, 401, 401])

    def sign_on(self, cluster: Cluster, provider: Provider) -> None:
        # No node has the provider's key yet, or has got it just now. The first request waits for it, with its body.
        supervisor = provider.token("ada")
        for node in NODES:
            self.assertEqual(send(cluster, supervisor, "/alerts/reviews", {"reviews": [{}]}, node)[0], 200)
        session = send(cluster, supervisor, "/console/session")[1]
        self.assertEqual((session["subject"], session["roles"]), ("ada", ["supervisor", "viewer"]))
        self.assertEqual(send(cluster, supervisor, "/webhooks")[0], 403)
        self.assertEqual(send(cluster, provider.token("eve"), "/cluster")[0], 403)
        status, problem = send(cluster, provider.token("ada", client="payroll"), "/cluster")
        self.assertEqual((status, problem["detail"]), (401, "the token is meant for another audience"))
        for token, customer in ((supervisor, "customer-7"), (provider.token("vic"), "***")):
            self.assertEqual(send(cluster, token, "/alerts")[1]["alerts"][0]["transaction"]["user_id"], customer)

        offer = cluster.ask("GET", "/console/sign-on")
        self.assertEqual(offer["authorization_endpoint"], f"{provider.issuer}/oauth2/authorize")
        login = json.dumps(provider.code("vic") | {"code_verifier": "v" * 43})
        answers = []
        for _ in range(2):
            with closing(cluster.connect(3)) as connection:
                connection.request("POST", "/console/session", login, {"Redoubt-Console": "1"})
                answers.append(connection.getresponse())
        # A code counts once.
        self.assertEqual([answer.status for answer in answers], [204, 401])
        cookie = answers[0].getheader("Set-Cookie", "").split(";")[0].removeprefix("redoubt=")
        self.assertEqual(send(cluster, cookie, "/console/session")[1]["subject"], "vic")
        with closing(cluster.connect(1)) as connection:
            headers = {"Redoubt-Console": "1", "Cookie": f"redoubt={cookie}"}
            connection.request("DELETE", "/console/session", headers=headers)
            self.assertIn(f"{provider.issuer}/oauth2/end_session?", connection.getresponse().getheader("Location", ""))
