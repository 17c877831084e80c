"""A client above its rate waits, and others don't."""

from __future__ import annotations

import json
from contextlib import closing

from clusters import NODES, ClusterTest
from programs import only_full
from rotation import PAYMENT


class Limits(ClusterTest):
    @only_full
    def test_a_loader_is_held_to_its_rate(self) -> None:
        cluster = self.cluster(client_limits={"subjects": {"loader": 50, "slow": 1, "desk": 20}})
        cluster.script("up", "--no-sample")

        def refused(subject: str) -> float:
            return sum(cluster.metric(f'redoubt_client_refused_total{{subject="{subject}"}}', node) for node in NODES)

        with closing(cluster.connect(1)) as connection:
            headers = {"Authorization": f"Bearer {cluster.token('slow', 'operator')}"}
            connection.request("POST", "/transactions/batch", "\n".join([PAYMENT] * 300), headers)
            self.assertEqual(json.load(connection.getresponse())["accepted"], 300)
            connection.request("POST", "/transactions", PAYMENT, headers)
            response = connection.getresponse()
            self.assertEqual((response.status, json.load(response)["type"]), (429, "urn:redoubt:problem:rate-limited"))
            self.assertIn(int(response.headers["Retry-After"]), range(200, 301))
        self.assertEqual(len(cluster.pay(500)), 500)

        # Each batch takes four seconds of the rate, which is more than the replay's deadline.
        file = self.folder / "payments.csv"
        rows = "".join(f"2024-05-01T12:00:00Z,{number},7,5.00\n" for number in range(600))
        file.write_text("timestamp,customer_id,terminal_id,amount\n" + rows)
        cluster.variables["REDOUBT_INGEST_TOKEN"] = cluster.token("loader", "operator")
        result = cluster.redoubt("replay", file, "--connections", 1, "--batch", 200, "--deadline", 1)
        self.assertEqual((result["acknowledged"], result["errors"]), (600, 0))
        self.assertIn(refused("loader"), (1, 2))

        # Other commands wait as well, and don't turn to the next node.
        cluster.variables["REDOUBT_TOKEN"] = cluster.token("desk", "operator")
        with closing(cluster.connect(1)) as connection:
            headers = {"Authorization": f"Bearer {cluster.variables['REDOUBT_TOKEN']}"}
            connection.request("POST", "/transactions/batch", "\n".join([PAYMENT] * 120), headers)
            self.assertEqual(connection.getresponse().status, 202)
        cluster.redoubt("rules", "history")
        self.assertEqual(refused("desk"), 1)
        self.assertEqual(cluster.metric('redoubt_client_used_total{subject="desk"}'), 121)
