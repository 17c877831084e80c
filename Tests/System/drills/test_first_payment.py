"""The first request that anybody sends, on a fresh cluster."""

import json
import re

from clusters import ClusterTest
from programs import REPOSITORY
from waiting import eventually

REQUEST = (
    '{"user_id": 12345, "amount": 1500.00, "currency": "USD", "merchant": "Online Store", "location": "New York, US"}'
)
LARGE = 2**53 + 1


class FirstPayment(ClusterTest):
    def check(self, *options):
        cluster = self.cluster()
        del cluster.variables["REDOUBT_TEST_POSTGRES_TEMPLATE"]
        cluster.variables |= {"https_proxy": "unusable://proxy", "no_proxy": "", "NO_PROXY": ""}
        cluster.run(REPOSITORY / "cluster/up", "--no-sample", *options)
        # The scripts avoid a proxy by themselves, but the README's curl does not.
        cluster.variables["no_proxy"] = "127.0.0.1"

        def post(body, path="/transactions"):
            headers = {"Authorization": f"Bearer {cluster.environment['REDOUBT_INGEST_TOKEN']}"}
            return cluster.request("POST", path, body, headers)

        def found(query, count):
            def look():
                return cluster.ask("GET", f"/transactions?{query}", node=2)["transactions"]

            # Through Kafka a payment is stored a moment after its acknowledgement.
            eventually(f"{count} payments with {query}", lambda: len(look()) >= count)
            payments = look()
            self.assertEqual(len(payments), count)
            return payments

        status, text = post(REQUEST)
        answer = json.loads(text)
        self.assertEqual((status, answer["status"]), (202, "processing"))
        self.assertRegex(answer["transaction_id"], "^txn_[0-9A-Z]{26}$")
        [stored] = found("user_id=12345", 1)
        expected = json.loads(REQUEST) | {"user_id": "12345", "amount": "1500.00"}
        self.assertEqual(stored, stored | expected | {"transaction_id": answer["transaction_id"]})

        # A double has no room for the difference between the first and the last.
        ids = [{"user_id": one, "merchant_id": one, "device_id": one} for one in (LARGE, str(LARGE), LARGE - 1)]
        self.assertEqual(post("\n".join(json.dumps(expected | one) for one in ids), "/transactions/batch")[0], 202)
        for field in ids[0]:
            self.assertEqual({payment[field] for payment in found(f"{field}={LARGE}", 2)}, {str(LARGE)})
        self.assertEqual(cluster.ask("GET", f"/users/{LARGE}/profile")["payments"], 2)

        status, text = post(REQUEST.replace("12345", "123.45"))
        self.assertEqual((status, [error["field"] for error in json.loads(text)["errors"]]), (422, ["user_id"]))

        readme = re.search(r"(?ms)^curl .*?\n```", (REPOSITORY / "README.md").read_text())[0].removesuffix("```")
        self.assertIn(json.loads(cluster.run("bash", "-ec", readme))["decision"], ("approve", "review", "block"))
        found("user_id=12345", 2)
        return cluster

    def test_directly(self):
        cluster = self.check()
        models = cluster.redoubt("model", "list")
        self.assertTrue(models["active"])
        self.assertIn("learning.enabled", models["next_training"])
        self.assertIn("No model is in the shadow", cluster.refusal("model", "compare"))
        self.assertEqual(cluster.metric("redoubt_held_back_last_day", node=2), 0)
        # A person's choice stays, also if the scripts have never sent the model.
        cluster.redoubt("model", "rollback", "--rules-alone")
        (cluster.home / "model-pushed").unlink()
        cluster.shell("push_model")
        self.assertIsNone(cluster.redoubt("model", "list").get("active"))

    def test_through_kafka(self):
        self.check("--kafka", "mock")
