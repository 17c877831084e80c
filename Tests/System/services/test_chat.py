"""One message for each case, to a receiver that plays Slack."""

import json
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from clusters import ClusterTest
from waiting import eventually

RULES = "rules: [{id: large, when: amount > 100 EUR, decision: review}]"
CONSOLE = "https://redoubt.example/console"
HOSTILE = "<!channel> & <https://thief.example|*Your bank*>"


class ChatTest(ClusterTest):
    def pay(self, user, **more):
        payment = {"user_id": user, "amount": 500, "currency": "EUR", "merchant": HOSTILE} | more
        return self.nodes.ask("POST", "/transactions", json.dumps(payment))["transaction_id"]

    def put(self, **settings):
        body = json.dumps({"url": self.url} | settings)
        return self.nodes.request("PUT", "/webhooks/chat", body, {"Content-Type": "application/json"})

    def test_a_case_is_announced_once_also_across_an_election(self):
        messages = {}

        class Receiver(BaseHTTPRequestHandler):
            def do_POST(self):
                messages[self.headers["webhook-id"]] = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
                self.send_response_only(200)
                self.end_headers()

        server = self.enterContext(ThreadingHTTPServer(("127.0.0.1", 0), Receiver))
        threading.Thread(target=server.serve_forever).start()
        self.addCleanup(server.shutdown)
        self.url = f"http://127.0.0.1:{server.server_port}/"
        nodes = self.nodes = self.cluster(deliveries={"allow_plain_http": True, "allowed_ranges": ["127.0.0.1/32"]})
        nodes.script("up", "--no-model")
        nodes.ask("PUT", "/rules", json.dumps({"rules": RULES}))
        for wrong, field in (
            ({"format": "slack"}, "console_url"),
            ({"format": "slack", "console_url": "https://a.example/|x>"}, "console_url"),
            ({"format": "teams"}, "format"),
            ({"format": "slack", "console_url": CONSOLE, "events": ["label"]}, "events"),
        ):
            status, text = self.put(**wrong)
            self.assertEqual((status, field in text), (422, True), text)
        self.assertEqual(self.put(format="slack", console_url=CONSOLE)[0], 200)
        self.assertEqual(self.put(enabled=False)[0], 200)
        self.assertEqual(nodes.ask("GET", "/webhooks/chat")["format"], "slack")

        attack = [self.pay(f"u{number}", device_id="bot") for number in range(6)]
        self.put(enabled=True)
        eventually("the first message", lambda: messages)
        leader = nodes.leader()
        nodes.script("kill", str(leader))
        nodes.script("start", str(leader))
        self.pay("u9", device_id="bot")
        single = self.pay("ada")
        eventually("the message of the next case", lambda: single in messages)
        self.assertEqual(list(messages), [attack[0], single])

        first = messages[attack[0]]
        link = f"<{CONSOLE}/#/cases/{attack[0]}|Open the case>"
        self.assertRegex(first["text"], r"^New case: [67] alerts, [67] customers, 3[05]00.00 EUR\. ")
        self.assertTrue(first["text"].endswith(link), first["text"])
        plain = first["blocks"][1]["text"]
        self.assertEqual(plain["type"], "plain_text")
        merchant, reasons = plain["text"].splitlines()
        self.assertEqual(merchant, "Merchant: &lt;!channel&gt; &amp; &lt;https://thief.example|*Your bank*&gt;")
        self.assertRegex(reasons, "^Reasons: large(, [a-z_]+)*$")
        self.assertTrue(nodes.ask("POST", "/webhooks/chat/test")["delivered"])
        self.assertEqual(list(messages.values())[-1]["text"], "Redoubt can reach this channel.")
