"""What became of a payment counts: declines, observing and imports."""

import json
import shutil
import uuid

from clusters import Cluster, ClusterTest, new_folder
from programs import PROGRAM

RULES = """
version: 2
fields: {cvc_passed: boolean}
counters:
  on_device: {by: device, within: 1h}
rules:
  - {id: new_device, when: device_is_new, decision: block}
  - {id: huge, when: amount >= 900 EUR, decision: block}
  - {id: large, when: amount >= 100 EUR, decision: review}
  - {id: abroad, when: country == BR, decision: challenge}
  - {id: busy_device, when: counters.on_device >= 5, decision: review}
"""


class Courses(ClusterTest):
    """With a cluster of their own: their rules and payments would change the backtests and training of other tests."""

    @classmethod
    def setUpClass(cls):
        folder = new_folder()
        cls.addClassCleanup(shutil.rmtree, folder)
        cls.nodes = Cluster(folder / "courses", 1, {})
        cls.addClassCleanup(cls.nodes.script, "down", "--wipe")
        cls.nodes.script("up", "--no-sample")

    def setUp(self):
        super().setUp()
        self.addCleanup(self.nodes.check_equal)
        self.send("PUT", "/rules", rules=RULES)
        self.user = uuid.uuid4().hex

    def get(self, path):
        return self.nodes.ask("GET", path)

    def send(self, method, path, **body):
        headers = {"Prefer": "wait=20", "Content-Type": "application/json"}
        status, text = self.nodes.request(method, path, json.dumps(body), headers)
        self.assertEqual(status, 200, text)
        return json.loads(text)

    def pay(self, query="", **more):
        payment = {"user_id": self.user, "amount": 20, "currency": "EUR", "merchant": self.user} | more
        return self.send("POST", "/transactions" + query, **payment)

    def decline(self, answer):
        self.send("POST", f"/transactions/{answer['transaction_id']}/outcome", outcome="declined")

    def alert(self, answer):
        return self.get(f"/alerts/{answer['transaction_id']}")

    def waiting(self):
        return [one["id"] for one in self.get(f"/alerts?state=open&decision=review&user_id={self.user}")["alerts"]]

    def test_a_decline_closes_an_alert_without_a_label(self):
        first, taken = self.pay(amount=100), self.pay(amount=200)
        self.send("POST", f"/alerts/{taken['transaction_id']}/review", action="assign", assignee="desk")
        before = self.get("/alerts/counts")["declined"]
        for answer in (first, taken, first):
            self.decline(answer)
        closed = self.alert(first)
        self.assertEqual((closed["state"], closed["revision"]), ("declined", 1))
        self.assertEqual(closed["transaction"]["course"], "declined")
        self.assertNotIn("label", closed["transaction"])
        self.assertEqual(self.alert(taken)["state"], "assigned")
        self.assertEqual(self.get("/alerts/counts")["declined"], before + 1)
        self.assertFalse(self.pay(amount=100, outcome="declined")["alert"])
        self.assertEqual(self.waiting(), [])
        self.nodes.digest()

    def test_a_declined_attempt_of_an_attack_waits(self):
        attempts = [self.pay(device_id=self.user, outcome="declined") for _ in range(5)]
        attempts.append(self.pay(device_id=self.user))
        self.decline(attempts[-1])
        self.assertCountEqual(self.waiting(), [one["transaction_id"] for one in attempts[4:]])

    def test_an_outcome_with_a_mistyped_field_counts_with_a_warning(self):
        path = f"/transactions/{self.pay()['transaction_id']}/outcome"
        answer = self.send("POST", path, outcome="declined", fields={"cvc_passed": "unchecked"})
        self.assertEqual((answer["status"], answer["warnings"][0]["field"]), ("accepted", "fields.cvc_passed"))

    def test_the_outcome_of_a_lost_attempt_stays_away_from_another(self):
        self.pay(reference=self.user + "-1", provider_reference=self.user)
        line = {"reference": self.user + "-2", "provider_reference": self.user, "outcome": "authorised"}
        _, text = self.nodes.request("POST", "/outcomes", json.dumps(line), {"Content-Type": "application/x-ndjson"})
        self.assertEqual(json.loads(text)["unknown"], 1)
        self.assertNotIn("outcome", self.get(f"/transactions/{self.user}"))

    def test_a_challenge_keeps_the_alert(self):
        answer = self.pay(amount=100, country="BR")
        self.assertEqual((answer["decision"], answer["alert"]), ("challenge", True))
        self.assertEqual(self.waiting(), [answer["transaction_id"]])
        self.assertEqual(self.alert(answer)["transaction"]["course"], "waiting")

    def test_observed_payments_go_through(self):
        self.pay(device_id=self.user)
        self.addCleanup(self.nodes.redoubt, "observe", "off")
        self.nodes.redoubt("observe", "on")
        self.assertTrue(self.nodes.redoubt("observe", "show")["observing"])
        order = {"device_id": self.user + "-new", "reference": self.user}
        answers = [self.pay("?dry_run=true", **order), self.pay(**order)]
        self.nodes.redoubt("observe", "off")
        answers += [self.pay(**order), self.get(f"/transactions/{self.user}")]
        self.assertEqual({(one["decision"], one["observed_decision"]) for one in answers}, {("approve", "block")})
        self.assertEqual(answers[-1]["course"], "went_through")
        self.assertEqual(self.waiting(), [answers[1]["transaction_id"]])
        known = self.pay(device_id=order["device_id"])
        self.assertNotIn("new_device", [reason["code"] for reason in known["reasons"]])
        self.assertNotIn("observed_decision", known)
        self.assertEqual(self.pay(device_id=self.user + "-third")["decision"], "block")
        self.nodes.digest()
        self.assertEqual(self.nodes.redoubt("rules", "backtest", "--version", "as-they-were")["report"]["changed"], 0)

    def test_totals_and_searches_go_by_the_course(self):
        file = self.folder / "past.csv"
        file.write_text(
            f"user_id,amount,currency,merchant,occurred_at\n{self.user},901.00,EUR,shop,2021-05-04T10:00:00Z\n"
        )
        self.nodes.redoubt("import", file)
        self.pay(amount=902, occurred_at="2021-05-04T11:00:00Z")
        self.decline(self.pay(amount=903, occurred_at="2021-05-04T12:00:00Z"))
        period = "from=2021-05-04T00:00:00Z&to=2021-05-05T00:00:00Z"
        expected = {"went_through": "901.00", "stopped": "902.00", "declined": "903.00"}
        totals = self.get(f"/activity/totals?{period}")["totals"]
        self.assertEqual({row["course"]: row["amount"] for row in totals}, expected)
        for course, amount in expected.items():
            found = self.get(f"/transactions?{period}&course={course}")["transactions"]
            self.assertEqual([(one["amount"], one["decision"]) for one in found], [(amount, "block")])

    def test_a_placeholder_can_be_neither_blocked_nor_listed(self):
        for method, path, body in [
            ("POST", "/blocks", {"kind": "ip", "value": "127.0.0.1", "reason": "card tests"}),
            ("PUT", "/lists/guests", {"kind": "user", "entries": ["ada", "guest"]}),
        ]:
            with self.assertRaisesRegex(OSError, "422.*is a placeholder"):
                self.nodes.ask(method, path, json.dumps(body))

    def test_a_list_of_ip_addresses_warns_of_placeholders(self):
        made = self.send("PUT", "/lists/ips", kind="ip", entries=["192.0.2.1", "127.0.1.0/24", "0.0.0.0/1", "::1"])
        self.assertEqual([one["line"] for one in made["warnings"]], [2, 4])
        self.assertIn('Warning: the ip "0.0.0.0" is a', self.nodes.run(PROGRAM, "lists", "add", "ips", "0.0.0.0"))
        self.assertNotIn("warnings", self.send("PUT", "/lists/ips", kind="ip", entries=["192.0.2.1"]))

    def test_a_rule_that_compares_with_a_placeholder_gets_a_warning(self):
        rules = RULES + """  - {id: unnamed, when: 'reference == "null"', decision: review}"""
        answers = [self.send("POST", "/rules/validate", rules=rules), self.send("PUT", "/rules", rules=rules)]
        for answer in [*answers, self.get("/rules")]:
            self.assertIn("is a placeholder", answer["warnings"][0]["detail"])

    def test_a_new_placeholder_waits_for_a_second_person(self):
        second = ("--token", self.nodes.token("bob", "operator"))
        self.nodes.redoubt("approvals", "on")
        try:
            change = {"field": "user_id", "add": [self.user, "guest"], "remove": ["-1"]}
            request = self.nodes.ask("POST", "/placeholders", json.dumps(change))["approval"]
            self.assertEqual(self.get(f"/approvals/{request}")["details"], {"entries": [self.user], "removed": ["-1"]})
            before = self.pay()
            self.nodes.redoubt("approvals", "approve", request, *second)
        finally:
            end = self.nodes.ask("PUT", "/approvals/setting", '{"required": false}')["approval"]
            self.nodes.redoubt("approvals", "approve", end, *second)
        stored = [self.get(f"/transactions/{one['transaction_id']}") for one in (before, self.pay())]
        self.assertEqual([one["user_id"] for one in stored], [self.user, ""])
        self.assertEqual(self.nodes.redoubt("rules", "backtest", "--version", "as-they-were")["report"]["changed"], 0)

    def test_an_outcome_takes_empty_objects_as_a_payment_does(self):
        path = f"/transactions/{self.pay()['transaction_id']}/outcome"
        answer = self.send("POST", path, outcome="declined", outcome_code={}, provider_reference={})
        self.assertEqual(answer["status"], "accepted")

    def test_a_placeholder_as_the_channel_is_absent(self):
        self.assertEqual(self.pay(channel="undefined")["decision"], "approve")
