"""What the tests of the console share: the desk of an analyst, and alerts for it."""

from __future__ import annotations

import shutil
import time
import unittest
from datetime import UTC, datetime, timedelta
from urllib.parse import urlencode

from back_office import BackOffice, Payment
from browser import PROGRAM, Browser, Page
from clusters import SharedClusterTest

RUN = f"{time.time_ns() // 1_000_000:x}"
UNFOLD = "document.querySelectorAll('details').forEach(part => { part.open = true })"
# Nothing has changed for a moment, and nothing is awaited.
SETTLED = """new Promise(resolve => {
    let timer
    const wait = () => {
        clearTimeout(timer)
        timer = setTimeout(() => document.querySelector('.loading') ? wait() : resolve(observer.disconnect()), 150)
    }
    const observer = new MutationObserver(wait)
    observer.observe(document, { attributes: true, characterData: true, childList: true, subtree: true })
    wait()
})"""


def card_test(merchant: str, device: str, ip: str, cards: int) -> list[Payment]:
    """A bot has just tried stolen cards, one every three seconds and each with a new account."""
    now = datetime.now(UTC)
    return [
        {
            "user_id": f"{device[-4:]}.{4100 + 7 * card}",
            "merchant": merchant,
            "amount": (0.99, 1.29, 1.49)[card % 3],
            "device_id": device,
            "ip": ip,
            "occurred_at": (now - timedelta(seconds=3 * (cards - card))).isoformat(timespec="seconds"),
        }
        for card in range(cards)
    ]


class Desk:
    """The console as an analyst uses it."""

    def __init__(self, browser: Browser, url: str, token: str | None, first: str = "listbox", query: str = "") -> None:
        """`first` is the role of an element on the first page. `query` is that of the link of `redoubt console`."""
        self.url = f"{url}/console/"
        self.page = browser.open(self.url + query)
        if token:
            self.page.until(lambda: self.page.find("textbox", "^token$"), "the login is there")
            self.page.write(token)
            self.page.press("Enter")
        self.page.until(lambda: self.page.find(first), "the first page is there")
        # So the page learns that nobody is logged in yet.
        self.page.forgive(r"^network: .* 401 .*/console/session\)$")

    def show(self, place: str, **query: str) -> None:
        self.page.go(f"{self.url}#/{place}?{urlencode(query)}" if query else f"{self.url}#/{place}")

    def settle(self) -> None:
        self.page.evaluate(SETTLED)

    def current(self, known: set[str], whose: str = "") -> str:
        """Waits until another alert than the known ones is the current one, and returns its id."""
        row = "document.getElementById(document.querySelector('[role=listbox]').getAttribute('aria-activedescendant'))"

        def found() -> str | None:
            alert, text = self.page.evaluate(f"[{row}?.dataset.id, {row}?.innerText.trim()]")
            return alert if alert and alert not in known and text.endswith(whose) else None

        return self.page.until(found, "another alert is the current one") or ""


class ConsoleTest(SharedClusterTest):
    # The page of the cluster shows topics too.
    OPTIONS = ("--kafka", "mock")
    browser: Browser

    @classmethod
    def setUpClass(cls) -> None:
        if not shutil.which(PROGRAM):
            raise unittest.SkipTest("needs Debian")
        cls.browser = cls.enterClassContext(Browser())

    def setUp(self) -> None:
        super().setUp()
        self.office = BackOffice(self.nodes)

    def log_in(self, name: str, role: str = "analyst") -> Desk:
        return self.watched(Desk(self.browser, self.office.url, self.nodes.token(name, role)))

    def watched(self, desk: Desk) -> Desk:
        """Nothing may have gone wrong in the page by the end of the test."""

        def check(page: Page) -> None:
            self.browser.close(page)
            # A busy node may say that it is still counting, and the report waits for it.
            page.forgive("^network: .* 503 .*/report")
            self.assertEqual(page.problems, [])

        self.addCleanup(check, desk.page)
        return desk

    def raise_alerts(self, count: int, merchant: str) -> set[str]:
        """As many alerts of different customers."""
        self.office.list_merchant("watched_merchants", merchant)
        return set(self.office.pay([{"user_id": f"{merchant} {i}", "merchant": merchant} for i in range(count)]))
