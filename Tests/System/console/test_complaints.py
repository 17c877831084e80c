"""A customer complains, a block would go too far, and the cluster has a problem."""

from __future__ import annotations

import json
from datetime import UTC, datetime, timedelta

from back_office import Payment
from desk import RUN, Desk
from looks import LookTest

RULES = """fields: {card: id, held: boolean}
counters:
  frauds_of_card: {by: fields.card, where: label == fraud, within: 90d}
rules:
  - {id: card_had_fraud, when: counters.frauds_of_card > 0, decision: block, reason: this card was used for fraud}
  - {id: ceiling, when: amount == 5432.10 EUR, decision: block}
  - {id: held, when: fields.held, decision: review}
"""


class ComplaintTests(LookTest):
    def setUp(self) -> None:
        super().setUp()
        self.office.ask("PUT", "/rules", json.dumps({"rules": RULES}))
        self.addCleanup(self.office.ask, "POST", "/rules/rollback", "{}")

    def decision(self, payment: Payment) -> str:
        [paid] = self.office.pay([payment])
        return str(self.office.ask("GET", f"/transactions/{paid}?consistency=linearizable")["decision"])

    def complain(self, name: str) -> tuple[Desk, Payment]:
        """A guest's card was stolen once. Support finds the guest's blocked order by keyboard, and reads why."""
        email, card = f"{name}.{RUN}@example.org", f"{name}{RUN}0123456789abcdef"
        shop = {"merchant": "Corner Books", "amount": "31.90"}
        [theft] = self.office.pay([shop | {"reference": f"theft-{name}-{RUN}", "fields": {"card": card}}])
        self.office.ask("POST", f"/transactions/{theft}/label", '{"label": "fraud", "source": "chargeback"}')
        order = shop | {"device_id": f"{name}-laptop-{RUN}", "fields": {"card": card, "email": email}}
        self.assertEqual(self.decision(order | {"reference": f"o-{name}-{RUN}"}), "block")

        desk = self.log_in("ada")
        page = desk.page
        page.press("s")
        page.write(email)
        page.press("Enter")
        page.tab_to("link", f"^o-{name}-{RUN}$")
        page.press("Enter")
        page.see(email, "The order was refused.", "This card was used for fraud")
        page.see("The order stays refused. The customer is allowed for 7 days.")
        [link] = page.until(lambda: page.find("link", "^open the fraud$"), "the reason leads to its evidence")
        self.assertIn(f"#/payments/{theft}", page.call("DOM.getOuterHTML", backendNodeId=link)["outerHTML"])
        self.assertFalse(page.find("button", "^block"))
        return desk, order

    def test_not_fraud_lets_the_guest_order_again(self) -> None:
        desk, order = self.complain("rita")
        self.look(desk.page, "complaint")
        desk.page.press("d")
        desk.page.see("The customer is allowed until", "by ada")
        self.assertEqual(self.decision(order), "approve")
        desk.show("lists")
        desk.page.see(f"rita.{RUN}@example.org, 31.90 EUR")

    def test_allow_does_so_without_a_verdict_until_it_is_ended(self) -> None:
        desk, order = self.complain("otto")
        desk.page.press("l")
        desk.page.write("has called")
        self.look(desk.page, "dialog-allow")
        desk.page.press("Enter")
        desk.page.see("The customer is allowed until", "by ada", "· open")
        self.assertEqual(self.decision(order), "approve")
        desk.page.tab_to("button", "^end the allowance$")
        desk.page.press("Enter")
        desk.page.see("The allowance has ended.")
        self.assertEqual(self.decision(order), "block")

    def test_the_actions_promise_no_allowance_that_would_not_help(self) -> None:
        large = {"merchant": "Kiosk", "amount": "5432.10"}
        desk = self.log_in("ada")
        for customer, obstacle in ((f"Rich {RUN}", "No allowance lifts ceiling"), (None, "Nobody can be allowed")):
            [paid] = self.office.pay([large | {"user_id": customer}])
            desk.show(f"payments/{paid}")
            desk.page.see(f"The order stays refused. {obstacle}", f"This one stays as it is. {obstacle}")

    def test_a_block_counts_what_it_would_have_stopped_and_asks_again(self) -> None:
        shop = f"Whole shop {RUN}"
        paid = self.office.pay(
            [
                {"user_id": f"{shop} {i}", "merchant": shop, "ip": f"198.19.7.{i + 1}", "device_id": f"d{i}-{RUN}"}
                for i in range(4)
            ]
        )

        def blocked() -> set[str]:
            return {block["value"] for block in self.office.ask("GET", "/blocks?consistency=linearizable")["blocks"]}

        desk = self.log_in("sue", "supervisor")
        page = desk.page
        desk.show(f"merchant-names/{shop}")
        page.click("button", "^block the payee")
        page.press("Enter")
        page.see("Really block the payee", "would have stopped 4 payments, 4 of them good: 80.00 EUR of 4 customers")
        page.press("Enter")
        desk.show(f"payments/{paid[0]}")
        page.click("button", "^block …$")
        page.see("would have stopped 1 payment,")
        self.assertFalse(page.find("checkbox", "payee"))
        page.click("checkbox", "network")
        page.see("would have stopped 4 payments")
        self.look(page, "dialog-block")
        page.resize(1440, 900)
        page.click("checkbox", "network")
        page.press("Enter")
        page.see(f"The device d0-{RUN} is blocked for 7 days.")
        self.assertEqual(blocked() & {shop, "198.19.7.0/24", f"d0-{RUN}"}, {f"d0-{RUN}"})

    def test_a_held_order_says_when_its_authorisation_expires(self) -> None:
        shop, now = f"Held {RUN}", datetime.now(UTC)
        held = {"merchant": shop, "outcome": "authorised", "fields": {"held": True}}
        deadline = {"held": True, "capture_before": int((now + timedelta(hours=5.5)).timestamp())}
        self.office.pay(
            [
                held | {"user_id": f"late-{RUN}", "occurred_at": (now - timedelta(days=3.5)).isoformat()},
                held | {"user_id": f"soon-{RUN}", "fields": deadline},
            ]
        )
        desk = self.log_in("ada")
        desk.show("queue", merchant=shop)
        desk.page.see("expires in about 3 d", "expires in 5 h", "release the held order and charge it")

    def test_a_banner_says_that_the_cluster_only_observes(self) -> None:
        self.addCleanup(self.office.ask, "PUT", "/observing", '{"observing": false}')
        # A cluster without payments is not protected either.
        self.office.pay([{"user_id": f"Observed {RUN}", "merchant": "Kiosk"}])
        desk = self.log_in("sue", "supervisor")
        desk.show("supervision")
        desk.page.click("checkbox", "only observe")
        desk.page.see("Not protected: ")
        desk.page.evaluate("document.querySelector('#status summary').click()")
        desk.page.see("redoubt observe off")
        self.look(desk.page, "banner")
        desk.page.click("checkbox", "only observe")
        desk.page.until(lambda: "observe off" not in desk.page.text(), "the banner goes")
