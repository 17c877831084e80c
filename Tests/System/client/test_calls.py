"""Requests, retries and errors of both clients, against mock nodes."""

from __future__ import annotations

import asyncio
import inspect
import os
import pickle
import ssl
import threading
import time
import unittest
import warnings
from dataclasses import replace
from datetime import datetime, timedelta, timezone
from decimal import Decimal
from email.utils import formatdate
from typing import Any
from unittest import mock

import redoubt
from mock_nodes import HANG_UP, ID, RESULT, SILENCE, STORED, MockTest, Reply, Seen, answer, payment, problem
from redoubt import _calls, _payments
from redoubt._resource import BatchLimit

OK = answer(RESULT)


def echo_ids(seen: Seen) -> Reply:
    return answer({"transaction_ids": [line.get("transaction_id", ID) for line in seen.lines]}, 202)


class Calls(MockTest):
    def test_amounts_and_times_are_exact(self) -> None:
        client = self.client(OK, answer(STORED | {"decision": "later", "field_of_a_later_version": 1}))
        moment = datetime(2026, 3, 10, 9, 0, 0, 5, timezone(timedelta(hours=1)))
        self.do(client.payments.decide(payment(amount=Decimal("9999999999999.99"), occurred_at=moment, merchant="Ä\n")))
        sent = self.nodes.seen[0].lines[0]
        self.assertEqual((sent["amount"], sent["occurred_at"]), ("9999999999999.99", "2026-03-10T08:00:00.000005Z"))
        self.assertEqual(sent["merchant"], "Ä\n")
        stored = self.do(client.payments.get("a/b c"))
        self.assertEqual(self.nodes.seen[1].target, "/transactions/a%2Fb%20c")
        self.assertEqual((repr(stored.amount), stored.decision), ("Decimal('12.50')", "later"))
        self.assertEqual(stored.accepted_at, datetime(2026, 3, 10, 8, 0, 0, 120_000, timezone.utc))

    def test_every_failure_is_followed_by_the_same_request_at_the_next_node(self) -> None:
        failures = [
            HANG_UP,
            Reply(OK.data[:-5], "close"),
            Reply(b"SSH-2.0\r\n\r\n"),
            Reply(b"HTTP/1.1 502 Bad Gateway\r\n\r\n<html>", "close"),
            problem(503, "outcome-unknown", 100),
            problem(503, "unavailable", 100),
            problem(429, "overloaded", 100),
            problem(500, "internal-error"),
            answer([]),
            answer(RESULT | {"decision": None, "score": None, "reasons": None, "duplicate": True}),
        ]
        for failure in failures:
            with self.subTest(failure):
                self.assertEqual(self.do(self.client(failure, OK).payments.decide(payment())).decision, "approve")
                first, second = self.nodes.seen
                self.assertRegex(first.lines[0]["transaction_id"], "^txn_[0-7][0-9A-HJKMNP-TV-Z]{25}$")
                self.assertEqual((second.body, second.node), (first.body, (first.node + 1) % 3))

    def test_a_silent_node_is_left_and_later_calls_stay_away(self) -> None:
        client = self.client(SILENCE, OK)
        self.do(client.with_options(attempt_timeout=1).payments.decide(payment()))
        self.do(client.payments.decide(payment()))
        self.assertNotEqual(self.nodes.seen[0].node, self.nodes.seen[1].node)
        self.assertEqual(self.nodes.seen[-1].client_port, self.nodes.seen[-2].client_port)

    def test_one_object_is_one_payment_and_a_key_replaces_its_id(self) -> None:
        client, one = self.client(OK), payment()
        for sent in (one, pickle.loads(pickle.dumps(one)), replace(one), payment(transaction_id=ID)):
            self.do(client.payments.decide(sent))
        self.do(client.payments.decide(one, idempotency_key="order-1"))
        ids = [seen.lines[0].get("transaction_id") for seen in self.nodes.seen]
        self.assertEqual((ids[1], len(set(ids[:3])), ids[3:]), (ids[0], 2, [ID, None]))
        self.assertEqual(self.nodes.seen[4].headers["Idempotency-Key"], "order-1")

    def test_reviews_keep_their_key_until_the_time_is_over(self) -> None:
        review = redoubt.Review(transaction_id=ID, action="confirm")
        for name, arguments in (("take_next", []), ("review", [ID, "confirm"]), ("review_many", [[review]])):
            client = self.client(HANG_UP, HANG_UP, problem(503, "unavailable", 100))
            with self.assertRaises(redoubt.OutcomeUnknownError) as raised:
                self.do(getattr(client.alerts, name)(*arguments))
            keys = [seen.headers["Idempotency-Key"] for seen in self.nodes.seen]
            self.assertEqual(keys, [raised.exception.idempotency_key] * 5)

    def test_retry_after_is_kept_and_a_rate_limit_holds_for_all_nodes(self) -> None:
        for code, status, urls in (("unavailable", 503, 1), ("rate-limited", 429, 3)):
            began = time.monotonic()
            self.do(self.client(problem(status, code, 1), OK, urls=self.nodes.urls[:urls]).payments.decide(payment()))
            self.assertGreaterEqual(time.monotonic() - began, 1)
        for header in (100, formatdate(time.time() + 100, usegmt=True)):
            with self.assertRaises(redoubt.RateLimitError) as raised:
                self.do(self.client(problem(429, "rate-limited", header)).payments.decide(payment()))
            self.assertEqual(len(self.nodes.seen), 1)
            self.assertAlmostEqual(raised.exception.retry_after or 0, 100, delta=30)

    def test_the_error_says_whether_the_request_may_have_taken_effect(self) -> None:
        with self.assertRaisesRegex(redoubt.UnavailableError, r"within 0.3 s\n  127.0.0.1"):
            self.do(self.client(urls=self.dead_url(), timeout=0.3).payments.decide(payment()))
        with self.assertRaisesRegex(redoubt.UnavailableError, "503 unavailable: because"):
            self.do(self.client(problem(503, "unavailable", 100)).payments.decide(payment()))
        with self.assertRaises(redoubt.UnavailableError):
            self.do(self.client(SILENCE, timeout=0.3).payments.get(ID))
        with self.assertRaisesRegex(redoubt.OutcomeUnknownError, "timed out"):
            self.do(self.client(SILENCE, timeout=1).payments.decide(payment()))
        with self.assertRaisesRegex(redoubt.OutcomeUnknownError, "401 unauthorized"):
            self.do(self.client(HANG_UP, problem(401, "unauthorized")).payments.decide(payment()))

    def test_other_changes_are_repeated_only_if_they_had_no_effect(self) -> None:
        client = self.client(problem(503, "unavailable"), answer({"a": 1}), HANG_UP, OK)
        self.assertEqual(self.do(client.request("POST", "/rules/rollback", json={})), {"a": 1})
        with self.assertRaises(redoubt.OutcomeUnknownError):
            self.do(client.request("POST", "/rules/rollback"))
        self.assertEqual(len(self.nodes.seen), 3)
        lines = Reply(b"HTTP/1.1 200 OK\r\nContent-Type: application/x-ndjson\r\n\r\n1\n2\n", "close")
        self.assertEqual(self.do(self.client(HANG_UP, lines).request("GET", "/audit")), b"1\n2\n")

    def test_a_refusal_is_a_typed_error_and_is_not_repeated(self) -> None:
        kinds = {
            401: redoubt.AuthenticationError,
            403: redoubt.PermissionDeniedError,
            404: redoubt.NotFoundError,
            409: redoubt.ConflictError,
            422: redoubt.InvalidRequestError,
        }
        for status, kind in kinds.items():
            client = self.client(problem(status, "a-name", errors=[{"field": "amount", "detail": "is wrong"}]))
            with self.assertRaises(kind) as raised:
                self.do(client.payments.decide(payment()))
            copy = pickle.loads(pickle.dumps(raised.exception))
            self.assertEqual((str(copy), len(self.nodes.seen)), (f"{status} a-name: because\n  amount: is wrong", 1))

    def test_a_connection_is_kept_until_the_node_closes_it(self) -> None:
        client = self.client(OK, OK, answer(RESULT, then="close"), OK)
        for _ in range(3):
            self.do(client.payments.decide(payment()))
        self.assertEqual(len({seen.client_port for seen in self.nodes.seen}), 1)
        self.assertTrue(self.nodes.closed.acquire(timeout=30))
        self.loop.run_until_complete(asyncio.sleep(0.1))
        # It would not be repeated, had it gone to the closed connection.
        self.do(client.request("POST", "/rules/rollback"))

    def test_many_payments_go_in_batches_and_errors_count_all_lines(self) -> None:
        payments = [payment(transaction_id=redoubt.new_transaction_id()) for _ in range(7)]
        client = self.client(echo_ids, HANG_UP, echo_ids)
        ids = self.do(client.payments.submit_many(iter(payments), batch_size=3, idempotency_key="k"))
        self.assertEqual(ids, [one.transaction_id for one in payments])
        self.assertEqual([seen.headers["Idempotency-Key"] for seen in self.nodes.seen], ["k", "k/3", "k/3", "k/6"])
        self.assertEqual((self.do(client.payments.submit_many([])), len(self.nodes.seen)), ([], 4))
        size = 2 * len(self.nodes.seen[3].body) + 1
        for limit, counts in ((size, [2, 2, 2, 1]), (size - 1, [1] * 7)):
            with mock.patch.object(_payments, "_LIMIT", BatchLimit(10_000, limit)):
                self.do(self.client(echo_ids).payments.submit_many(payments))
            self.assertEqual([len(seen.lines) for seen in self.nodes.seen], counts)
        client = self.client(echo_ids, problem(422, "invalid-fields", errors=[{"line": 2, "detail": "is wrong"}]))
        with self.assertRaisesRegex(redoubt.InvalidRequestError, "line 5: is wrong") as raised:
            self.do(client.payments.submit_many(payments, batch_size=3))
        self.assertEqual(raised.exception.completed, 3)

    def test_a_list_asks_for_a_page_when_it_needs_one(self) -> None:
        pages = [
            answer({"transactions": [STORED] * n, "next_cursor": to}) for n, to in ((2, "a+"), (0, "b"), (1, None))
        ]
        payments = self.client(pages[0], HANG_UP, *pages[1:]).payments.list(user_id="a&b")
        self.assertEqual((len(self.take(payments, 2)), len(self.nodes.seen)), (2, 1))
        self.assertEqual(len(self.take(payments)), 1)
        queries = [seen.target.removeprefix("/transactions?user_id=a%26b") for seen in self.nodes.seen]
        self.assertEqual(queries, ["", "&cursor=a%2B", "&cursor=a%2B", "&cursor=b"])

    def test_settings_come_from_the_environment_of_the_commands(self) -> None:
        variables = {"REDOUBT_URLS": " ".join(self.nodes.urls), "REDOUBT_INGEST_TOKEN": "in\n", "REDOUBT_TOKEN": "op"}
        with mock.patch.dict(os.environ, variables | {"REDOUBT_CACERT": self.nodes.certificate}):
            client = self.client(OK, answer(STORED), urls=None, token=None, cacert=None)
        self.do(client.payments.decide(payment()))
        self.do(client.payments.get(ID))
        self.assertEqual([seen.headers["Authorization"] for seen in self.nodes.seen], ["Bearer in", "Bearer op"])

    def test_the_token_of_the_application_sends_outcomes_and_without_another_one_labels(self) -> None:
        receipt = answer({"transaction_id": ID, "status": "accepted", "log_index": 1})
        for other in ("op", ""):
            with mock.patch.dict(os.environ, {"REDOUBT_INGEST_TOKEN": "in", "REDOUBT_TOKEN": other}):
                client = self.client(receipt, receipt, token=None)
            self.do(client.outcomes.add(0, "declined"))
            self.do(client.labels.add(0, "fraud"))
            tokens = [seen.headers["Authorization"].split()[1] for seen in self.nodes.seen[-2:]]
            self.assertEqual(tokens, ["in", other or "in"])

    def test_a_dry_run_without_an_answer_has_had_no_effect(self) -> None:
        with self.assertRaises(redoubt.UnavailableError):
            self.do(self.client(SILENCE, timeout=0.3).payments.dry_run(payment()))

    def test_what_is_wrong_is_refused_before_anything_is_sent(self) -> None:
        wrong: list[dict[str, Any]] = [{"urls": []}, {"urls": self.dead_url().replace("https", "http")}, {"token": ""}]
        for options in [*wrong, {"cacert": self.nodes.certificate + ".missing"}]:
            self.assertRaises(redoubt.ConfigurationError, self.client, **options)
        with self.assertRaisesRegex(redoubt.ConfigurationError, "trusted certificate"):
            self.do(self.client(OK, cacert=ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)).payments.decide(payment()))
        with self.assertRaises(redoubt.ConfigurationError):
            self.do(self.client(OK, token="a\r\nb").payments.decide(payment()))
        with self.assertRaisesRegex(ValueError, "Idempotency-Key"):
            self.do(self.client(OK).payments.decide(payment(), idempotency_key="a\r\nb"))
        with self.assertRaisesRegex(ValueError, "time zone"):
            self.take(self.client(OK).payments.list(since=datetime(2026, 1, 1)))
        self.assertEqual(self.nodes.seen, [])

    def test_nothing_that_a_customer_types_keeps_a_payment_from_the_node(self) -> None:
        client, huge, cut = self.client(OK), "😀" * (1 << 20), "😀" * 2050
        deep: list[object] = []
        for _ in range(100_000):
            deep = [deep]
        lost = {"nan": float("nan"), "far": float("-inf"), "exact": Decimal("NaN"), "digits": 10**5000}
        lost |= {"list": [huge], "deep": deep, huge: "a"}
        odd = {"half": "\ud83d", "nul": "a\0b", "nested": {"a": 1}}
        self.do(client.payments.decide(payment(user_id=huge, fields=lost | odd | {"huge": huge})))
        sent = self.nodes.seen[0].lines[0]
        self.assertEqual((sent["user_id"], sent["fields"]), (cut, odd | {"huge": cut}))

        email = " " * 9000 + "bad+" + "t" * 9000 + "@example.org"
        self.do(client.payments.decide(payment(fields={"email": email})))
        self.assertEqual(self.nodes.seen.pop().lines[0]["fields"]["email"], "bad+" + "t" * 2034 + "@example.org")

        notes = {f"note_{index}": cut for index in range(200)}
        self.do(client.payments.submit(payment(fields=notes | {"card": "fp_1"})))
        self.assertLess(len(self.nodes.seen[1].body), 64 << 10)
        self.assertEqual(self.nodes.seen[1].lines[0]["fields"]["card"], "fp_1")

    def test_a_drastic_change_has_its_trial_and_can_be_confirmed(self) -> None:
        trial = {"payments": 30, "drastic": True}
        client = self.client(problem(409, "confirmation-needed", trial=trial), OK)
        with self.assertRaisesRegex(redoubt.ConfirmationNeededError, "409 confirmation-needed: because") as raised:
            self.do(client.request("PUT", "/rules"))
        self.assertEqual(raised.exception.trial, trial)
        self.do(client.request("PUT", "/rules", confirm=True))
        self.assertEqual([one.headers.get("Redoubt-Confirm") for one in self.nodes.seen], [None, "true"])

    def test_an_answer_is_bounded(self) -> None:
        client = self.client(answer(RESULT | {"more": "x" * 2000}), OK)
        with mock.patch.object(_calls, "MAX_ANSWER_BYTES", 1000):
            self.do(client.payments.decide(payment()))
        self.assertEqual(len(self.nodes.seen), 2)
        large = {"text": "x" * 3_000_000}
        self.assertEqual(
            self.do(self.client(lambda seen: answer(seen.lines[0])).request("PUT", "/", json=large)), large
        )


class AsyncCalls(Calls):
    is_async = True

    def test_calls_run_at_once_up_to_the_limit(self) -> None:
        together = threading.Barrier(4, timeout=30)

        def reply(seen: Seen) -> Reply:
            together.wait()
            return answer(seen.lines[0], 202)

        async def run() -> object:
            return await asyncio.gather(*(client.payments.submit(payment(transaction_id=one)) for one in ids))

        client, ids = self.client(reply, max_connections=4), [redoubt.new_transaction_id() for _ in range(40)]
        self.assertEqual(self.do(run()), ids)
        self.assertEqual(len({seen.client_port for seen in self.nodes.seen}), 4)

    def test_a_cancelled_call_gives_up_its_connection_and_its_place(self) -> None:
        async def run() -> None:
            calls = [asyncio.ensure_future(client.payments.decide(payment())) for _ in range(2)]
            while not self.nodes.seen:
                await asyncio.sleep(0.01)
            with self.assertRaisesRegex(redoubt.UnavailableError, "max_connections"):
                await client.with_options(timeout=0.05).payments.get(ID)
            for call in calls:
                call.cancel()
            await asyncio.wait(calls)
            await client.payments.decide(payment())

        client = self.client(SILENCE, OK, max_connections=1)
        self.do(run())
        self.assertEqual([seen.node for seen in self.nodes.seen], [self.nodes.seen[0].node] * 2)


class Sharing(MockTest):
    def test_a_forked_process_has_its_own_connection(self) -> None:
        client = self.client(OK)
        client.payments.decide(payment())
        with warnings.catch_warnings():
            warnings.simplefilter("ignore", DeprecationWarning)
            child = os.fork()
        if not child:
            try:
                client.payments.decide(payment())
            finally:
                os._exit(0)
        os.waitpid(child, 0)
        client.payments.decide(payment())
        first, second, third = (seen.client_port for seen in self.nodes.seen)
        self.assertTrue(first == third != second)

    def test_each_event_loop_has_its_own_connection(self) -> None:
        self.nodes.script = [OK]
        client = redoubt.AsyncClient(self.nodes.urls, token="t", cacert=self.nodes.certificate)

        async def run() -> None:
            async with client:
                await client.payments.decide(payment())

        self.loop.run_until_complete(client.payments.decide(payment()))
        asyncio.run(run())
        self.loop.run_until_complete(run())
        first, second, third = (seen.client_port for seen in self.nodes.seen)
        self.assertTrue(first == third != second)

    def test_the_blocking_client_works_inside_an_event_loop(self) -> None:
        async def run() -> object:
            return self.client(OK).payments.decide(payment()).score

        self.assertEqual(asyncio.run(run()), 0.25)


class Models(unittest.TestCase):
    def test_floats_and_times_without_a_zone_are_refused(self) -> None:
        self.assertRaisesRegex(TypeError, "amount must be exact", payment, amount=12.5)
        self.assertRaisesRegex(ValueError, "occurred_at", payment, occurred_at=datetime(2026, 1, 1))

    def test_methods_show_their_signature_and_text(self) -> None:
        for kind in (redoubt.Client, redoubt.AsyncClient):
            method = kind("https://127.0.0.1", token="t").payments.decide
            self.assertEqual(list(inspect.signature(method).parameters), ["payment", "idempotency_key"])
            self.assertIn("returns the decision", method.__doc__ or "")
            self.assertEqual(inspect.iscoroutinefunction(method), kind is redoubt.AsyncClient)
