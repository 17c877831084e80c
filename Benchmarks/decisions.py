#!/usr/bin/env python3
"""How long a decision takes beside a put of etcd. Needs the cluster of REDOUBT_URLS on this machine.

One open-loop client posts payments with `Prefer: wait`, and in turns puts such payments into a temporary etcd of three
members, through its JSON gateway. Both have TLS to clients and between members.
"""

import argparse
import base64
import http.client
import json
import os
import shutil
import socket
import ssl
import subprocess
import tempfile
import time
from collections import defaultdict
from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager, suppress
from pathlib import Path

from load import Connection, parse_and_check_cluster, payment, quantile
from open_loop import Server, latencies, post
from turns import comparison, order, positive


def free_urls(count: int) -> list[str]:
    with ExitStack() as stack:
        sockets = [stack.enter_context(socket.create_server(("127.0.0.1", 0))) for _ in range(count)]
        return [f"https://127.0.0.1:{one.getsockname()[1]}" for one in sockets]


def etcd_leads(member: Server) -> bool:
    address = member.url.removeprefix("https://")
    with closing(http.client.HTTPSConnection(address, context=member.trust, timeout=10)) as connection:
        connection.request("POST", "/v3/maintenance/status", "{}")
        status = json.load(connection.getresponse())
    return bool(status["leader"] == status["header"]["member_id"])


@contextmanager
def etcd(program: str, parent: str) -> Iterator[list[Server]]:
    with ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="etcd-", dir=parent)))
        log = stack.enter_context((folder / "log").open("w"))
        urls = free_urls(6)
        peers = ",".join(f"{number}={url}" for number, url in enumerate(urls[3:]))
        for number in range(3):
            command = [program, f"--name={number}", f"--data-dir={folder}/{number}", f"--initial-cluster={peers}"]
            command += [f"--{kind}-client-urls={urls[number]}" for kind in ("listen", "advertise")]
            command += [f"--{kind}-peer-urls={urls[3 + number]}" for kind in ("listen", "initial-advertise")]
            # The kernel may share the processors by session, and each of Redoubt's nodes has its own.
            process = subprocess.Popen([*command, "--auto-tls", "--peer-auto-tls"], stderr=log, start_new_session=True)
            stack.callback(stack.enter_context(process).kill)
        for _ in range(150):
            time.sleep(0.2)
            with suppress(OSError, KeyError):
                members = [
                    Server(url, ssl.create_default_context(cafile=folder / f"{number}/fixtures/client/cert.pem"))
                    for number, url in enumerate(urls[:3])
                ]
                if sum(map(etcd_leads, members)) == 1:
                    break
        else:
            raise RuntimeError("etcd has elected no leader:\n" + (folder / "log").read_text()[-2_000:])
        yield members


def put(body: str) -> bytes:
    key, value = (base64.b64encode(part).decode() for part in (b"%d" % time.time_ns(), body.encode()))
    return post("/v3/kv/put", json.dumps({"key": key, "value": value}))


def decision(body: str) -> bytes:
    return post("/transactions", body, f"Authorization: Bearer {os.environ['REDOUBT_INGEST_TOKEN']}", "Prefer: wait")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rates", type=positive, nargs="+", default=[200, 1_000, 2_000], help="requests a second")
    parser.add_argument("--seconds", type=positive, default=10, help="of a turn, after one that does not count")
    parser.add_argument("--turns", type=positive, default=5)
    parser.add_argument("--to", choices=["leader", "followers", "all"], default="leader")
    parser.add_argument("--etcd", default="etcd", help="the program")
    parser.add_argument("--folder", default="/var/tmp", help="for etcd's data; choose the nodes' disk")
    options = parse_and_check_cluster(parser)
    if not shutil.which(options.etcd):
        parser.error(f"{options.etcd} was not found; install etcd-server, or pass --etcd")
    trust = ssl.create_default_context(cafile=os.environ["REDOUBT_CACERT"])
    nodes = [Server(url, trust) for url in os.environ["REDOUBT_URLS"].split()]

    def node_leads(node: Server) -> bool:
        return Connection(nodes.index(node)).ask_once("GET", "/health/leader")[0] == 200

    print(subprocess.check_output([options.etcd, "--version"], text=True).splitlines()[0])
    with etcd(options.etcd, options.folder) as members:
        systems = {"redoubt": (nodes, node_leads, decision), "etcd": (members, etcd_leads, put)}
        for rate in options.rates:
            found: dict[tuple[str, int], list[float]] = defaultdict(list)
            for turn in range(options.turns):
                for name in order(systems, turn):
                    servers, leads, request = systems[name]
                    requests = [request(payment(time.time())) for _ in range(rate * (options.seconds + 1))]
                    # No turn pays for what the one before has left to write.
                    os.sync()
                    asked = [one for one in servers if options.to in ("all", "leader" if leads(one) else "followers")]
                    if not asked:
                        raise RuntimeError(f"{name} has no {options.to}")
                    times = latencies(asked, requests, rate)[rate:]
                    for percent in (50, 99):
                        found[name, percent].append(quantile(times, percent / 100))
            for percent in (50, 99):
                figures = comparison(found["redoubt", percent], "etcd", found["etcd", percent])
                print(f"{rate:5} a second, p{percent} in ms: {figures}", flush=True)


if __name__ == "__main__":
    main()
