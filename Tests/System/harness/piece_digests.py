"""The digests of a table's pieces, computed without the product's help."""

import hashlib
from collections.abc import Iterator
from itertools import groupby

HEADER, TRAILER = b"PGCOPY\n\xff\r\n\0" + bytes(8), b"\xff\xff"


def keyed_rows(table: str, copied: bytes) -> Iterator[tuple[int, bytes]]:
    column = 1 if table in ("labels", "alerts", "payment_references") else 0
    end = len(HEADER)
    while end < len(copied) - len(TRAILER):
        start, end, key = end, end + 2, 0
        for number in range(int.from_bytes(copied[start:end])):
            length = max(0, int.from_bytes(copied[end : end + 4], signed=True))
            end += 4 + length
            if number == column:
                key = int.from_bytes(copied[end - length : end])
        yield key, copied[start:end]


def piece_lines(table: str, copied: bytes) -> bytes:
    """What a table adds to the digest of all, from its rows in PostgreSQL's binary COPY format."""
    pieces = [bytearray()]
    for key, group in groupby(keyed_rows(table, copied), lambda keyed: keyed[0]):
        rows = b"".join(row for _, row in group)
        pieces[-1] += rows
        mixed = (key ^ key >> 64) % 2**64
        for _ in range(2):
            mixed = (mixed ^ mixed >> 32) * 0x9E3779B97F4A7C15 % 2**64
        if table != "stream_offsets" and len(pieces[-1]) >= (1 << 20 if mixed >> 44 < len(rows) else 6 << 20):
            pieces.append(bytearray())
    return "".join(f"{table} {hashlib.sha256(HEADER + piece + TRAILER).hexdigest()}\n" for piece in pieces).encode()
