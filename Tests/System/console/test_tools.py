"""What analysts and operators do beside the queue: links, rules, lists, the topic and the cluster."""

from __future__ import annotations

from datetime import UTC, datetime, timedelta
from urllib.parse import urlencode

from desk import RUN, ConsoleTest, Desk


class ToolTests(ConsoleTest):
    def test_a_shared_phone_leads_to_a_fraud(self) -> None:
        thief, shop = f"Mallory {RUN}", f"Phones {RUN}"
        self.office.list_merchant("watched_merchants", shop)
        shared = {"device_id": f"phone {RUN}", "merchant": shop}
        [_, fraud] = self.office.pay([{"user_id": user, **shared} for user in (f"Ada {RUN}", thief)])
        self.office.ask("POST", f"/alerts/{fraud}/review", '{"action":"confirm"}')
        desk = self.log_in("ada")
        desk.show(f"customers/Ada {RUN}")
        desk.page.click("link", f"^{thief}")
        desk.page.see(f"Customer {thief}", shop)

    def test_a_viewer_has_the_pages_without_personal_data(self) -> None:
        desk = self.watched(Desk(self.browser, self.office.url, self.nodes.token("vic", "viewer"), "link"))
        desk.page.see("Waiting for a verdict")
        pages = desk.page.evaluate("[...document.querySelectorAll('#nav a')].map(link => link.textContent)")
        self.assertEqual(pages, ["Overview", "Report", "Rules", "Models", "Cluster"])
        self.assertFalse(desk.page.find("searchbox"))
        for page in pages:
            desk.show(page.lower())
            desk.settle()
        desk.show("queue")
        desk.page.see('takes the role "analyst"')

    def test_rules_are_checked_while_they_are_written(self) -> None:
        desk = self.log_in("olga", "supervisor")
        desk.show("rules/text")
        desk.page.see("Valid: ")
        version = self.office.ask("GET", "/rules")["version"]
        field = "document.querySelector('textarea')"
        desk.page.evaluate(f"{field}.focus(); {field}.setSelectionRange({field}.value.length, {field}.value.length)")
        rule = f"\n  - id: rule_{RUN}\n    when: amount > 1_000_000 EUR\n    points: 0.1\n    reason: a million\n"
        desk.page.write(rule.replace("amount", "amonut"))
        desk.page.see("amonut", "Line ")
        desk.page.evaluate(f"{field}.value = {field}.value.replace('amonut', 'amount')")
        desk.page.write("\n")
        desk.page.see("Valid: ")
        desk.page.click("button", "^activate$")
        desk.page.press("Enter")
        desk.page.see("The rules are active on every node")
        self.addCleanup(self.office.ask, "POST", "/rules/rollback", "{}")
        rules = self.office.ask("GET", "/rules?consistency=linearizable")
        self.assertEqual((rules["version"], rules["author"]), (version + 1, "olga"))
        self.assertIn(rule, rules["rules"])
        # The mistake was one.
        desk.page.forgive("^network: .* 422 .*/rules/validate")

    def test_an_entry_of_a_list_has_a_reason_and_an_end(self) -> None:
        merchant, reason = f"Entries {RUN}", "Stolen cards are used up here"
        self.office.list_merchant("watched_merchants", f"Other {RUN}")
        self.office.pay([{"user_id": f"Ada {RUN}", "merchant": merchant}])
        desk = self.log_in("olga", "operator")
        desk.show(f"merchant-names/{merchant}")
        desk.page.choose("^list$", "watched_merchants")
        desk.page.choose("^how long$", "30")
        desk.page.click("textbox", "^reason$")
        desk.page.write(reason)
        desk.page.press("Enter")
        desk.page.see(reason, "watched_merchants")
        query = {"kind": "merchant", "contains": merchant, "consistency": "linearizable"}
        [found] = self.office.ask("GET", f"/lists?{urlencode(query)}")["lists"]
        entry = found["entry"]
        self.assertEqual((entry["reason"], entry["added_by"]), (reason, "olga"))
        left = datetime.fromisoformat(entry["until"]) - datetime.now(UTC)
        self.assertAlmostEqual(left / timedelta(days=1), 30, delta=0.1)

    def test_with_four_eyes_a_change_is_said_to_wait(self) -> None:
        def turn_off() -> None:
            request = self.office.ask("PUT", "/approvals/setting", '{"required":false}')["approval"]
            self.office.ask("POST", f"/approvals/{request}/approve", "{}", self.nodes.token("sam", "supervisor"))

        def see_newest_request(summary: str) -> None:
            desk.page.see("Not in effect yet")
            newest = self.office.ask("GET", "/approvals")["requests"][0]
            self.assertEqual((newest["summary"], newest["requested_by"]), (summary, "olga"))
            desk.page.see(f"request {newest['id']} waits for a second person")
            desk.page.click("button", "^close the message$")

        self.office.list_merchant("watched_merchants", f"Other {RUN}")
        self.office.pay([{"user_id": f"Ada {RUN}", "merchant": f"Waiting {RUN}"}])
        self.office.ask("PUT", "/approvals/setting", '{"required":true}')
        self.addCleanup(turn_off)
        desk = self.log_in("olga", "supervisor")
        desk.show("rules/text")
        desk.page.see("Valid: ")
        desk.page.evaluate("document.querySelector('textarea').focus()")
        desk.page.write("\n")
        ready = "[...document.querySelectorAll('button:enabled')].some(button => button.textContent === 'Activate')"
        desk.page.until(lambda: desk.page.evaluate(ready), "the new text is checked")
        desk.settle()
        desk.page.click("button", "^activate$")
        desk.page.press("Enter")
        see_newest_request("replace the rules")
        desk.show(f"merchant-names/Waiting {RUN}")
        desk.page.choose("^list$", "watched_merchants")
        desk.page.click("textbox", "^reason$")
        desk.page.press("Enter")
        see_newest_request("add 1 entry to the list watched_merchants")

    def test_operators_see_a_dead_node_and_choose_the_leader(self) -> None:
        desk = self.log_in("olga", "operator")
        desk.show("cluster")
        desk.page.see("All 3 nodes can be reached")
        self.addCleanup(self.nodes.script, "start", 3)
        self.nodes.script("kill", 3)
        desk.page.see("1 node of 3 cannot be reached: 3")
        self.nodes.script("start", 3)
        desk.page.see("All 3 nodes can be reached")
        leader = 2 if self.office.ask("GET", "/cluster")["leader"] == 1 else 1
        desk.page.click("button", f"^change node {leader}$")
        desk.page.click("button", "^let it lead$")
        desk.page.see(f"Node {leader} leads.")
        self.assertEqual(self.office.ask("GET", "/cluster")["leader"], leader)

    def test_the_overview_counts_payments(self) -> None:
        self.office.pay([{"user_id": f"Ada {RUN}", "merchant": "Bakery"}])
        desk = self.log_in("ada")
        desk.show("overview")
        desk.page.until(
            lambda: desk.page.find("image", r"^payments per 10 minutes\. .* [1-9]\S* approved"),
            "the chart has payments",
        )
