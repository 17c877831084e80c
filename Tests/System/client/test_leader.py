"""Payments find the leader."""

from __future__ import annotations

from typing import Any
from unittest import mock

from mock_nodes import HANG_UP, ID, STORED, MockTest, Reply, Seen, answer, payment


class Leader(MockTest):
    leader = 2
    broken: int | None = None

    def setUp(self) -> None:
        super().setUp()
        self.enterContext(mock.patch("random.choice", lambda nodes: nodes[0]))

    def reply(self, seen: Seen) -> Reply:
        names = f"Redoubt-Node: {seen.node}\r\nRedoubt-Leader: {self.leader}"
        return HANG_UP if seen.node == self.broken else answer(STORED, header=names)

    def visited(self, client: Any, payments: int) -> list[int]:
        self.nodes.seen.clear()
        for _ in range(payments):
            client.payments.decide(payment())
        return [seen.node for seen in self.nodes.seen]

    def test_payments_follow_the_leader_and_reads_stay(self) -> None:
        client = self.client(self.reply)
        self.assertEqual(self.visited(client, 4), [0, 1, 2, 2])
        self.leader = 1
        self.assertEqual(self.visited(client, 3), [2, 1, 1])
        client.payments.get(ID)
        self.assertEqual(self.nodes.seen[-1].node, 0)

    def test_a_leader_that_fails_is_avoided_for_a_while(self) -> None:
        self.broken = 2
        self.assertEqual(self.visited(self.client(self.reply), 5), [0, 1, 2, 0, 0, 0])
        with mock.patch("redoubt._nodes.AVOID_SECONDS", 0):
            self.assertEqual(self.visited(self.client(self.reply), 4), [0, 1, 2, 0, 2, 0])

    def test_the_search_for_a_leader_without_an_address_ends(self) -> None:
        self.leader = 7
        self.assertEqual(self.visited(self.client(self.reply), 5), [0, 1, 2, 0, 0])

    def test_it_stays_when_no_leader_is_named_or_when_asked(self) -> None:
        self.assertEqual(self.visited(self.client(answer(STORED)), 3), [0, 0, 0])
        self.assertEqual(self.visited(self.client(self.reply, prefer_leader=False), 3), [0, 0, 0])
