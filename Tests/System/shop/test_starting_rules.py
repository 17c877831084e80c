"""Each starting rule fires for its story, at the last event and not before."""

from datetime import UTC, datetime, timedelta

import redoubt
import yaml
from clusters import SharedClusterTest
from programs import PROGRAM, REPOSITORY


def money(amount=30, kind="payment", **more):
    return {"kind": kind, "amount": amount, "currency": "EUR", "merchant": "Shop"} | more


def failed_login(**more):
    return {"kind": "login", "outcome": "declined"} | more


ABROAD = {"card_country": "DE", "billing_country": "DE", "shipping_country": "FR"}
SHOP = {
    "many_cards_on_device": [money(device_id="a", fields={"card": f"a{n}"}) for n in range(5)],
    "declined_cards_on_device": [money(device_id="d", outcome="declined", fields={"card": f"d{n}"}) for n in range(5)],
    "declined_cards_on_ip": [money(ip="192.0.2.1", outcome="declined", fields={"card": f"b{n}"}) for n in range(8)],
    "card_had_fraud": [
        money(fields={"card": "c"}, label="fraud"),
        money(kind="refund", fields={"card": "c"}),
        money(fields={"card": "c"}),
    ],
    "many_cards_of_email": [money(fields={"email": "e@a.example", "card": f"e{n}"}) for n in range(4)],
    "large_first_order": [money(500), money(501), money(501, user_id=None)],
    "ships_abroad": [money(300, fields=ABROAD | {"billing_country": "FR"}), money(300, fields=ABROAD)],
    "throwaway_email": [money(150, fields={"email": f"f@{domain}.example"}) for domain in ("a", "trash")],
}
WALLET = {
    "guessed_password": [failed_login()] * 5,
    "sent_from_new_device": [
        money(device_id="old", outcome="authorised", occurred_at=datetime.now(UTC) - timedelta(days=2)),
        money(4000, "payout", device_id="old"),
        money(4000, "payout", device_id="new"),
    ],
    "sent_after_change": [
        money(300, "payout"),
        {"kind": "account_change", "fields": {"change": "phone"}},
        money(300, "payout"),
    ],
    "emptied_to_new_payee": [
        money(),
        money(1900, fields={"balance": 2000}),
        money(1900, merchant="Stranger", fields={"balance": 2000}),
    ],
    "pass_through": [money(2000, "incoming"), money(1900), *[money(900, "incoming")] * 2, money(1800, "payout")],
    "many_top_up_cards": [money(kind="incoming", fields={"card": f"i{n}"}) for n in range(4)],
}


def rules_of(text):
    return {rule["id"]: rule for rule in yaml.safe_load(text)["rules"]}


class StartingRules(SharedClusterTest):
    def test_shop(self):
        self.nodes.redoubt("lists", "put", "throwaway_domains", "--kind", "domain", "trash.example")
        self.check("shop", SHOP)

    def test_wallet(self):
        self.check("wallet", WALLET)

    def check(self, name, stories):
        file = REPOSITORY / f"examples/rules/{name}.yaml"
        self.assertFalse(self.nodes.redoubt("rules", "put", file, "--yes").get("warnings"))
        standard = rules_of(self.nodes.run(PROGRAM, "rules", "get", "--version", 0))
        for rule_id, rule in rules_of(file.read_text()).items():
            self.assertIn("reason", rule)
            if rule_id not in stories:
                self.assertEqual(rule, standard.get(rule_id), "it needs a story, or must equal the standard rule")

        urls, token, cacert = (self.nodes.environment[f"REDOUBT_{key}"] for key in ("URLS", "TOKEN", "CACERT"))
        client = self.enterContext(redoubt.Client(urls, token=token, cacert=cacert))
        for rule_id, events in stories.items():
            fired = []
            for event in events:
                fields = {"user_id": rule_id} | event
                label = fields.pop("label", None)
                result = client.payments.decide(redoubt.Payment(**fields))
                fired.append(any(reason.code == rule_id for reason in result.reasons))
                if label:
                    client.labels.add(result.transaction_id, label)
            with self.subTest(rule_id):
                self.assertEqual(fired, [False] * (len(events) - 1) + [True])
