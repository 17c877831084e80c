"""The page of all payments, and what leads from one to others."""

from __future__ import annotations

from urllib.parse import urlencode

from desk import RUN, UNFOLD
from looks import LookTest


class FindingTests(LookTest):
    def found(self, **query: str) -> set[str]:
        page = self.office.ask("GET", f"/transactions?{urlencode(query)}")
        return {payment["transaction_id"] for payment in page["transactions"]}

    def test_a_mule_shows_its_money_and_the_frauds_paid_to_it(self) -> None:
        mule, victim = f"mule-{RUN}", f"victim-{RUN}"
        transfer = {"channel": "transfer", "currency": "EUR", "outcome": "authorised"}
        sent, _ = self.office.pay(
            [
                transfer | {"user_id": victim, "amount": "25.00", "merchant": mule, "merchant_id": mule},
                transfer | {"user_id": mule, "amount": "24.00", "merchant": "Exchange", "kind": "payout"},
            ]
        )
        self.office.ask("POST", f"/transactions/{sent}/label", '{"label": "fraud"}')
        desk = self.log_in("ada")
        desk.show(f"customers/{mule}")
        desk.page.see("Frauds paid to this account", "Sent by other customers: 25.00", "Out: 24.00")
        self.assertTrue(desk.page.find("link", f"^{victim}$"))

    def test_a_table_leads_from_an_order_to_all_with_its_card_or_e_mail_address(self) -> None:
        card, email = f"fp:{RUN}", f"ada+{RUN}@example.com"
        order = {"merchant": "Kiosk", "device_id": f"{RUN}-5f2c9a7e41d04b6e8c3a", "ip": "192.0.2.62"}
        self.office.pay(
            [
                order | {"user_id": f"a{RUN}", "reference": f"one-{RUN}", "fields": {"card": card, "email": email}},
                order | {"user_id": f"b{RUN}", "reference": f"two-{RUN}", "fields": {"card": card, "ip_country": "NO"}},
            ]
        )
        desk = self.log_in("ada")
        desk.show("payments", reference=f"one-{RUN}")
        desk.page.see(email)
        desk.page.click("link", f"^{card}$")
        desk.page.see(f"one-{RUN}", f"two-{RUN}")
        self.look(desk.page, "payments-of-a-card")
        desk.page.click("link", f"^one-{RUN}$")
        desk.page.see("Details")
        desk.page.evaluate(UNFOLD)
        desk.page.evaluate("document.querySelector('#payment dd a[href*=email]').click()")
        desk.page.see("More filters", f"one-{RUN}")
        self.assertNotIn(f"two-{RUN}", desk.page.text())

    def test_the_current_alert_is_followed_into_its_case(self) -> None:
        shop = f"Joined {RUN}"
        self.office.list_merchant("watched_merchants", shop)
        desk = self.log_in("ada")
        tied = {"merchant": shop, "device_id": f"tied-{RUN}"}
        other, first, second = (f"{word}-{RUN}" for word in ("other", "first", "second"))
        self.office.pay([{"user_id": other, "merchant": shop}])
        [earlier] = self.office.pay([{"user_id": first, "merchant": shop}])
        [later] = self.office.pay([tied | {"user_id": second}])
        desk.show("queue", merchant=shop, sort="oldest")
        desk.page.see(other, first, second)
        desk.page.press("j", "j")
        desk.page.until(lambda: desk.current(set()) == later, "the last row is the current one")
        # This alert links the other two.
        self.office.pay([tied | {"user_id": first}])
        desk.page.see("has become part of this case")
        self.assertEqual(desk.current({later}), earlier)

    def test_payments_are_found_and_labelled_together(self) -> None:
        device, shop = f"tablet-{RUN}", f"Fjord {RUN}"
        self.office.list_merchant("watched_merchants", shop)
        own = {"user_id": f"{RUN}Mára.Novak", "merchant": "Kiosk", "device_id": device, "ip": "192.0.2.61"}
        own |= {"currency": "NOK"}
        small, large, refund = self.office.pay(
            [
                own | {"amount": "110.50", "fields": {"card": "a:1"}},
                own | {"amount": 2200, "country": "NO", "merchant": shop, "fields": {"card": "Gold"}},
                own | {"user_id": f"other-{RUN}", "kind": "refund"},
            ]
        )
        for query, expected in (
            ({"contains": "MÁRA"}, {small, large}),
            ({"contains": "gol"}, {large}),
            ({"network": "192.0.2.9"}, {small, large, refund}),
            ({"network": "192.0.3.0/24"}, set()),
            ({"field": "card"}, {small, large}),
            ({"field": "card:a:1"}, {small}),
            ({"country": "norway"}, {large}),
            ({"kind": "refund", "label": "none"}, {refund}),
            ({"rule": "watched_merchant"}, {large}),
            ({"min_amount": "100"}, {large}),
            ({"min_amount": "110.5", "max_amount": "110.5", "currency": "NOK"}, {small}),
        ):
            self.assertEqual(self.found(device_id=device, **query), expected, query)
        busiest = self.office.ask("GET", "/activity/busiest?limit=100")["devices"]
        self.assertIn((device, 3, 2), [(one["id"], one["transactions"], one["customers"]) for one in busiest])

        desk = self.log_in("ada")
        desk.show("payments")
        desk.page.click("button", "^more filters$")
        desk.page.click("textbox", "^device$")
        desk.page.write(device)
        desk.page.click("textbox", "^name, e-mail")
        desk.page.write(f"{RUN}mára")
        desk.page.press("Enter")
        desk.page.see("2 payments: 1 customer", device, "192.0.2.61")
        self.assertIn(f"contains={RUN}", desk.page.evaluate("location.hash"))
        self.assertTrue(desk.page.find("textbox", "^device$"))
        desk.page.click("button", "^label 2")
        desk.page.click("button", "^fraud$")
        desk.page.see("Labelled 2 of 2.", "2 known frauds")
        self.assertEqual(self.found(device_id=device, label="fraud"), {small, large})
        desk.show("merchant-names/Kiosk", device_id=device, kind="refund")
        desk.page.see("1 event: 1 customer")
        self.look(desk.page, "merchant-filtered")
        desk.show("payments")
        desk.page.see("Busiest devices")
        desk.page.evaluate(UNFOLD)
        desk.page.see("Payments\tCustomers\tAlerts")
