"""A node whose process was stopped for a while, as in a virtual machine that is moved."""

import os
import signal
import time

from clusters import ClusterTest
from waiting import eventually


class Standstill(ClusterTest):
    def test_a_node_that_wakes_is_ready_only_when_it_holds_what_it_has_missed(self):
        cluster = self.cluster()
        cluster.script("up", "--no-sample")
        leader = cluster.leader()
        node = leader % 3 + 1

        os.kill(cluster.pid(node), signal.SIGSTOP)
        try:
            for _ in range(5):
                cluster.pay(1_000, node=leader)
            time.sleep(3)
        finally:
            os.kill(cluster.pid(node), signal.SIGCONT)

        eventually("the node's readiness", lambda: cluster.request("GET", "/health/ready", node=node)[0] == 200)
        self.assertEqual(cluster.stored(node), 5_000)
