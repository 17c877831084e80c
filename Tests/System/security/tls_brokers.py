"""Mock brokers behind mutual TLS, which they don't have themselves."""

from __future__ import annotations

import asyncio
import ssl
import subprocess
import sys
from contextlib import ExitStack, suppress
from functools import cache, partial
from pathlib import Path

from programs import PROGRAM, free_port
from waiting import PATIENCE_SECONDS, eventually


@cache
def _context(certificate: tuple[Path, int], key: tuple[Path, int], authority: tuple[Path, int]) -> ssl.SSLContext:
    """For these files at these times of change. Nodes give a handshake two seconds, and make some thirty at once."""
    context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=authority[0])
    context.verify_mode = ssl.CERT_REQUIRED
    context.load_cert_chain(certificate[0], key[0])
    return context


class TLSBrokers:
    """Each new connection uses the certificate, key and authorities that the files have then.

    They have a process and a session of their own, as each node has, because Linux shares the processors by session.
    Brokers that fall behind with their handshakes only get more of them."""

    def __init__(self, folder: Path, certificate: Path, key: Path, authority: Path) -> None:
        self._folder = folder
        command = [sys.executable, __file__, folder, certificate, key, authority]
        pipe = subprocess.PIPE
        self._process = subprocess.Popen(command, stdin=pipe, stdout=pipe, text=True, start_new_session=True)
        self.addresses = self._process.stdout.readline().strip()
        assert self.addresses, "the brokers have not started"

    def serials(self) -> set[str]:
        """Of the certificates of the clients that are connected."""
        return {file.stem for file in (self._folder / "clients").iterdir()}

    def close(self) -> None:
        self._process.communicate(timeout=2 * PATIENCE_SECONDS)
        assert self._process.returncode == 0, "the brokers have failed"


class _Front:
    def __init__(self, folder: Path, *files: Path) -> None:
        self._folder, self._files = folder, files
        # A file for each open connection.
        self._clients = folder / "clients"
        self._clients.mkdir()
        self._ports: dict[int, int] = {}

    async def run(self) -> None:
        """Prints its addresses, and serves until its input ends: so it ends with the test, however that ends."""
        file = self._folder / "brokers"
        topics = ["--topic=payments:3", "--topic=alerts:1", "--topic=payments.dead-letters:1"]
        command = [PROGRAM, "kafka", "mock", *topics, "--address-file", str(file)]
        quiet = subprocess.DEVNULL
        with ExitStack() as stack:
            mock = stack.enter_context(subprocess.Popen(command, stdin=quiet, stdout=quiet, stderr=quiet))
            stack.callback(mock.terminate)
            for address in eventually("mock brokers", lambda: file.exists() and file.read_text().strip()).split(","):
                behind, port = int(address.rpartition(":")[2]), free_port()
                self._ports[behind] = port
                stack.callback((await asyncio.start_server(partial(self._serve, behind), "127.0.0.1", port)).close)
            print(",".join(f"127.0.0.1:{port}" for port in self._ports.values()), flush=True)
            await asyncio.to_thread(sys.stdin.read)
        await asyncio.to_thread(eventually, "the end of all connections", lambda: not any(self._clients.iterdir()))

    async def _serve(self, port: int, requests: asyncio.StreamReader, client: asyncio.StreamWriter) -> None:
        with suppress(OSError):
            await client.start_tls(_context(*((file, file.stat().st_mtime_ns) for file in self._files)))
            note = self._clients / f"{client.get_extra_info('peercert')['serialNumber']}.{id(client)}"
            answers, broker = await asyncio.open_connection("127.0.0.1", port)
            note.touch()
            await asyncio.gather(self._copy(requests, broker), self._copy(answers, client))
            note.unlink()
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


if __name__ == "__main__":
    asyncio.run(_Front(*map(Path, sys.argv[1:])).run())
