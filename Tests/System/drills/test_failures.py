"""What operators practise with the scripts of the local cluster: nodes die, disks are lost, members come and go."""

import gzip
import json
import os
import random
import signal
import socket
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path

from clusters import NODES, SharedClusterTest
from waiting import eventually

ROWS = 20_000
# How often in a row a busy node may ask one analyst to come back later.
MOST_REFUSALS = 10


class Failures(SharedClusterTest):
    def check_stored(self, count):
        self.assertEqual(self.nodes.redoubt("verify")["transactions"], count)
        wrong = "position('terminal'::bytea IN body) > 0 OR decision IS NULL OR score IS NULL OR reasons IS NULL"
        for node in NODES:
            counts = self.nodes.query(f"SELECT count(*), count(*) FILTER (WHERE {wrong}) FROM transactions", node)
            self.assertEqual(counts.decode(), f"{count}|0\n", f"rows, and those unsealed or undecided, of node {node}")

    def test_a_replay_goes_on_while_the_leader_is_killed_and_counts_once(self):
        file, before = self.folder / "rows.csv.gz", self.nodes.redoubt("verify")["transactions"]
        lines = ["tx_id,timestamp,customer_id,terminal_id,amount"]
        for row in range(ROWS):
            when = f"2026-03-0{1 + row % 3}T{row * 4 // 3600:02}:{row * 4 % 3600 // 60:02}:{row * 4 % 60:02}Z"
            lines.append(f"{row},{when},{random.randrange(900)},{random.randrange(1700)},{random.uniform(1, 120):.2f}")
        file.write_bytes(gzip.compress("\n".join(lines).encode()))

        with ThreadPoolExecutor() as threads:
            options = ["--rate", 2_500, "--batch", 50, "--connections", 8]
            replay = threads.submit(self.nodes.redoubt, "replay", file, *options)
            eventually("a fifth of the rows", lambda: self.nodes.stored() > before + ROWS // 5)
            leader = self.nodes.leader()
            self.nodes.script("kill", leader)
            survivor = leader % 3 + 1
            self.assertLess(self.nodes.stored(survivor), before + ROWS, "the kill came after the replay")
            eventually("half of the rows", lambda: self.nodes.stored(survivor) > before + ROWS // 2)
            self.nodes.script("start", leader)
        self.assertEqual((replay.result()["errors"], replay.result()["acknowledged"]), (0, ROWS))
        self.check_stored(before + ROWS)
        self.assertEqual(self.nodes.redoubt("replay", file, "--batch", 170)["errors"], 0)
        self.check_stored(before + ROWS)

    def keeper(self, node):
        return int(self.nodes.run("pgrep", "--parent", self.nodes.pid(node), "--exact", "memory-keeper"))

    def test_a_node_reports_the_loss_of_its_memory_keeper_and_goes_on(self):
        keeper = self.keeper(3)
        os.kill(keeper, signal.SIGKILL)
        eventually("the warning", lambda: "memory-keeper has ended" in self.nodes.log(3))
        self.assertFalse(Path(f"/proc/{keeper}").exists())
        self.nodes.pay(1, node=3)
        self.nodes.script("restart", 3)
        self.assertNotEqual(self.keeper(3), keeper)

    def test_a_killed_node_closes_its_sockets_before_its_memory_is_freed(self):
        keeper = self.keeper(2)
        memory = Path(f"/proc/{keeper}/maps")
        os.kill(keeper, signal.SIGSTOP)
        try:
            self.nodes.script("kill", 2)
            with self.assertRaises(ConnectionRefusedError):
                socket.create_connection(("127.0.0.1", self.nodes.port(2)))
            self.assertIn("[stack]", memory.read_text())
            self.nodes.script("start", 2)
        finally:
            os.kill(keeper, signal.SIGCONT)

        def is_freed():
            try:
                return not memory.read_text()
            except (FileNotFoundError, ProcessLookupError):
                return True

        eventually("the end of the keeper", is_freed)
        self.nodes.check_equal()

    def test_the_leader_hands_over_and_loses_its_disk(self):
        self.nodes.pay(100)
        leader, before = self.nodes.leader(), self.nodes.redoubt("verify")["transactions"]
        self.nodes.redoubt("cluster", "transfer")
        self.assertNotEqual(self.nodes.leader(), leader)
        self.nodes.script("replace", leader)
        self.assertEqual([member["id"] for member in self.nodes.ask("GET", "/cluster")["members"]], [1, 2, 3])
        self.check_stored(before)

    def test_a_fourth_node_comes_and_goes(self):
        self.nodes.script("add", 4)
        # As if the script had been interrupted after the admission.
        (self.nodes.home / "node-4/joining").touch()
        for script, count in (("add", 4), ("remove", 3)):
            self.nodes.script(script, 4)
            self.assertEqual(len(self.nodes.redoubt("verify")["nodes"]), count)

    def test_the_last_payment_survives_a_crash_of_everything(self):
        before = self.nodes.redoubt("verify")["transactions"]
        [payment] = self.nodes.pay(1, node=2)
        with ThreadPoolExecutor(6) as threads:
            list(threads.map(self.nodes.script, ["kill", "kill-postgres"] * 3, sorted(NODES * 2)))
        self.nodes.script("up", "--no-sample")
        for node in NODES:
            stored = self.nodes.ask("GET", f"/transactions/{payment}?consistency=linearizable", node=node)
            self.assertEqual(stored["transaction_id"], payment)
        self.check_stored(before + 1)

    def test_twelve_analysts_at_three_nodes_take_each_alert_once(self):
        self.nodes.redoubt("lists", "put", "watched_merchants", "--kind", "merchant", "kiosk")
        alerts = self.nodes.pay(60, "kiosk")
        waiting = self.nodes.ask("GET", "/alerts/counts", node=2)["open"]
        headers = {"Authorization": f"Bearer {self.nodes.environment['REDOUBT_TOKEN']}"}

        def ask_for_next(node: int) -> tuple[int, str]:
            for _ in range(MOST_REFUSALS):
                with closing(self.nodes.connect(node)) as connection:
                    connection.request("POST", "/alerts/next", headers=headers)
                    response = connection.getresponse()
                    body = response.read().decode()
                if response.status != 429:
                    break
                time.sleep(int(response.headers["Retry-After"]))
            return response.status, body

        def take(node):
            taken = []
            while (answer := ask_for_next(node))[0] == 200:
                taken.append(json.loads(answer[1])["id"])
            self.assertEqual(answer[0], 204, answer[1])
            return taken

        with ThreadPoolExecutor(12) as threads:
            taken = [alert for own in threads.map(take, NODES * 4) for alert in own]
        self.assertEqual((len(taken), len(set(taken))), (waiting, waiting))
        self.assertLessEqual(set(alerts), set(taken))
