"""Clients without a token try to use up a node's memory."""

import re
import resource
import socket
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress
from pathlib import Path

from clusters import SharedClusterTest
from waiting import eventually

BATCH = "POST /transactions/batch HTTP/1.1\r\nHost: x\r\nContent-Length: 8000000\r\n\r\n"
UPGRADE = "GET /health/live HTTP/1.1\r\nHost: x\r\nConnection: Upgrade\r\nUpgrade: h2c\r\n\r\n"


class Strangers(SharedClusterTest):
    def megabytes(self):
        return int(re.search(r"VmRSS:\s*(\d+)", Path(f"/proc/{self.nodes.pid(1)}/status").read_text())[1]) // 1024

    def send(self, head, megabytes):
        """Returns the status. The node may close the connection before everything is sent."""
        with closing(self.nodes.connect(1)) as connection:
            connection.connect()
            connection.sock.sendall(head.encode())
            status = int(connection.sock.recv(4096).split()[1])
            with suppress(OSError):
                for _ in range(megabytes):
                    connection.sock.sendall(bytes(1_000_000))
            return status

    def test_idle_connections_and_unfinished_requests_take_little_memory(self):
        limit = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        resource.setrlimit(resource.RLIMIT_NOFILE, (limit, limit))
        sizes = [self.megabytes()]
        for _ in range(1_024):
            self.enterContext(socket.create_connection(("127.0.0.1", self.nodes.port(1))))

        def is_served():
            sizes.append(self.megabytes())
            self.nodes.ask("GET", "/health/live")
            return all(answer.done() for answer in answers)

        with ThreadPoolExecutor(41) as threads:
            answers = [threads.submit(self.send, *words) for words in [(UPGRADE, 200)] + [(BATCH, 7)] * 40]
            eventually("all have an answer, and so has each health check meanwhile", is_served)
        self.assertEqual([answer.result() for answer in answers], [200] + [401] * 40)
        self.assertLess(max(*sizes, self.megabytes()), sizes[0] + 50)
