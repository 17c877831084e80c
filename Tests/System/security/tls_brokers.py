"""Mock brokers behind mutual TLS, which they don't have themselves."""

from __future__ import annotations

import asyncio
import ssl
import subprocess
import threading
from contextlib import suppress
from functools import cache, partial
from pathlib import Path

from programs import PROGRAM, free_port
from waiting import eventually


@cache
def _context(certificate: tuple[Path, int], key: tuple[Path, int], authority: tuple[Path, int]) -> ssl.SSLContext:
    """For these files at these times of change. Nodes give a handshake two seconds, and make some thirty at once."""
    context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=authority[0])
    context.verify_mode = ssl.CERT_REQUIRED
    context.load_cert_chain(certificate[0], key[0])
    return context


class TLSBrokers:
    """Each new connection uses the certificate, key and authorities that the files have then."""

    def __init__(self, folder: Path, certificate: Path, key: Path, authority: Path) -> None:
        self._files = certificate, key, authority
        # The serial number of the client's certificate, for each open connection.
        self.clients: dict[asyncio.StreamWriter, str] = {}
        file = folder / "brokers"
        topics = ["--topic=payments:3", "--topic=alerts:1", "--topic=payments.dead-letters:1"]
        command = [PROGRAM, "kafka", "mock", *topics, "--address-file", str(file)]
        self._mock = subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        plain = eventually("mock brokers", lambda: file.exists() and file.read_text().strip())
        self._ports = {int(address.rpartition(":")[2]): free_port() for address in str(plain).split(",")}
        self.addresses = ",".join(f"127.0.0.1:{port}" for port in self._ports.values())
        self._loop = asyncio.new_event_loop()
        self._servers = [
            self._loop.run_until_complete(asyncio.start_server(partial(self._serve, behind), "127.0.0.1", port))
            for behind, port in self._ports.items()
        ]
        self._thread = threading.Thread(target=self._loop.run_forever, daemon=True)
        self._thread.start()

    def close(self) -> None:
        self._mock.terminate()
        self._mock.wait()
        for server in self._servers:
            self._loop.call_soon_threadsafe(server.close)
        eventually("the end of all connections", lambda: not self.clients)
        self._loop.call_soon_threadsafe(self._loop.stop)
        self._thread.join()
        self._loop.close()

    async def _serve(self, port: int, requests: asyncio.StreamReader, client: asyncio.StreamWriter) -> None:
        with suppress(OSError):
            await client.start_tls(_context(*((file, file.stat().st_mtime_ns) for file in self._files)))
            answers, broker = await asyncio.open_connection("127.0.0.1", port)
            self.clients[client] = client.get_extra_info("peercert")["serialNumber"]
            await asyncio.gather(self._copy(requests, broker), self._copy(answers, client))
            del self.clients[client]
        client.close()

    async def _copy(self, source: asyncio.StreamReader, target: asyncio.StreamWriter) -> None:
        """Message by message. Brokers name each other as a host and a port of four bytes."""
        with suppress(OSError, asyncio.IncompleteReadError):
            while True:
                length = await source.readexactly(4)
                message = await source.readexactly(int.from_bytes(length))
                for plain, front in self._ports.items():
                    message = message.replace(b"127.0.0.1" + plain.to_bytes(4), b"127.0.0.1" + front.to_bytes(4))
                target.write(length + message)
        target.close()
