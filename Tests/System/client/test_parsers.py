"""Seeded properties of the parsers for HTTP and server-sent events."""

from __future__ import annotations

import http.client
import io
import unittest
from contextlib import suppress
from random import Random
from unittest import mock

from redoubt._parsers import MAX_EVENT_BYTES, MAX_HEAD_BYTES, AnswerParser, Event, EventParser

SEEDS = range(500)


def pieces(random: Random, data: bytes) -> list[bytes]:
    found = []
    while data:
        size = random.choice([1, 1, 2, 7, 100, 10_000])
        found.append(data[:size])
        data = data[size:]
    return found


def damaged(random: Random, data: bytes) -> bytes:
    for _ in range(random.randint(1, 4)):
        place = random.randrange(len(data) + 1)
        other = random.choice([b"", b"\r", b"\n", b"\r\n", b":", b"-", b"f" * 20, b"\xb2", random.randbytes(1)])
        data = data[:place] + other + data[place + random.randrange(3) :]
    return data


def some_answer(random: Random) -> tuple[bytes, bytes, str]:
    """An answer, its body, and how the body's end is marked."""
    body = b"".join(random.choices([b"\r\n", b"0", b"\r\n\r\n", b"\xff", b"text"], k=random.choice([0, 1, 5, 60])))
    head = random.choice([b"", b"HTTP/1.1 100 Continue\r\n\r\n"]) + random.choice([b"HTTP/1.1 200 OK", b"HTTP/1.1 503"])
    head += b"\r\nX-Note:" + random.choice([b"", b" ", b"\t "]) + b"a: b\r\n"
    framing = random.choice(["length", "chunks", "close"])
    if framing == "length":
        return head + b"content-LENGTH: %d\r\n\r\n" % len(body) + body, body, framing
    if framing == "close":
        return head + b"\r\n" + body, body, framing
    forms = [b"%x\r\n%s\r\n", b"0%X\r\n%s\r\n", b"%x;name=value\r\n%s\r\n"]
    chunks = b"".join(random.choice(forms) % (len(piece), piece) for piece in pieces(random, body))
    end = random.choice([b"0\r\n\r\n", b"0\r\nTrailer: 1\r\n\r\n"])
    return head + b"Transfer-Encoding: Chunked\r\n\r\n" + chunks + end, body, framing


def read(parts: list[bytes]) -> tuple[int, dict[str, str], bytes] | None:
    parser = AnswerParser()
    with suppress(ValueError):
        body = b"".join(map(parser.feed, [*parts, b""]))
        return parser.status, parser.headers, body
    return None


class Answers(unittest.TestCase):
    def test_any_pieces_give_what_the_standard_library_reads(self) -> None:
        for seed in SEEDS:
            data, body, framing = some_answer(random := Random(seed))
            known = http.client.HTTPResponse(mock.Mock(makefile=mock.Mock(return_value=io.BytesIO(data))))
            known.begin()
            headers = {name.lower(): value for name, value in known.getheaders()}
            self.assertEqual(known.read(), body, seed)
            self.assertEqual(read(pieces(random, data)), (known.status, headers, body), seed)
            for extra, is_reusable in ((b"", framing != "close"), (b"H", False)):
                (parser := AnswerParser()).feed(data + extra)
                self.assertEqual(parser.is_reusable, is_reusable, seed)

    def test_an_answer_that_is_cut_short_is_never_complete(self) -> None:
        for seed in SEEDS:
            data, _, framing = some_answer(random := Random(seed))
            for length in (random.randrange(len(data)), len(data) - 1) if framing != "close" else ():
                self.assertIsNone(read(pieces(random, data[:length])), seed)

    def test_damage_gives_one_result_or_a_value_error_whatever_the_pieces(self) -> None:
        for seed in range(3000):
            data = damaged(random := Random(seed), some_answer(random)[0])
            self.assertEqual(read(pieces(random, data)), read([data]), seed)

    def test_special_heads(self) -> None:
        for head, is_reusable in (
            (b"1.1 204 X", True),
            (b"1.0 204 X", False),
            (b"1.1 204 X\r\nConnection: Close", False),
        ):
            (parser := AnswerParser()).feed(b"HTTP/" + head + b"\r\n\r\n")
            self.assertEqual((parser.is_done, parser.is_reusable), (True, is_reusable))
        for header in (b"Content-Length: 1\r\nContent-Length: 2", b"Content-Length: -1", b"Transfer-Encoding: gzip"):
            self.assertRaises(ValueError, AnswerParser().feed, b"HTTP/1.1 200 OK\r\n" + header + b"\r\n\r\n")
        self.assertRaisesRegex(ValueError, "more than", AnswerParser().feed, b"x" * MAX_HEAD_BYTES)


def some_events(random: Random) -> list[tuple[Event, bytes]]:
    found, end = [], random.choice(["\n", "\r\n", "\r"])
    for number in range(random.randrange(1, 8)):
        data = [
            "".join(random.choices(["a", " ", ":", "é", "😀", "\u2028", "\x0c"], k=4)) for _ in range(number % 3 + 1)
        ]
        event = Event(random.choice(["", "alert"]), random.choice([None, f"{number}.0"]), "\n".join(data))
        lines = [f"data: {line}" for line in data]
        others = [f"event:{event.name}", f"id: {event.id}" if event.id else ": comment", "retry: 5", "unknown"]
        for line in others:
            lines.insert(random.randint(0, len(lines)), line)
        found.append((event, end.join([": heartbeat", "", *lines, "", ""]).encode()))
    return found


def parse(parts: list[bytes]) -> list[Event]:
    parser = EventParser()
    return [event for part in parts for event in [*parser.feed(part), *parser.feed(b"")]]


class Events(unittest.TestCase):
    def test_any_pieces_give_the_events(self) -> None:
        for seed in SEEDS:
            events, texts = zip(*some_events(random := Random(seed)), strict=True)
            self.assertEqual(parse(pieces(random, b"".join(texts))), list(events), seed)

    def test_an_event_that_is_cut_short_does_not_count(self) -> None:
        for seed in SEEDS:
            events, texts = zip(*some_events(random := Random(seed)), strict=True)
            data = b"".join(texts[:-1]) + texts[-1][: random.randrange(len(texts[-1]) - 1)]
            self.assertEqual(parse(pieces(random, data)), list(events[:-1]), seed)

    def test_damage_gives_one_result_whatever_the_pieces(self) -> None:
        for seed in SEEDS:
            data = damaged(random := Random(seed), b"".join(text for _, text in some_events(random)))
            self.assertEqual(parse(pieces(random, data)), parse([data]), seed)

    def test_an_event_is_bounded_and_a_stream_is_not(self) -> None:
        line = b"data: " + b"x" * (MAX_EVENT_BYTES // 2)
        self.assertEqual(len(parse([line + b"\n\n"] * 3)), 3)
        self.assertRaises(ValueError, parse, [line] * 3)
        self.assertRaises(ValueError, parse, [line + b"\n"] * 3)
