"""Backups to an S3 server, behind a proxy that checks signatures with AWS's own library and makes writes fail."""

import base64
import hashlib
import http.client
import logging
import subprocess
import time
from collections import Counter, defaultdict
from contextlib import closing, suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from botocore.auth import S3SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials
from moto.server import ThreadedMotoServer

from clusters import Cluster, ClusterTest
from operating import report
from programs import PROGRAM, only_full, run
from s3_servers import SECRET, serving
from waiting import eventually

TARGET = "s3://vault/fraud & risk/"
FAULTS = ["answer lost", "timeout", "cut off", "busy"]


class Proxy(ThreadingHTTPServer):
    def __init__(self, port: int) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.port = port
        # What happens to the next writes, by the kind of file.
        self.faults: dict[str, list[str]] = defaultdict(list)
        self.statuses: Counter[int] = Counter()
        self.has_conditions = True
        self.refused_conditions = 0
        # For so many seconds from its next read of a log file on, a reader gets 503 or no answer.
        self.outage = 0.0
        self.outage_end = 0.0
        # By the client's port.
        self.requests: Counter[int] = Counter()

    def forward(self, method: str, path: str, body: bytes, headers: dict[str, str]) -> tuple[int, bytes]:
        with closing(http.client.HTTPConnection("127.0.0.1", self.port)) as connection:
            connection.request(method, path, body, headers)
            response = connection.getresponse()
            self.statuses[response.status] += 1
            return response.status, response.read()


class Handler(BaseHTTPRequestHandler):
    server: Proxy
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def serve(self) -> None:
        faults = self.server.faults[self.path.split("/")[-2]] if self.command == "PUT" else []
        fault = faults.pop(0) if faults else None
        length = int(self.headers["Content-Length"])
        body = self.rfile.read(length // 2 if fault == "cut off" else length)
        headers = dict(self.headers)
        self.server.requests[self.client_address[1]] += 1
        if self.server.outage and self.command == "GET" and "/log/" in self.path:
            self.server.outage, self.server.outage_end = 0, time.monotonic() + self.server.outage
        if time.monotonic() < self.server.outage_end:
            fault = "busy" if self.server.requests.total() % 2 else "cut off"
        self.close_connection = fault not in (None, "busy")
        if fault == "timeout":
            # Until the node gives up.
            self.rfile.read(1)
        elif fault == "busy":
            self.refuse(503, "SlowDown")
        elif fault == "half stored":
            self.server.forward("PUT", self.path, body[: length // 2], {"authorization": headers["authorization"]})
        elif fault == "answer lost":
            self.server.forward("PUT", self.path, body, headers)
        elif fault is None:
            self.pass_on(body, headers)

    do_GET = do_PUT = do_DELETE = serve

    def pass_on(self, body: bytes, headers: dict[str, str]) -> None:
        checksum = base64.b64encode(hashlib.md5(body).digest()).decode()
        condition = "*" if self.server.has_conditions else None
        if not self.is_signed(body):
            self.refuse(403, "SignatureDoesNotMatch")
        elif self.command == "DELETE":
            self.refuse(403, "AccessDenied")
        elif "if-none-match" in headers and not condition:
            self.server.refused_conditions += 1
            self.refuse(501, "NotImplemented")
        elif self.command == "PUT" and (headers.get("if-none-match"), headers["content-md5"]) != (condition, checksum):
            self.refuse(400, "InvalidRequest")
        else:
            # Lists come in many pages.
            pages = "&max-keys=3" if "list-type" in self.path and "max-keys" not in self.path else ""
            self.answer(*self.server.forward(self.command, self.path + pages, body, headers))

    def is_signed(self, body: bytes) -> bool:
        fields = dict(part.rstrip(",").split("=") for part in self.headers["Authorization"].split()[1:])
        signed = {name: self.headers[name] for name in fields["SignedHeaders"].split(";")}
        signed["x-amz-content-sha256"] = hashlib.sha256(body).hexdigest()
        request = AWSRequest(self.command, f"http://{self.headers['Host']}{self.path}", signed)
        request.context["timestamp"] = self.headers["x-amz-date"]
        signer = S3SigV4Auth(Credentials("tests", SECRET), "s3", "us-east-1")
        expected = signer.signature(signer.string_to_sign(request, signer.canonical_request(request)), request)
        return bool(expected == fields["Signature"])

    def refuse(self, status: int, code: str) -> None:
        self.answer(status, f"<Error><Code>{code}</Code></Error>".encode())

    def answer(self, status: int, body: bytes) -> None:
        with suppress(ConnectionError):
            self.send_response_only(status)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)


class S3(ClusterTest):
    @only_full
    def test_backups_survive_a_server_that_fails(self) -> None:
        logging.getLogger("werkzeug").setLevel(logging.ERROR)
        moto = ThreadedMotoServer("127.0.0.1", 0, verbose=False)
        moto.start()
        self.addCleanup(moto.stop)
        proxy = self.enterContext(serving(Proxy(moto.get_host_and_port()[1])))
        self.assertEqual(proxy.forward("PUT", "/vault", b"", {})[0], 200)
        credentials = self.folder / "credentials"
        credentials.write_text(f"[default]\naws_access_key_id = tests\naws_secret_access_key = {SECRET}\n")
        s3 = {"endpoint": f"http://127.0.0.1:{proxy.server_port}", "credentials": str(credentials)}
        backup = {"log_seconds": 1, "s3": s3 | {"timeout_milliseconds": 2_000}}
        cluster = self.start(target=TARGET, backup=backup)

        proxy.faults.update(log=FAULTS[:1], parts=FAULTS[::-1], full=FAULTS[:1])
        with cluster.load():
            eventually("a refused overwrite", lambda: proxy.statuses[412])
            proxy.faults["log"] += FAULTS + FAULTS[1:]
            cluster.wait_for("full", cluster.ask("POST", "/cluster/backup")["index"])
            eventually("all faults", lambda: not any(proxy.faults.values()))
        index, digest = cluster.digest()
        cluster.wait_for("log", index)
        self.assertEqual(cluster.restored_digest(index), digest)
        self.assertEqual(cluster.redoubt("backup", "verify", "--level", "blocks")["faults"], [])
        self.assertEqual(len(cluster.redoubt("backup", "list")["restorable"]), 1)

        self.assertGreater(proxy.requests.total(), 2 * len(proxy.requests), "connections are kept")
        self.check_outage(cluster, self.enterContext(serving(Proxy(proxy.port))))

        # Half a file can't be replaced, so a new chain begins.
        proxy.faults["log"].append("half stored")
        cluster.pay(10)
        cluster.wait_for("full", index + 1)
        self.assertRegex(cluster.refusal("backup", "verify"), r"/log/[0-9-]+ is damaged")
        self.assertEqual(cluster.redoubt("backup", "verify", "--level", "restore")["transactions"], cluster.stored())

        self.check_without_conditional_writes(cluster, proxy)
        self.check_refused_deletes(cluster)
        files = report(cluster, self.folder / "report.tar.gz")
        self.assertIn("node-1/node.json", files)
        self.assertEqual([name for name, text in files.items() if SECRET in text], [])

        self.assertIn("NoSuchBucket", cluster.refusal("backup", "list", "--from", "s3://other"))
        credentials.write_text("AWS_ACCESS_KEY_ID=tests\nAWS_SECRET_ACCESS_KEY=wrong\n")
        self.assertIn("403 SignatureDoesNotMatch", cluster.refusal("backup", "now"))

    def check_refused_deletes(self, cluster: Cluster) -> None:
        """The proxy refuses them all. With two more backups, one is to go even if a new hour has begun."""
        cluster.wait_for("full", cluster.ask("POST", "/cluster/backup")["index"])
        cluster.wait_for("full", cluster.ask("POST", "/cluster/backup")["index"])
        eventually("the reason", lambda: "cannot delete: 403 AccessDenied" in cluster.run(PROGRAM, "backup", "status"))
        eventually("the metric", lambda: cluster.metric('redoubt_backup_failing{kind="prune"}'))

    def check_outage(self, cluster: Cluster, proxy: Proxy) -> None:
        """The proxy is the command's own, so that no node's read starts the outage."""
        variables = {"AWS_ACCESS_KEY_ID": "tests", "AWS_SECRET_ACCESS_KEY": SECRET}
        variables["AWS_ENDPOINT_URL"] = f"http://127.0.0.1:{proxy.server_port}"
        command = [PROGRAM, "backup", "verify", "--from", TARGET, "--key", str(cluster.keys / "backup.key")]
        proxy.outage = 130
        done = subprocess.run(command, env=variables, capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertRegex(done.stderr, "(?s)Waiting for S3, for up to .*S3 answers again")
        proxy.outage = 600
        refusal = run(*command, "--patience", 1, "--wait-quietly", fails=True, environment=variables)
        self.assertRegex(refusal, "503 SlowDown|no connection")
        self.assertNotIn("Waiting", refusal)

    def check_without_conditional_writes(self, cluster: Cluster, proxy: Proxy) -> None:
        proxy.has_conditions = False
        cluster.pay(10)
        cluster.wait_for("full", cluster.ask("POST", "/cluster/backup")["index"])
        self.assertGreater(proxy.refused_conditions, 0)
