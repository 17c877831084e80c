"""Samples, simulations and benchmarks never join real payments."""

import json

from clusters import ClusterTest
from programs import REPOSITORY

REAL = json.dumps({"user_id": "ada", "amount": 20, "currency": "EUR", "merchant": "Corner Books"})
SIMULATION = ("simulate", "--cluster", "--days", 1, "--users", 20)


class MadeUpPayments(ClusterTest):
    def up(self, *options):
        self.nodes = self.cluster()
        self.nodes.script("up", "--no-sample", *options)

    def contents(self):
        verified = self.nodes.redoubt("verify")
        labels = int(self.nodes.query("SELECT count(*) FROM labels"))
        return verified["transactions"], labels, len(self.nodes.ask("GET", "/lists")["lists"])

    def test_a_cluster_with_a_real_payment_gets_none(self):
        self.up("--kafka", "mock")
        self.assertEqual(self.nodes.request("POST", "/transactions", REAL, {"Prefer": "wait=20"})[0], 200)
        before = self.contents()
        # As after a first run that was interrupted just before its sample.
        (self.nodes.home / "sample-time").write_text("1700000000\n")
        self.assertIn("The cluster is up", self.nodes.script("up"))
        for script in ("sample", "showcase"):
            self.assertIn("this cluster has payments", self.nodes.script(script, fails=True))
        for command in (
            SIMULATION,
            ("kafka", "produce", "--records", 5),
            *(("bench", name) for name in ("ingest", "stream", "budget", "checkout")),
            ("bench", "failover", "--cluster-directory", REPOSITORY / "cluster"),
        ):
            self.assertIn("--yes", self.nodes.refusal(*command), command)
        self.assertIn("--yes", self.nodes.run(REPOSITORY / "Benchmarks/run", "retention", fails=True))
        self.assertEqual(self.contents(), before)
        self.assertGreater(self.nodes.redoubt(*SIMULATION, "--yes")["transactions"]["acknowledged"], 0)

    def test_an_interrupted_first_run_goes_on(self):
        self.up("--nodes", 1)
        self.nodes.script("sample")
        sample = self.contents()[0]
        (self.nodes.home / "sample-posted").unlink()
        self.assertIn("It learns", self.nodes.script("up"))
        # The showcase has seven payments, and labels six.
        self.assertEqual(self.contents()[:2], (sample + 7, 6))
        self.nodes.script("up")
        self.assertEqual(self.contents()[:2], (sample + 7, 6))
