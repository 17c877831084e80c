"""MinIO, and a proxy for the way out. Both listen on this machine only."""

import os
import select
import socket
import subprocess
import tempfile
import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from functools import partial
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any, TypeVar

from botocore.config import Config
from botocore.exceptions import BotoCoreError, ClientError
from botocore.session import Session

from programs import free_port, run
from waiting import eventually

Server = TypeVar("Server", bound=ThreadingHTTPServer)
KEY_ID, SECRET = "tests", "made/up+secret"


@contextmanager
def serving(server: Server) -> Iterator[Server]:
    with server:
        threading.Thread(target=server.serve_forever, args=(0.02,)).start()
        try:
            yield server
        finally:
            server.shutdown()


@dataclass
class MinIO:
    port: int
    certificate: Path
    # AWS's own client.
    client: Any
    token_service: Any


@contextmanager
def minio(**settings: str) -> Iterator[MinIO]:
    """With TLS, for 127.0.0.1 and *.s3.test."""
    with tempfile.TemporaryDirectory() as name:
        folder, port = Path(name), free_port()
        certificate = folder / "public.crt"
        words = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=s3 -addext"
        names = "subjectAltName=IP:127.0.0.1,DNS:*.s3.test"
        run(*words.split(), names, "-keyout", folder / "private.key", "-out", certificate)
        settings |= {"ROOT_USER": KEY_ID, "ROOT_PASSWORD": SECRET}
        settings |= dict.fromkeys(["UPDATE", "BROWSER", "CALLHOME_ENABLE"], "off")
        variables = {f"MINIO_{key}": value for key, value in settings.items()}
        command = ["minio", "server", "--quiet", "--certs-dir", name, "--address", f"127.0.0.1:{port}", f"{name}/data"]
        connect = partial(
            Session().create_client,
            region_name="us-east-1",
            endpoint_url=f"https://127.0.0.1:{port}",
            verify=str(certificate),
            aws_access_key_id=KEY_ID,
            aws_secret_access_key=SECRET,
            config=Config(proxies={}, retries={"total_max_attempts": 1}, request_checksum_calculation="when_required"),
        )
        client, token_service = connect("s3"), connect("sts")
        with subprocess.Popen(command, env=variables | {"PATH": os.environ["PATH"], "HOME": name}) as process:

            def is_ready() -> bool:
                assert process.poll() is None, "MinIO has ended"
                with suppress(BotoCoreError, ClientError):
                    return bool(client.list_buckets())
                return False

            try:
                eventually("MinIO", is_ready)
                yield MinIO(port, certificate, client, token_service)
            finally:
                client.close()
                token_service.close()
                process.kill()


class Gate(ThreadingHTTPServer):
    """A proxy whose tunnels all end at one port of this machine, whatever they ask for."""

    def __init__(self, port: int) -> None:
        super().__init__(("127.0.0.1", 0), Tunnel)
        self.port = port
        self.url = f"http://ada:p%40ss@127.0.0.1:{self.server_port}"
        self.tunnels: list[str] = []


class Tunnel(BaseHTTPRequestHandler):
    server: Gate

    def do_CONNECT(self) -> None:
        is_known = self.headers["Proxy-Authorization"] == "Basic YWRhOnBAc3M="
        self.send_response_only(200 if is_known else 407)
        self.end_headers()
        if not is_known:
            return
        self.server.tunnels.append(self.path)
        with suppress(ConnectionError), socket.create_connection(("127.0.0.1", self.server.port)) as far:
            other = {far: self.connection, self.connection: far}
            for end in other:
                end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while data := (ready := select.select(list(other), [], [])[0][0]).recv(1 << 16):
                other[ready].sendall(data)
