"""The monthly report."""

from __future__ import annotations

import json
import tempfile
from decimal import Decimal
from pathlib import Path
from typing import Any

from desk import RUN, Desk
from looks import LookTest
from waiting import eventually

CELLS = """[...document.querySelectorAll('[aria-label="%s"] tbody tr')].map(row =>
    [...row.cells].map(cell => cell.textContent.replaceAll('\\u00a0', ' ').trim()))"""


def cells(figures: dict[str, Any]) -> list[str]:
    keys = ("authorised", "losses", "flagged_losses", "stopped", "stopped_good", "enforcing_cost")
    money = [f"{Decimal(figures[key]['amount']):,}" for key in keys]
    precision = f"{100 * figures['precision']:.1f} %" if "precision" in figures else "\N{EN DASH}"
    rate = f"{100 * figures['chargeback_rate']:.2f} %"
    return [*money[:3], rate, *money[3:], str(figures["reviews"]["payments"]), precision]


class ReportTests(LookTest):
    def test_a_viewer_sees_the_figures_of_the_api_and_saves_them(self) -> None:
        watched, barred = f"Watched {RUN}", f"Closed {RUN}"
        self.office.list_merchant("watched_merchants", watched)
        self.office.list_merchant("blocked_merchants", barred)
        # No other test has payments in this year.
        made = [(1, watched, "EUR"), (1, watched, "EUR"), (1, barred, "EUR"), (1, "Kiosk", "EUR"), (4, "Kiosk", "SEK")]
        fraud, *_ = self.office.pay(
            [
                {"user_id": f"report-{RUN}-{i}", "merchant": shop, "amount": 1200 + i, "currency": currency}
                | {"occurred_at": f"2021-0{month}-15T12:00:00Z"}
                for i, (month, shop, currency) in enumerate(made)
            ]
        )
        self.office.ask("POST", f"/transactions/{fraud}/label", '{"label": "fraud", "source": "chargeback"}')
        path = "/report?from=2021-01&to=2021-12"

        def counted() -> str | None:
            status, text = self.nodes.request("GET", path)
            return text if status == 200 else None

        report = json.loads(eventually("the report", counted))
        january, april, total = (cells(period["figures"]) for period in (*report["months"], report["total"]))

        desk = self.watched(Desk(self.browser, self.office.url, self.nodes.token("vic", "viewer"), "link"))
        page = desk.page
        desk.show("report", **{"from": "2021-01", "to": "2021-12"})
        page.see("Money in SEK is converted to EUR", "watched_merchant")
        gap = ["Feb 2021 to Mar 2021", "No payments", ""]
        self.assertEqual(
            page.evaluate(CELLS % "Months"), [["Apr 2021", *april], gap, ["Jan 2021", *january], ["Total", *total]]
        )
        part = ["watched_merchant", "0.00", "0.00", "0.00", "0.00", "1,200.00", "2", "0", "2", "50.0 %"]
        self.assertIn(part, page.evaluate(CELLS % "Rules and model"))

        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        place: dict[str, Any] = {"browserContextId": page.profile, "downloadPath": str(folder)}
        self.browser.call("Browser.setDownloadBehavior", behavior="allow", **place)
        page.click("button", "^download csv$")
        file = folder / "redoubt-payments-2021-01-to-2021-04.csv"
        saved = page.until(lambda: file.exists() and file.read_bytes().decode(), "the file is saved")
        self.assertEqual(saved, self.nodes.request("GET", f"{path}&format=csv")[1])

        self.look(page, "report-of-a-year")
        page.choose("^month", "2021-04")
        page.until(lambda: "watched_merchant" not in page.text(), "the rules are those of April")
        desk.show("report", to="2020-12", kind="payout")
        page.see("No payouts in these months")
