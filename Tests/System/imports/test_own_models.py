"""The recipe of docs/analyse/own-models.md, and other models of the real LightGBM, in a cluster."""

from __future__ import annotations

import json
import pickle
import random
import re
import shlex
import sys
from datetime import UTC, datetime, timedelta
from typing import Any

import lightgbm  # type: ignore[import-not-found]
import pandas as pd  # type: ignore[import-untyped]

from clusters import Cluster
from histories import ImportTest, write_lines
from programs import PROGRAM, REPOSITORY, only_full, run

RULES = """
version: 2
fields: {shipping: text, balance: number, email: email, issuer: country, gift: boolean, card: id}
counters:
  spent: {by: user, sum: amount, in: EUR, within: 30d}
rules:
  - {id: large, when: amount > 150 EUR, points: 0.25}
"""
PAST = 600
START = datetime.now(UTC).replace(microsecond=0) - timedelta(days=200)
COLUMNS = ["fields.shipping", "hour", "fields.balance", "country", "amount", "fields.email", "counters.spent"]
COLUMNS += ["fields.issuer", "fields.gift", "rules_score", "amount_z", "gap_seconds", "channel", "fields.items"]


def payment(number: int) -> dict[str, Any]:
    """Every value is sometimes absent. Payments after the past have new categories, and may lack `items`."""
    draw = random.Random(number)
    is_new = number >= PAST
    fields = {
        "shipping": draw.choice(["home", "home", "Locker", "BÜRO", None] + ["drone"] * is_new),
        "balance": draw.choice([0, -1, 0.1, None, round(draw.uniform(-50, 900), 2)]),
        "email": draw.choice([f"u{number}@Post.org", f"u{number}@mail.net", None]),
        "issuer": draw.choice(["DEU", "us", None]),
        "gift": draw.choice([True, False, None]),
        "items": draw.choice([-2.5, 1.5, 7.25] + [None] * is_new),
        "card": f"card-{number % 40}",
    }
    row = {
        "reference": f"order-{number}",
        "occurred_at": (START + timedelta(minutes=47 * number)).isoformat(),
        "user_id": f"user {draw.randrange(300)}",
        "amount": f"{draw.uniform(1, 200):.2f}",
        "currency": "EUR",
        "merchant": f"shop {draw.randrange(9)}",
        "country": draw.choice(["DE", "FR", "BR", None] + ["JP"] * is_new),
        "channel": draw.choice(["online", "mobile", None]),
        "fields": {name: value for name, value in fields.items() if value is not None},
    }
    if not is_new:
        is_fraud = draw.random() < 0.08 + 0.7 * (fields["shipping"] == "Locker") + 0.2 * (fields["balance"] is None)
        row["label"] = "fraud" if is_fraud else "legitimate"
        row["labelled_at"] = (START + timedelta(days=2, minutes=47 * number)).isoformat()
    return {name: value for name, value in row.items() if value is not None}


def inputs(table: Any, columns: list[str], *categories: str) -> Any:
    chosen = table[columns]
    return chosen.astype(dict.fromkeys([*chosen.select_dtypes(exclude="number"), *categories], "category"))


def train(features: Any, labels: Any, categorical: Any = "auto", **parameters: Any) -> Any:
    usual = {"objective": "binary", "verbose": -1, "num_threads": 1, "min_data_per_group": 5, "min_data_in_leaf": 2}
    return lightgbm.train(usual | parameters, lightgbm.Dataset(features, labels, categorical_feature=categorical), 20)


class OwnModels(ImportTest):
    sent = PAST

    def pay(self, cluster: Cluster) -> list[str]:
        rows = [payment(number) for number in range(self.sent, self.sent + 60)]
        self.sent += len(rows)
        cluster.ask("POST", "/transactions/batch", "\n".join(map(json.dumps, rows)))
        return [row["reference"] for row in rows]

    def export(self, cluster: Cluster, *options: str) -> tuple[Any, str]:
        cluster.digest()
        path = self.folder / "later.parquet"
        report = cluster.redoubt("features", "--node", cluster.home / "node-1/node.yaml", "--output", path, *options)
        return pd.read_parquet(path).set_index("reference"), " ".join(report["warnings"])

    def set_rules(self, cluster: Cluster, text: str) -> None:
        """A new counter lacks history in a trial, so this confirms."""
        cluster.ask("PUT", "/rules", json.dumps({"rules": text}), confirms=True)

    def follow_recipe(self, cluster: Cluster) -> None:
        page = (REPOSITORY / "docs/analyse/own-models.md").read_text()
        for language, code in re.findall(r"(?s)```(\w+)\n(.*?)```", page):
            names = {"redoubt": PROGRAM, "node.yaml": cluster.home / "node-1/node.yaml"}
            words: list[Any] = [sys.executable, "-c", code]
            if language == "bash":
                words = [names.get(word, word) for word in shlex.split(code)]
            cluster.run("env", "-C", self.folder, "OMP_NUM_THREADS=1", *words)

    @only_full
    def test_nodes_give_the_probabilities_of_lightgbm(self) -> None:
        cluster = self.up()
        self.set_rules(cluster, RULES)
        cluster.redoubt("import", write_lines(self.folder / "past.ndjson", map(payment, range(PAST))))
        cluster.digest()
        self.follow_recipe(cluster)
        in_shadow = self.pay(cluster)

        past = pd.read_parquet(self.folder / "features.parquet")
        features = inputs(past, COLUMNS)
        labels = past.label == "fraud"
        models = {
            "deep": train(features, labels, num_leaves=400, min_data_in_leaf=1, sigmoid=0.7),
            "zeros": train(features, labels, zero_as_missing=True),
            "no-missing": train(features, labels, use_missing=False),
            "dart": train(features, labels, boosting="dart", drop_rate=0.5),
            "forest": train(features, labels, boosting="rf", bagging_freq=1, bagging_fraction=0.6),
            "numbers": train(features, labels, ["hour", "channel", "country"]),
            "hour": train(inputs(past, COLUMNS, "hour"), labels),
            "stump": train(features, labels, min_gain_to_split=1e9),
            "plain": train(features, labels, learning_rate=0.3, num_leaves=3),
        }
        decided = {}
        pushed = []
        for name, model in models.items():
            model.save_model(self.folder / "model.txt")
            options = ("--features", self.folder / "features.parquet", "--block-from", "0.6", "--activate", "--yes")
            pushed.append(cluster.redoubt("model", "push", self.folder / "model.txt", *options)["model"])
            decided[name] = self.pay(cluster)
            # A cluster keeps only eight models.
            if len(pushed) == 5:
                cluster.redoubt("model", "remove", pushed.pop(0))

        table, warnings = self.export(cluster)
        self.assertEqual(warnings, "")
        for name, model in models.items():
            rows = table.loc[decided[name]]
            expected = model.predict(inputs(rows, COLUMNS, *["hour"] * (name == "hour")), num_threads=1)
            self.assertLess(abs(rows.score.to_numpy() - expected).max(), 1e-5, name)
            self.assertEqual(list(rows.course == "stopped"), list(expected >= 0.6), name)
        own = lightgbm.Booster(model_file=self.folder / "own.txt")
        self.assertEqual({"fields.card", "fields.shipping"} & set(own.feature_name()), {"fields.shipping"})
        expected = own.predict(inputs(table.loc[in_shadow], own.feature_name()), num_threads=1)
        for reference, probability in zip(in_shadow, expected, strict=True):
            stored = cluster.ask("GET", f"/transactions/{reference}")
            self.assertAlmostEqual(stored["scores"]["shadow"], probability, delta=1e-5)
        blocked = cluster.ask("GET", f"/transactions/{table.loc[decided['plain']].score.idxmax()}")
        self.assertIn("model_fields_shipping", [reason["code"] for reason in blocked["reasons"]])

        self.check_refusals(cluster, past)
        self.check_later_changes(cluster, table, models["deep"])

    def check_refusals(self, cluster: Cluster, past: Any) -> None:
        plain = past[["amount", "hour"]]
        labels = past.label == "fraud"
        models = {
            "objective is regression": train(plain, labels, objective="regression"),
            "objective is multiclass": train(plain, labels, objective="multiclass", num_class=3),
            "linear trees": train(plain, labels, linear_tree=True),
            "unknown columns: mine, fields.items": train(plain.assign(mine=1).join(past["fields.items"]), labels),
            "became of it: course, score": train(inputs(past, ["amount", "course", "score"]), labels),
            "people or cards: fields.card": train(inputs(past, ["fields.card"]), past["fields.card"] < "card-2"),
            "have no names": train(plain.to_numpy(), labels),
            "categories of a text among country": train(plain.assign(country=past.country.factorize()[0]), labels),
        }
        files = {words: model.model_to_string().encode() for words, model in models.items()}
        files["a pickle"] = pickle.dumps(train(plain, labels))
        files["a JSON dump of LightGBM"] = json.dumps(train(plain, labels).dump_model()).encode()
        for words, content in files.items():
            (self.folder / "refused").write_bytes(content)
            self.assertIn(words, cluster.refusal("model", "push", self.folder / "refused"))

    def check_later_changes(self, cluster: Cluster, before: Any, model: Any) -> None:
        """Other rules, an outcome and a label change no feature. An erasure does."""
        model.save_model(self.folder / "model.txt")
        options = "--features", self.folder / "features.parquet", "--activate", "--yes"
        cluster.redoubt("model", "push", self.folder / "model.txt", *options)
        self.set_rules(cluster, "version: 2\ncounters: {orders: {by: merchant, within: 1d}}\nrules: []\n")
        late = before[before["fields.balance"].isna()].index[-1]
        cluster.ask("POST", f"/transactions/{late}/outcome", '{"outcome": "declined", "fields": {"balance": 5}}')
        cluster.ask("POST", f"/transactions/{late}/label", '{"label": "fraud"}')
        newest = self.pay(cluster)
        table, warnings = self.export(cluster)
        self.assertEqual(list(table.loc[late, ["course", "label"]]), ["declined", "fraud"])
        pd.testing.assert_frame_equal(table.loc[before.index, COLUMNS], before[COLUMNS])
        expected = model.predict(inputs(table.loc[newest], COLUMNS), num_threads=1)
        self.assertLess(abs(table.loc[newest].score.to_numpy() - expected).max(), 1e-5)
        self.assertTrue(table.loc[newest, "counters.spent"].notna().all())
        self.assertEqual(list(table["counters.orders"].dropna().index), newest)
        self.assertIn("counters.orders", warnings)
        self.assertNotIn("erasure", warnings)

        cluster.redoubt("users", "erase", payment(0)["user_id"])
        table, warnings = self.export(cluster, "--backfill")
        self.assertNotIn("order-0", table.index)
        self.assertTrue(table["counters.orders"].notna().all())
        self.assertIn("erasure", warnings)

    @only_full
    def test_an_export_has_no_later_outcome_and_no_later_list_entry(self) -> None:
        cluster = self.up()
        rules = (
            "version: 2\nrules: [{id: declined, when: outcome == declined, points: 0.25}]\ncounters:\n"
            "  declines: {by: user, where: outcome == declined, within: 1d}\n"
        )
        self.set_rules(cluster, rules)
        rows = [payment(PAST + number) | {"user_id": "eve", "outcome": "declined"} for number in range(4)]
        cluster.redoubt("import", write_lines(self.folder / "past.ndjson", rows[:3]))
        cluster.ask("PUT", "/lists/thieves", json.dumps({"kind": "user", "entries": ["eve"]}))
        # This outcome is known at the decision.
        cluster.ask("POST", "/transactions/batch", json.dumps(rows[3]))
        rules += "  listed: {by: user, where: user in list thieves, within: 1d}\n"
        rules += "  week: {by: user, where: outcome == declined, within: 7d}\nlists: {thieves: user}\n"
        self.set_rules(cluster, rules)

        for options in ([], ["--backfill"]):
            table, _ = self.export(cluster, *options)
            self.assertEqual(list(table["counters.declines"]), [0, 1, 2, 4])
            self.assertEqual(list(table.rules_score), [0, 0, 0, 0.25])
            self.assertEqual(list(table.replayed_score), list(table.score))
            self.assertEqual(list(table.course), ["declined"] * 4)
        self.assertEqual(list(table["counters.listed"]), [0, 0, 0, 1])
        self.assertEqual(list(table["counters.week"]), [0, 1, 2, 4])

    def test_an_erased_payee_returns_as_a_new_customer(self) -> None:
        cluster = self.up()

        def send(reference: str, payer: str) -> None:
            transfer = {"user_id": payer, "merchant": "Bob", "merchant_id": "bob", "channel": "transfer"}
            cluster.ask("POST", "/transactions", json.dumps(transfer | money | {"reference": reference}))

        money = {"amount": "40.00", "currency": "EUR"}
        cluster.ask("POST", "/transactions", json.dumps(money | {"user_id": "bob", "merchant": "Books"}))
        send("stolen", "ada")
        cluster.ask("POST", "/transactions/stolen/label", '{"label": "fraud"}')
        send("before", "cem")
        self.assertEqual(self.export(cluster)[0].loc["before", "counterparty_received_frauds"], 1)
        cluster.redoubt("users", "erase", "bob")
        send("after", "dan")
        frauds = self.export(cluster)[0]["counterparty_received_frauds"]
        # The earlier transfers have no payee any more.
        self.assertEqual(frauds.dropna().to_dict(), {"after": 0})

    def test_files_give_what_was_known_before_each_payment(self) -> None:
        (self.folder / "rules.yaml").write_text(RULES)
        (self.folder / "past.csv").write_text(
            "transaction_id,timestamp,user_id,merchant,amount,currency,is_fraud,balance,email\n"
            "a,2025-01-01T00:00:00Z,ann,shop,200,EUR,1,-1,Ann@Post.org\n"
            "b,2025-01-02T00:00:00Z,ann,shop,20,EUR,0,,\n"
            "c,2025-01-09T00:00:00Z,ann,shop,30,EUR,0,0,\n"
            "d,2025-02-01T00:00:00Z,ann,shop,30,EUR,0,0,\n"
        )
        files = ("--data", self.folder / "past.csv", "--rules", self.folder / "rules.yaml")
        run(PROGRAM, "features", *files, "--to", "2025-02-01", "--output", self.folder / "features.parquet")
        table = pd.read_parquet(self.folder / "features.parquet")
        expected: dict[str, list[Any]] = {
            "transaction_id": ["a", "b", "c"],
            "label": ["fraud", "legitimate", "legitimate"],
            "labelled_at": [datetime(2025, 1, day, tzinfo=UTC) for day in (8, 9, 16)],
            "decision": [None] * 3,
            "channel": [None] * 3,
            "gap_seconds": [None, 86_400, 7 * 86_400],
            "user_frauds_28d": [0, 0, 1],
            "rules_score": [0.25, 0, 0],
            "fields.balance": [-1, None, 0],
            "fields.email": ["post.org", None, None],
            "counters.spent": [200, 220, 250],
        }
        found = {name: [None if pd.isna(value) else value for value in table[name]] for name in expected}
        self.assertEqual(found, expected)
