"""Cases on a real cluster on which each payment at `kiosk` is an alert, and none is open."""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor
from unittest import TestCase

import redoubt
from clusters import Cluster
from mock_nodes import payment


def check_verdicts(test: TestCase, nodes: Cluster, client: redoubt.Client) -> None:
    # A budget draws some alerts at random.
    client.request("PUT", "/alerts/budget", json={"thresholds": True})
    approved = client.payments.decide(payment(user_id="bot 0", device_id="bot")).transaction_id
    attack = [payment(user_id=f"bot {n}", device_id="bot", merchant="kiosk") for n in range(601)]
    ids = client.payments.submit_many(attack[:600])
    case = client.cases.get(ids[-1], limit=2)
    test.assertEqual((case.alert_count, len(case.alerts), case.scope.payments), (600, 2, (approved,)))
    test.assertEqual([(one.kind, one.value, one.alerts) for one in case.links], [("device", "bot", 600)])
    test.assertEqual([one.id for one in client.cases.list(state="open", merchant="kiosk")], [case.id])
    with redoubt.Client(token=nodes.token("eve", "viewer")) as viewer:
        test.assertNotIn("bot", repr([viewer.cases.get(case.id), *viewer.cases.list()]))

    def labels() -> list[str | None]:
        found = [client.payments.get(one).label for one in (approved, ids[0], ids[-1], unseen)]
        return [one.label if one else None for one in found]

    unseen, alerts = client.payments.submit(attack[600]), case.scope.alerts
    test.assertRaises(redoubt.ConflictError, client.cases.review, case.id, "confirm", alerts, [unseen])
    for _ in range(2):
        made = client.cases.review(case.id, "confirm", alerts, [approved], note="a test", idempotency_key="case")
        test.assertEqual((made.alerts, made.payments, made.skipped), (600, 1, ()))
    test.assertEqual(labels(), ["fraud", "fraud", "fraud", None])
    # The case was held from before the first verdict until after the last, so nobody could be given the rest of it.
    first, second, last = (nodes.ask("GET", f"/alerts/{alerts[place].id}")["reviews"] for place in (0, 1, -1))
    test.assertEqual([(one["state"], one["note"]) for one in first], [("assigned", None), ("confirmed", "a test")])
    entries = [one["log_index"] for one in (first[0], *second, *last, first[1])]
    test.assertEqual(entries, sorted(set(entries)))
    test.assertRaises(redoubt.ConflictError, client.cases.review, case.id, "dismiss", alerts)
    scope = client.cases.get(case.id).scope
    client.cases.review(case.id, "reopen", scope.alerts, scope.payments)
    test.assertEqual((labels(), client.cases.get(case.id).alert_count), ([None] * 4, 601))


def check_analysts(test: TestCase, nodes: Cluster, client: redoubt.Client) -> None:
    """Six analysts at three nodes take cases while these grow."""
    urls = nodes.environment["REDOUBT_URLS"].split()

    def grow() -> None:
        client.payments.submit_many([payment(user_id=f"ring {n}", merchant="kiosk") for n in range(18)])

    def work(url: str, token: str) -> list[redoubt.CaseDetail]:
        taken = []
        with redoubt.Client([url], token=token) as analyst:
            while case := analyst.cases.take_next():
                taken.append(case)
                grow()
        return taken

    grow()
    grow()
    waiting = sorted(one.id for one in client.cases.list(state="open"))
    tokens = [nodes.token(f"analyst-{n}", "analyst") for n in range(6)]
    with ThreadPoolExecutor(6) as pool:
        shares = list(pool.map(work, urls * 2, tokens))
    test.assertEqual(sorted(case.id for share in shares for case in share), waiting)
    for number, share in enumerate(shares):
        test.assertLessEqual({client.cases.get(case.id).assignee for case in share}, {f"analyst-{number}"})
    pages = [nodes.ask("GET", "/cases?sort=expected_loss", node=node) for node in (1, 2, 3)]
    test.assertEqual(pages, pages[:1] * 3)
    # The alerts that have joined since are open, but only for the analyst who has their case.
    test.assertIsNone(client.alerts.take_next())
    for number, token in enumerate(tokens):
        with redoubt.Client(token=token) as analyst:
            own = analyst.alerts.take_next()
        ids = {case.id for case in shares[number] if case.links[0].kind == "user"}
        test.assertIn(own and client.cases.get(own.id).id, ids or {None})
    _check_free_case(test, client, urls, tokens)


def _check_free_case(test: TestCase, client: redoubt.Client, urls: list[str], tokens: list[str]) -> None:
    """Six analysts ask at once for a blocked alert. All of these are in one case, whose first alert is not blocked."""
    first = client.payments.submit(payment(user_id="wanted", merchant="kiosk"))
    client.request("PUT", "/lists/blocked_users", json={"kind": "user", "entries": ["wanted"]}, confirm=True)
    blocked = client.payments.submit_many([payment(user_id="wanted") for _ in range(8)])

    def take(url: str, token: str) -> None:
        with redoubt.Client([url], token=token) as analyst:
            while analyst.alerts.take_next(decision="block"):
                pass

    with ThreadPoolExecutor(6) as pool:
        list(pool.map(take, urls * 2, tokens))
    case = client.cases.get(blocked[0])
    test.assertEqual((case.id, case.state, case.alert_count), (first, "assigned", 9))
    test.assertEqual((case.alerts[0].state, case.alerts[0].revision), ("open", 2))
