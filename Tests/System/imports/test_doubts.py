"""What a file does not establish stops its import, and two imports may have the same payment."""

import json

from histories import ImportTest, ReadingTest
from programs import PROGRAM

HEADER = "id,created_at,customer_id,amount,currency"


class Doubts(ReadingTest):
    def table(self, name, cells, amount="12.50", currency="EUR"):
        rows = [f"o{number},2025-03-01T10:00:00Z,ada,{amount},{currency},{cell}" for number, cell in enumerate(cells)]
        return self.file("a.csv", f"{HEADER},{name}", *rows)

    def test_an_unread_status_stops_it_wherever_the_decline_is(self):
        file = self.table("gateway", ["settled"] * 500 + ["card_declined"])
        self.assertIn("--column outcome='gateway'", self.refusal(file))
        self.assertEqual(self.lines(file, "--column=outcome=gateway")[-1]["outcome"], "declined")
        self.assertNotIn("outcome", self.lines(file, "--column=fields.gateway=gateway")[-1])
        self.assertIn("--value outcome:WORD", self.refusal(self.table("status", ["00", "05"])))
        self.assertIn("may mark refunds", self.refusal(self.table("is_refund", ["0", "1"])))

    def test_flags_codes_and_other_languages_stop_it_too(self):
        doubts = {
            "Paid": (["Yes", "No"], "which payments failed"),
            "order_status_id": (["2", "6"], "which payments failed"),
            "estado": (["aprobado", "rechazado"], "which payments failed"),
            "status,success": (["completed,true", "completed,false"], "success differs"),
            "type": (["debit", "credit"], "may mark refunds"),
            "test": (["false", "true"], "may mark test payments"),
        }
        for name, (cells, doubt) in doubts.items():
            self.assertIn(doubt, self.refusal(self.table(name, cells)))
        skipping = ("--column=kind=test", "--value=kind:true=skip", "--value=kind:*=")
        self.assertEqual([row["reference"] for row in self.lines(self.folder / "a.csv", *skipping)], ["o0"])

    def test_rows_that_may_be_one_payment_stop_it(self):
        items = self.file("items.csv", "order_" + HEADER + ",sku", *(f"o1,2025-03-01,ada,9.50,EUR,{s}" for s in "AB"))
        self.assertIn("--column id='order_id'", self.refusal(items))
        self.assertEqual(len(self.lines(items, "--column=id=order_id")), 1)
        rows = ("o1,2025-03-01,ada,9.50,EUR,authorized", "o1,2025-03-02,ada,9.50,EUR,settled")
        steps = self.file("steps.csv", HEADER + ",status", *rows)
        self.assertIn("steps of one payment", self.refusal(steps))
        self.assertEqual(len(self.lines(steps, "--value=outcome:settled=skip")), 1)

    def test_ordinary_columns_raise_no_doubt(self):
        ordinary = {
            "cvc_check": ["pass", "fail"],
            "item": ["Failed State", "Dune", "Emma"],
            "newsletter": ["accepted", "declined"],
            "status,success": ["completed,true", "failed,false"],
            "card_type": ["debit", "credit"],
        }
        for name, cells in ordinary.items():
            self.assertEqual(len(self.lines(self.table(name, cells, amount="120"))), len(cells))

    def test_amounts_like_cents_need_a_unit(self):
        file = self.table("note", ["a"], amount="1099")
        self.assertIn("--no-minor-units", self.refusal(file))
        amounts = [self.lines(file, option)[0]["amount"] for option in ("--minor-units", "--no-minor-units")]
        self.assertEqual(list(map(float, amounts)), [10.99, 1099])
        self.assertIn("--no-minor-units", self.refusal(self.table("note", ["a"], amount="199")))

    def test_two_files_with_one_reference_and_two_amounts_are_refused(self):
        files = [self.file(f"{amount}.csv", HEADER, f"o1,2025-03-01,ada,{amount},EUR") for amount in ("5.50", "7.50")]
        self.assertIn("parts of one order", self.refusal(*files))

    def test_minor_units_that_providers_count_differently_need_their_digits(self):
        for currency, written, digits in (("ISK", "1500000", 2), ("IDR", "15000", 0)):
            file = self.table("note", ["a"], amount=written, currency=currency)
            self.assertIn(f"--minor-digits {currency}=", self.refusal(file, "--minor-units"))
            (row,) = self.lines(file, "--minor-units", f"--minor-digits={currency}={digits}")
            self.assertEqual(float(row["amount"]), 15_000)

    def test_payments_in_test_mode_are_skipped(self):
        for name, cells in (("livemode", ["false", "true"]), ("Mode", ["Test", "Live"])):
            self.assertEqual([row["reference"] for row in self.lines(self.table(name, cells))], ["o1"])
        self.assertEqual(len(self.lines(self.folder / "a.csv", "--ignore=Mode")), 2)

    def test_the_customers_mail_address_is_found_or_named(self):
        self.assertEqual(self.lines(self.table("Buyer E-Mail", ["a@b.example"]))[0]["fields"], {"email": "a@b.example"})
        self.lines(self.table("notify_mail", ["a@b.example"]))
        self.assertIn("--column fields.email='notify_mail'", self.said)


class Overlaps(ImportTest):
    def write(self, name, *rows, header=HEADER):
        (self.folder / name).write_text("\n".join([header, *rows]) + "\n")
        return self.folder / name

    def test_one_shop(self):
        self.shop = self.cluster()
        self.shop.script("up", "--nodes", 1, "--no-model")
        for check in (self.live_payments, self.two_tables, self.later_status, self.counts_of_the_check, self.undo):
            with self.subTest(check.__name__):
                check()

    def said(self, *words):
        return self.shop.run("bash", "-c", '"$@" 2>&1; echo "exit $?"', "-", PROGRAM, *words)

    def live_payments(self):
        payment = {"user_id": "ada", "currency": "EUR", "merchant": "shop", "occurred_at": "2025-03-01T10:00:00Z"}
        for reference in ("INV 2000", "XKCDPQ", "less-1"):
            self.shop.ask("POST", "/transactions", json.dumps(payment | {"reference": reference, "amount": "80.50"}))
        amounts = {"INV 2000": "80.50", "XKCDPQ": "80.50", "less-1": "72.50"}
        rows = [f"{name},2025-03-01T10:00:05Z,ada,{amount},EUR" for name, amount in amounts.items()]
        result = self.shop.redoubt("import", self.write("live.csv", *rows, header="reference" + HEADER[2:]))
        self.assertEqual((result["payments"], result["duplicates"]), (0, 3))

    def two_tables(self):
        self.shop.redoubt("import", self.write("orders.csv", "1,2025-03-02,ada,5.50,EUR"))
        payouts = self.write("payouts.csv", "1,2025-04-02,seller,90.50,EUR")
        self.assertRegex(self.said("import", payouts), "(?s)--reference-prefix.*exit 1")
        self.assertIn("exit 1", self.said("import", self.write("part.csv", "1,2025-03-02,ada,2.50,EUR")))
        declined = self.write("declined.csv", "1,2025-04-02,eve,9.50,EUR,failed", header=HEADER + ",status")
        self.assertRegex(self.said("import", declined), "(?s)--reference-prefix.*exit 1")
        self.shop.redoubt("import", payouts, "--reference-prefix=payouts:")
        self.assertEqual(self.shop.ask("GET", "/transactions/payouts:1")["user_id"], "seller")

    def later_status(self):
        def export(status):
            return self.write("day.csv", f"s1,2025-03-02,dora,7.50,EUR,{status}", header=HEADER + ",status")

        self.shop.redoubt("import", export("processing"))
        self.assertEqual(self.shop.redoubt("import", export("failed"))["outcomes"], 1)
        self.assertEqual(self.shop.ask("GET", "/transactions/s1")["outcome"], "declined")
        self.assertIn("with another outcome", self.said("import", export("completed")))

    def counts_of_the_check(self):
        file = self.write("new.csv", "n1,2025-03-03,eve,5.50,EUR", "n2,2025-03-03,bob,6.50,EUR")
        header = "reference,label,labelled_at"
        unknown = self.write("unknown.csv", "ch_1,fraud,2025-05-01", header=header)
        self.assertRegex(self.said("import", file, "--labels", unknown), "(?s)All 1 labels name no payment.*exit 1")
        labels = self.write("labels.csv", *(f"{name},fraud,2025-05-01" for name in ("n2", "1", "ch_1")), header=header)
        self.assertIn("2 payments and other events, 2 labels", self.said("import", file, "--labels", labels, "--check"))
        self.assertEqual(self.shop.redoubt("import", file, "--labels", labels)["labels"], 2)
        self.shop.redoubt("users", "erase", "bob")
        self.assertIn("0 payments and other events, 0 labels", self.said("import", file, "--labels", labels, "--check"))

    def undo(self):
        claims = self.shop.query("SELECT count(*) FROM import_claims")
        header = HEADER + ",label,labelled_at"
        rows = [f"u{day},2025-02-{day},c{day},20.50,EUR,fraud,2025-06-01" for day in (10, 11, 12)]
        self.shop.redoubt("import", self.write("a.csv", *rows[:2], header=header), "--name=first")
        self.shop.redoubt("import", self.write("b.csv", *rows[1:], header=header), "--name=second")

        def stored():
            return [day for day in (10, 11, 12) if self.shop.request("GET", f"/transactions/u{day}")[0] == 200]

        self.assertIn("1 payments that these imports have brought too: second", self.said("imports", "undo", "first"))
        self.shop.redoubt("imports", "undo", "first", "--yes")
        self.assertEqual(stored(), [11, 12])
        self.assertIn("fraud", str(self.shop.ask("GET", "/transactions/u11")["label"]))
        self.assertEqual(self.shop.request("GET", "/imports/first")[0], 404)
        self.shop.redoubt("imports", "undo", "second", "--yes")
        self.assertEqual(stored(), [])
        self.assertEqual(self.shop.query("SELECT count(*) FROM import_claims"), claims)
