"""The networks and published ports of a Compose file, and mock brokers at the addresses of its Kafka."""

from __future__ import annotations

import asyncio
import os
import re
import ssl
import subprocess
import threading
from contextlib import suppress
from functools import partial
from pathlib import Path

from container import Service
from programs import PROGRAM, run
from waiting import eventually

Address = tuple[str, int]


def is_broker(service: Service) -> bool:
    return "KAFKA_LISTENERS" in service.get("environment", {})


def _listeners(broker: Service, variable: str) -> dict[str, Address]:
    found = re.findall(r"(\w+)://([^:]*):(\d+)", broker["environment"][variable])
    return {name: (host, int(port)) for name, host, port in found}


def _encodings(address: Address) -> list[bytes]:
    """Kafka's protocol has two ways to write the length of a text."""
    host, port = address
    return [length + host.encode() + port.to_bytes(4) for length in (len(host).to_bytes(2), bytes([len(host) + 1]))]


async def _copy(source: asyncio.StreamReader, target: asyncio.StreamWriter, renamed: dict[bytes, bytes]) -> None:
    with suppress(OSError, asyncio.IncompleteReadError):
        while renamed:
            message = await source.readexactly(int.from_bytes(await source.readexactly(4)))
            for old, new in renamed.items():
                message = message.replace(old, new)
            target.write(len(message).to_bytes(4) + message)
        while data := await source.read(65536):
            target.write(data)
    target.close()


async def _relay(
    behind: Address, renamed: dict[bytes, bytes], requests: asyncio.StreamReader, client: asyncio.StreamWriter
) -> None:
    with suppress(OSError):
        answers, server = await asyncio.open_connection(*behind)
        await asyncio.gather(_copy(requests, server, {}), _copy(answers, client, renamed))
    client.close()


class Network:
    """A bridge for each network and a namespace for each service. All of it ends with this process."""

    def __init__(self, services: dict[str, Service], folder: Path) -> None:
        assert os.getpid() == 1, "this test needs namespaces of its own: cluster/test --only compose"
        self._services = services
        self._bridges = sorted({name for service in services.values() for name in service.get("networks", {})})
        self._servers: dict[Address, asyncio.Server] = {}
        self._loop = asyncio.new_event_loop()
        threading.Thread(target=self._loop.run_forever, daemon=True).start()
        run("mount", "--no-mtab", "-t", "tmpfs", "tmpfs", "/run")
        run("ip", "link", "set", "lo", "up")
        for number, bridge in enumerate(self._bridges):
            run("ip", "link", "add", bridge, "up", "type", "bridge")
            run("ip", "address", "add", f"10.42.{number}.1/24", "dev", bridge)
        for name in services:
            self._connect(name)
        topics, file = services["kafka-topics"]["environment"], folder / "brokers"
        options = [f"--topic={topic}:{topics['PARTITIONS']}" for topic in topics["TOPICS"].split()]
        self._mock = subprocess.Popen([PROGRAM, "kafka", "mock", *options, "--address-file", file])
        ports = re.findall(r":(\d+)", eventually("mock brokers", lambda: file.exists() and file.read_text()))
        brokers = [name for name, service in services.items() if is_broker(service)]
        self._mocks = {name: ("127.0.0.1", int(port)) for name, port in zip(brokers, ports, strict=True)}

    def _address(self, name: str, bridge: str = "cluster") -> str:
        return f"10.42.{self._bridges.index(bridge)}.{list(self._services).index(name) + 2}"

    def _connect(self, name: str) -> None:
        service = self._services[name]
        run("ip", "netns", "add", name)
        run("ip", "-n", name, "link", "set", "lo", "up")
        for bridge in service.get("networks", {}):
            address = self._address(name, bridge)
            if is_broker(service):
                run("ip", "address", "add", f"{address}/24", "dev", bridge)
                continue
            peer = ["peer", "name", bridge, "netns", name]
            run("ip", "link", "add", f"v{address}", "up", "master", bridge, "type", "veth", *peer)
            run("ip", "-n", name, "address", "add", f"{address}/24", "dev", bridge)
            run("ip", "-n", name, "link", "set", bridge, "up")
        for port in service.get("ports", []):
            self._listen((port["host_ip"], int(port["published"])), (self._address(name), port["target"]), {})

    def _listen(
        self, at: Address, behind: Address, renamed: dict[bytes, bytes], tls: ssl.SSLContext | None = None
    ) -> None:
        if at in self._servers:
            self._loop.call_soon_threadsafe(self._servers[at].close)
        starting = asyncio.start_server(partial(_relay, behind, renamed), *at, ssl=tls)
        self._servers[at] = asyncio.run_coroutine_threadsafe(starting, self._loop).result()

    def hosts(self, name: str) -> str:
        """A service knows those that share a network with it."""
        return "127.0.0.1 localhost\n" + "".join(
            f"{self._address(other, bridge)} {' '.join([other, *(options or {}).get('aliases', [])])}\n"
            for other, service in self._services.items()
            for bridge, options in service.get("networks", {}).items()
            if bridge in self._services[name].get("networks", {})
        )

    def start_broker(self, name: str, keystore: Path, truststore: Path) -> None:
        """On each listener it demands a client's certificate, and names the brokers as the file advertises them."""
        tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=truststore)
        tls.verify_mode = ssl.CERT_REQUIRED
        tls.load_cert_chain(keystore)
        advertised = {other: _listeners(self._services[other], "KAFKA_ADVERTISED_LISTENERS") for other in self._mocks}
        for listener in advertised[name]:
            renamed: dict[bytes, bytes] = {}
            for other, mock in self._mocks.items():
                renamed |= zip(_encodings(mock), _encodings(advertised[other][listener]), strict=True)
            _, port = _listeners(self._services[name], "KAFKA_LISTENERS")[listener]
            self._listen((self._address(name), port), self._mocks[name], renamed, tls)
