"""Which column is what, and what the command says about it."""

from __future__ import annotations

import csv

from histories import ReadingTest, write_lines

HEADER = "id,timestamp,customer_id,amount"


def values(lines, *names):
    return [tuple(line.get(name) for name in names) for line in lines]


class Columns(ReadingTest):
    def test_usual_names_are_read_and_the_rest_is_kept(self):
        row = {"ID": "a1", "Date": "07/14/2025", "Time": "18:30:05", "TZ": "EDT", "Customer": 7, "Amount": "4,800"}
        row |= {"Txn Ccy": "huf", "countryCode": "HUN", "Device": "9.0", "IP Address": "192.0.2.1", "Status": "Failed"}
        row |= {"Größe (kg)": "007", "CVV": "123"}
        table = self.file("a.csv", ";".join(row), ";".join(map(str, row.values())))
        for file in (table, write_lines(self.folder / "a.txt", [row])):
            [line] = self.lines(file, "--decimal=point")
            del line["transaction_id"]
            expected = {"reference": "a1", "occurred_at": "2025-07-14T22:30:05Z", "user_id": "7", "amount": "4800.00"}
            expected |= {"currency": "HUF", "merchant": "shop", "device_id": "9", "ip": "192.0.2.1", "country": "HU"}
            self.assertEqual(
                line, expected | {"outcome": "declined", "fields": {"status": "Failed", "gro_e_kg": "007"}}
            )
            for words in (
                "currency +Txn Ccy",
                "ignored +CVV",
                "assumed +one merchant",
                "1 payments, 0 ref.*1 declined",
            ):
                self.assertRegex(self.said, words)

    def test_a_column_that_may_change_the_meaning_is_named(self):
        self.refusal(self.file("a.csv", HEADER + ",unit,when,is_refund,device", "1,2025-01-02,a,5,KRW,13:45,1,mobile"))
        for words in (
            "unit is not read as currency",
            "when is not read as time_of_day",
            "is_refund is not read as kind",
        ):
            self.assertIn(words, self.said)
        self.assertRegex(self.said, "(?s)1 amounts are in EUR.*'mobile' is no id")

    def test_an_address_does_not_end_at_a_zero_byte(self):
        row = {"timestamp": "2025-01-02", "customer_id": "a", "amount": 5}
        rows = [row | {"ip": "192.0.2.1\0x"}, row | {"ip": "2001:db8::1"}]
        lines = self.lines(write_lines(self.folder / "a.ndjson", rows), "--column=ip=ip", "--skip-invalid")
        self.assertEqual(values(lines, "ip"), [("2001:db8::1",)])
        self.assertIn("is no IPv4 or IPv6 address", self.said)

    def test_options_and_a_mapping_file_say_the_same(self):
        rows = [
            "День;Час;Кто;Сумма;Итог;Вид",
            "26.10.25;02:50;Оля;1250;спор;x",
            "26.10.25;02:10;;5;ок;x",
            "27.10.25;01:00;;1;ок;пошлина",
        ]
        (self.folder / "a.csv").write_text("\n".join([rows[0], "25.10.25;12:00;a;1;ок;x", *rows[1:]]), "cp1251")
        columns = dict(
            zip(["occurred_at", "time_of_day", "user_id", "amount", "label", "kind"], rows[0].split(";"), strict=True)
        )
        words = [f"--column={field}={name}" for field, name in columns.items()]
        words += [f"--value={pair}" for pair in ("label:спор=fraud", "label:*=0", "kind:x=payment", "kind:*=skip")]
        words += ["--constant=merchant=M", "--currency=USD", "--minor-units", "--time-zone=Europe/Berlin"]
        found = self.lines("a.csv", "--label-delay=9", "--encoding=windows-1251", *words)
        self.assertEqual(
            values(found[1:3], "occurred_at", "user_id", "amount", "currency", "merchant"),
            [("2025-10-26T00:50:00Z", "Оля", "12.50", "USD", "M"), ("2025-10-26T01:10:00Z", None, "0.05", "USD", "M")],
        )
        self.assertEqual([line["label"] for line in found[3:]], ["legitimate", "fraud", "legitimate"])
        self.assertIn("Skipped: a.csv: line 5", self.said)
        meanings = "values: {label: {спор: fraud, '*': 0}, kind: {x: payment, '*': skip}}"
        settings = "currency: USD\nminor_units: true\ntime_zone: Europe/Berlin\nencoding: windows-1251"
        self.file("m.yaml", f"columns: {columns}", "constants: {merchant: M}", meanings, settings)
        self.assertEqual(self.lines("a.csv", "--label-delay=9", "--mapping=m.yaml"), found)
        self.assertIn("'zone' is not one of", self.refusal("a.csv", "--mapping", self.file("m.yaml", "zone: UTC")))

    def test_signs_make_refunds_or_ask(self):
        file = self.file("a.csv", HEADER, "1,2025-01-02,a,5", "1,2025-01-03,a,-2")
        self.assertEqual(
            values(self.lines(file), "kind", "amount", "reference"), [(None, "5.00", "1"), ("refund", "2.00", None)]
        )
        file = self.file("a.csv", HEADER, "1,2025-01-02,a,-5", "2,2025-01-03,a,(2)", "3,2025-01-04,a,900")
        self.assertIn("most amounts are negative", self.refusal(file))
        self.assertEqual(values(self.lines(file, "--negative=payment"), "kind"), [(None,), (None,), ("incoming",)])

    def test_amounts_are_rounded_only_for_noise_or_on_request(self):
        file = self.file("a.csv", HEADER, "1,2025-01-02,a,0.30000000000000004", "2,2025-01-03,a,1.2351")
        self.assertIn("1 invalid row;", self.refusal(file))
        self.assertEqual(values(self.lines(file, "--round"), "amount"), [("0.30",), ("1.24",)])

    def test_rows_that_share_a_name(self):
        self.file("a.csv", "date,user,amount,reference", *["2025-01-02,a,3,Coffee"] * 2)
        self.assertEqual(values(self.lines("a.csv"), "reference", "fields"), [(None, {"reference": "Coffee"})] * 2)
        self.file("a.csv", HEADER + ",status", "7,2025-01-02 10:00:00,a,3,failed", "7,2025-01-02 10:02:31,a,3,paid")
        self.file("b.csv", HEADER + ",status", "7,2025-01-02 10:02,a,3,paid")
        self.assertEqual(values(self.lines("a.csv"), "outcome", "reference"), [("declined", None), ("authorised", "7")])
        self.assertEqual(values(self.lines("a.csv", "b.csv"), "outcome"), [("declined",), ("authorised",)])

    def test_the_label_values_of_payments_do_not_turn_chargebacks_round(self):
        self.file("b.csv", "transaction_id,reference,label,labelled_at", "1,r1,fraud,2025-02-01")
        found = self.lines("--labels=b.csv", "--value=label:*=legitimate")
        self.assertEqual(values(found, "reference", "label"), [("r1", "fraud")])

    def test_a_guest_without_a_time_is_no_total(self):
        self.assertIn(
            "line 3: occurred_at is required", self.refusal(self.file("a.csv", HEADER, "1,2025-01-02,,3", "2,,,3"))
        )

    def test_debits_and_credits(self):
        self.file("a.csv", "date,user,Debit (CHF),Credit", "2025-01-02,a,3,", "2025-01-03,a,,9")
        words = [
            "--column=amount=Debit (CHF)",
            "--column=amount=Credit",
            "--column=kind=Credit",
            "--value=kind:*=incoming",
        ]
        found = values(self.lines("a.csv", *words), "kind", "amount", "currency")
        self.assertEqual(found, [(None, "3.00", "CHF"), ("incoming", "9.00", "CHF")])

    def test_gaps_are_no_customers_and_no_countries(self):
        names = ["NULL", "\\N", "nan", '="0012"', "12.0", "Nan"]
        file = self.file("a.csv", HEADER + ",country", *(f"{n},2025-01-02,{c},1,NA" for n, c in enumerate(names)))
        self.assertEqual(
            values(self.lines(file), "user_id", "country"), [(c, None) for c in (None, None, None, "0012", "12", "Nan")]
        )
        self.assertRegex(self.said, "(?s)3 of guests.*country 'NA' is read as no value")
        self.assertEqual(self.lines(file, "--value=country:NA=NAM")[0]["country"], "NA")

    def test_all_problems_come_at_once_and_skipped_rows_can_be_corrected(self):
        rows = ["1,2025-01-02,a,5", "2,soon,=b,lots", "3,2025-01-02,c,few", "1,2025-01-09,d,6", "5,2025-01-02,e,1,2,3"]
        self.file("a.csv", "tx_" + HEADER, *rows)
        said = self.refusal("a.csv", self.file("b.csv", "x,y", "1,2"))
        for words in (
            "4 invalid rows",
            "'soon'",
            "no number (2 such rows, also with 'few')",
            "id '1' too",
            "6 fields",
            "b.csv: no column",
        ):
            self.assertIn(words, said)
        for name in ("a.invalid.csv", "a.invalid-2.csv"):
            self.assertEqual(values(self.lines("a.csv", "--skip-invalid"), "user_id"), [("a",)])
            kept = (self.folder / name).read_text().splitlines()
            self.assertEqual(
                [(row[0], row[4]) for row in csv.reader(kept[1:])], [("3", "'=b"), ("4", "c"), ("6", "e"), ("5", "d")]
            )
        corrected = self.file("c.csv", kept[0], kept[1].replace("soon", "2025-01-03").replace("lots", "7"))
        self.assertEqual(values(self.lines(corrected), "user_id", "fields"), [("=b", None)])

    def test_labels_that_are_mostly_frauds_get_a_warning(self):
        self.lines(
            self.file("a.csv", HEADER + ",class", *(f"{n},2025-01-02,a,1,1" for n in range(12))), "--label-delay=1"
        )
        self.assertIn("more than a quarter", self.said)

    def test_other_things_called_label_or_source_are_no_obstacle(self):
        row = {"occurred_at": 1735776000000, "user_id": 1, "amount": 1, "label": "Bakery", "source": {"brand": "Visa"}}
        found = self.lines(write_lines(self.folder / "a.ndjson", [row]), "--no-labels")
        self.assertEqual(values(found, "occurred_at", "fields"), [("2025-01-02T00:00:00Z", {"source_brand": "Visa"})])
