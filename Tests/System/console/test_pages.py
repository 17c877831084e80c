"""Every page, as people see it: its accessibility, and pictures to look at."""

from __future__ import annotations

import json
import os
from pathlib import Path

from browser import Page
from desk import RUN, SETTLED, ConsoleTest
from programs import IS_SHORT, REPOSITORY

PICTURES = Path(os.environ.get("REDOUBT_CONSOLE_PICTURES", REPOSITORY / ".build/console"))
AXE = Path(os.environ["REDOUBT_TEST_PACKAGES"], "axe/axe_playwright_python/axe.min.js")
FINDINGS = """axe.run({ resultTypes: ['violations'], ...%s }).then(all => all.violations.flatMap(rule => rule.nodes.map(
    node => `${rule.id}: ${node.html.slice(0, 200)} ${node.any[0]?.message ?? ''}`)))"""
ALL = {"rules": {"target-size": {"enabled": True}}}
# What depends on the width of the window and on its colours.
SOME = {"runOnly": ["color-contrast", "scrollable-region-focusable", "target-size"]}


class PageTests(ConsoleTest):
    def look(self, page: Page, name: str) -> None:
        """Checks what is shown, wide and on a phone, light and dark, and takes pictures of it."""
        for width, height in ((1440, 900), (390, 844)):
            for dark in (width < 600,) if IS_SHORT else (False, True):
                page.resize(width, height, dark)
                page.evaluate(SETTLED)
                picture = f"{name}-{width}-{'dark' if dark else 'light'}"
                page.picture(PICTURES / f"{picture}.png")
                if not page.evaluate("'axe' in window"):
                    page.evaluate(AXE.read_text() + ";0")
                with self.subTest(picture):
                    options = SOME if dark or width < 600 else ALL
                    self.assertEqual(page.evaluate(FINDINGS % json.dumps(options)), [])
                    self.assertLessEqual(page.evaluate("document.documentElement.scrollWidth"), width)

    def test_every_page_is_accessible(self) -> None:
        merchant = f"jewels-{RUN}"
        self.office.list_merchant("watched_merchants", merchant)
        jewels = {"merchant": f"Jewels {RUN}", "merchant_id": merchant}
        others = [{"user_id": f"customer-{number}", "amount": 290 - 17 * number, **jewels} for number in range(12)]
        phone = {"user_id": "grace", "device_id": "phone-7", "ip": "192.0.2.7"}
        usual = (("Bakery", 4.2), ("Grocer", 38.9), ("Books", 17.5), ("Fuel", 61), ("Bakery", 5.1), ("Grocer", 27.4))
        own = [{"merchant": shop, "merchant_id": shop.lower(), "amount": amount, **phone} for shop, amount in usual]
        alert = self.office.pay([*others, *own, {"amount": 840, **jewels, **phone}])[-1]

        desk = self.log_in("grace", "operator")
        links = desk.page.evaluate("[...document.querySelectorAll('header nav a')].map(link => link.hash.slice(2))")
        self.assertIn("queue", links)
        things = {"payments": alert, "customers": "grace", "merchants": merchant}
        things |= {"devices": phone["device_id"], "addresses": phone["ip"], "lists": "watched_merchants"}
        for place in links:
            # A thousand rows would take the check half a minute.
            desk.show(place, **({"merchant": jewels["merchant"]} if place == "queue" else {}))
            self.look(desk.page, place)
        for kind, key in things.items():
            desk.show(f"{kind}/{key}")
            self.look(desk.page, f"{kind}-one")

    def test_dialogs_errors_and_empty_pages_are_accessible(self) -> None:
        login = self.browser.open(f"{self.office.url}/console/")
        login.until(lambda: login.find("textbox", "^token$"), "the login is there")
        login.write("wrong")
        login.press("Enter")
        login.see("The token is not valid")
        self.look(login, "login")
        self.browser.close(login)

        merchant = f"Dialogs {RUN}"
        self.raise_alerts(2, merchant)
        desk = self.log_in("grace", "operator")
        desk.show("queue", merchant=merchant)
        desk.page.see("2 alerts")
        for key, name, text in (("?", "keys", "Keyboard shortcuts"), ("n", "note", "Add note")):
            desk.page.press(key)
            desk.page.see(text)
            self.look(desk.page, f"dialog-{name}")
            desk.page.press("Escape")
            desk.page.resize(1440, 900)
        desk.show("queue", merchant=f"Nobody {RUN}")
        desk.page.see("No alerts here")
        self.look(desk.page, "empty-queue")
        for place in ("payments/txn_00000000000000000000000000", "customers/nobody", "lists/nothing", "nowhere"):
            desk.show(place)
            self.look(desk.page, f"empty-{place.split('/')[0]}")
        desk.page.forgive("^network: .* 404 ")
