"""Reads what a cluster stores as somebody would who has its disks and every key, without the product's help."""

import hashlib
import hmac
import re
import secrets
import subprocess
from collections.abc import Iterator
from functools import cache
from itertools import chain

from cryptography.hazmat.primitives.ciphers import Cipher, algorithms, modes

from clusters import Cluster
from programs import PROGRAM


def keys_of(cluster: Cluster) -> list[bytes]:
    return [bytes.fromhex(digits) for digits in re.findall("[0-9a-f]{64}", (cluster.keys / "sealing.key").read_text())]


@cache
def _session_key(key: bytes, session: bytes) -> bytes:
    return hmac.digest(hmac.digest(session, key, "sha256"), b"redoubt body v1\x01", "sha256")


def opened(content: bytes, keys: list[bytes]) -> Iterator[bytes]:
    """Each record with one of these keys, and the records within those.

    GCM is a stream cipher, so neither length, tag nor associated data is needed. A record is read up to the next one,
    so noise follows its content.
    """
    for key in keys:
        header = b"\x01" + hashlib.sha256(b"redoubt key id" + key).digest()[:4]
        for padded in content.split(header)[1:]:
            # A segment of the log ends with megabytes of zeros.
            record = padded.rstrip(b"\0")
            if len(record) > 24:
                counter = bytes(4) + record[16:24] + (2).to_bytes(4)
                cipher = Cipher(algorithms.AES(_session_key(key, record[:16])), modes.CTR(counter))
                plain = cipher.decryptor().update(record[24:])
                yield plain
                yield from opened(plain, keys)


def stored_files(cluster: Cluster) -> Iterator[tuple[str, bytes]]:
    """The kind and the content of each file of the nodes."""
    for file, content in cluster.files("data"):
        yield re.sub(r"/\d.*|/ledger-.*", "", "/".join(file.relative_to(cluster.home).parts[1:])), content
    for file in cluster.home.glob("node-*/log"):
        yield "log", file.read_bytes()


def stored_tables(cluster: Cluster, form: str = "binary") -> Iterator[tuple[str, bytes]]:
    """The name and the rows of each table of each node, in this format of COPY."""
    whole = "relkind IN ('r', 'p') AND NOT relispartition AND relnamespace = current_schema()::regnamespace"
    tables = cluster.query(f"SELECT relname FROM pg_class WHERE {whole}").decode().split()
    for database in cluster.environment["REDOUBT_DATABASES"].split():
        # One session for all tables, with a mark after each.
        mark = secrets.token_hex(16)
        commands = [(f"COPY (TABLE {table}) TO STDOUT (FORMAT {form})", rf"\echo -n {mark}") for table in tables]
        options = [f"--command={command}" for pair in commands for command in pair]
        output = subprocess.check_output(["psql", database, "-Xq", "--set=ON_ERROR_STOP=1", *options])
        yield from zip(tables, output.split(mark.encode())[:-1], strict=True)


def places_with(text: str, cluster: Cluster, keys: list[bytes]) -> set[str]:
    """The tables and the kinds of files, on any node, that have the text in the clear or under one of the keys."""
    wanted = text.encode()
    return {
        place
        for place, content in chain(stored_files(cluster), stored_tables(cluster))
        if wanted in content or any(wanted in plain for plain in opened(content, keys))
    }


def rotate_sealing_key(cluster: Cluster) -> None:
    """The procedure of docs/operate/security.md."""
    file = cluster.keys / "sealing.key"
    old = cluster.redoubt("keys", "status")["active_key"]
    cluster.redoubt("keys", "activate", cluster.run(PROGRAM, "keys", "add", file).strip())
    cluster.redoubt("keys", "check", old, "--wait", 300)
    cluster.redoubt("keys", "remove", old, file)
