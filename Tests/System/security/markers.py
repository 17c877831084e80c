"""Distinct values of one customer and one guest, and a search for them in all that a cluster stores and answers."""

import base64
import hmac
import ipaddress
import json
import re
from collections.abc import Iterable, Iterator
from contextlib import suppress
from functools import cache
from pathlib import Path
from urllib.parse import quote, unquote

import yaml

from clusters import Cluster
from sealed import keys_of, opened, stored_files, stored_tables

# No marker contains another. All are in lower case, because lists and blocks may store a text so.
MARKERS = {
    "user_id": "zq-customer-4417",
    "name": "zq mara quill",
    "reference": "zq-order",
    "provider_reference": "zq-charge",
    "idempotency_key": "zq-attempt",
    "device_id": "zq-phone-9052",
    "ip": "2001:db8:5eed:71a3:9c4e:1b2d:8f60:a7c5",
    "location": "zq-hometown",
    "email": "zq-mara@example.org",
    "card": "zq-fingerprint",
    "shipping_address": "17 zq-larch lane",
    "free_field": "zq-nickname",
    "late_field": "zq-cardholder",
    "outcome_code": "zq-bank-code",
    "amount": "73915284.67",
    "note": "zq-noted",
    "block_reason": "zq-why-blocked",
    "list_reason": "zq-why-listed",
    "allowance_reason": "zq-why-allowed",
    "request_reason": "zq-why-requested",
    "guest_email": "zq-visitor@example.net",
    "guest_reference": "zq-basket",
    "guest_device_id": "zq-tablet-3386",
    "guest_card": "zq-prepaid",
}
_MINOR_UNITS = int(MARKERS["amount"].replace(".", ""))
# A column with a sum over her payments has a multiple of the amount.
_SUMS = [_MINOR_UNITS * count for count in range(1, 21)]
_SUM_IN_COLUMN = re.compile(rf"(?<![0-9a-f])({'|'.join(map(str, _SUMS))})(?![0-9a-f])".encode())

_TEXTS = {name: [value.encode()] for name, value in MARKERS.items()}
# Without the cents, which a text may round away.
_TEXTS["amount"] = [
    f"{units:,}".replace(",", separator).encode()
    for units in (_MINOR_UNITS // 100, _MINOR_UNITS // 100 + 1)
    for separator in ("", ",", ".", " ", "_", "\u202f")
]
_PACKED_IP = ipaddress.ip_address(MARKERS["ip"]).packed
_PACKED_AMOUNTS = [_MINOR_UNITS.to_bytes(8, order) for order in ("big", "little")]

# The name of a marker, and the place that has it.
Finds = set[tuple[str, str]]


def markers_in(content: bytes) -> set[str]:
    lowered = content.lower()
    names = {name for name, spellings in _TEXTS.items() if any(spelling in lowered for spelling in spellings)}
    return names | ({"ip"} if _PACKED_IP in content or _PACKED_IP[::-1] in content else set())


def _search(places: Iterable[tuple[str, bytes]], keys: list[bytes]) -> Finds:
    finds: Finds = set()
    for place, padded in places:
        content = b"\n".join([padded.rstrip(b"\0") + bytes(8), *opened(padded, keys)])
        finds |= {(name, place) for name in markers_in(content)}
        # The state holds amounts as numbers by design. Tables, the log and backups must not.
        if place.startswith(("table ", "data/log", "backup ")) and any(packed in content for packed in _PACKED_AMOUNTS):
            finds.add(("amount", place))
    return finds


def all_keys(cluster: Cluster) -> list[bytes]:
    """Those of payments and of backups, and the derived one that encrypts a backup's erasures."""
    backup = re.findall("[0-9a-f]{64}", (cluster.keys / "backup.key").read_text())
    derived = [hmac.digest(key, b"redoubt erasures v1\x01", "sha256") for key in keys_of(cluster)]
    return keys_of(cluster) + [bytes.fromhex(digits) for digits in backup] + derived


def search_stored(cluster: Cluster, backup_files: Iterable[Path], keys: list[bytes]) -> Finds:
    """Searches tables, data directories, the logs of nodes and PostgreSQL, and these files of a backup."""
    places = [(f"table {table}", rows) for table, rows in stored_tables(cluster)]
    places += stored_files(cluster)
    places += [("PostgreSQL's log", file.read_bytes()) for file in cluster.home.glob("node-*/postgres.log")]
    for file in backup_files:
        # The node prunes earlier backups meanwhile.
        with suppress(FileNotFoundError):
            places.append((f"backup {file.parent.name}/", file.read_bytes()))
    # A backup encrypts some files with a key of zeros, which everybody has.
    finds = _search(places, [*keys, bytes(32)])
    texts = stored_tables(cluster, "text")
    return finds | {("amount", f"table {table}") for table, rows in texts if _SUM_IN_COLUMN.search(rows)}


def files_of(target: Path) -> set[Path]:
    """Without those that are still being written."""
    return {file for file in target.glob("*/*/*") if re.fullmatch("[0-9-]+", file.name)}


def pieces_of_last_backup(cluster: Cluster, target: Path) -> set[Path]:
    """A full backup shares the pieces that have not changed with earlier ones. It lists their tags."""
    newest = max(file for file in files_of(target) if file.parent.name == "full")
    text = next(opened(newest.read_bytes(), all_keys(cluster))).decode("latin-1")
    backup = json.JSONDecoder().raw_decode(text)[0]
    tags = base64.b64decode(backup["pieceTags"]) + base64.b64decode(backup["recordCatalog"])

    def is_named(piece: Path) -> bool:
        _, high, low = map(int, piece.name.split("-"))
        return any((high << 64 | low).to_bytes(16, order) in tags for order in ("big", "little"))

    return {file for file in files_of(target) if file.parent.name == "pieces" and is_named(file)}


@cache
def _routes_with_get(description: str) -> list[str]:
    return [route for route, methods in yaml.safe_load(description)["paths"].items() if "get" in methods]


def readable_paths(cluster: Cluster, arguments: dict[str, list[object]]) -> Iterator[str]:
    """Each route with GET that the node describes, so that a new one is read too.

    `arguments` has the values of a path's parameter by what comes before it. A route that has none raises a KeyError.
    """
    for route in _routes_with_get(cluster.request("GET", "/openapi.yaml")[1]):
        # A stream has no end, and a model and the console's files are the same for all customers.
        if route.endswith(("/stream", "/artifact")) or route.startswith("/console"):
            continue
        if parameter := re.search(r"/\{\w+\}", route):
            before, after = route[: parameter.start()], route[parameter.end() :]
            yield from (f"{before}/{quote(str(value), safe='')}{after}" for value in arguments[before])
        else:
            yield route


def search_answers(cluster: Cluster, paths: Iterable[str]) -> Finds:
    """An answer may repeat what its request has named."""
    finds: Finds = set()
    for path in paths:
        status, text = cluster.request("GET", path)
        assert status < 500, f"GET {path}: {status} {text}"
        place = "GET " + re.sub(r"txn_\w+", "{id}", unquote(path))
        finds |= {(name, place) for name in markers_in(text.encode()) - markers_in(unquote(path).encode())}
    return finds


def listing(finds: Finds) -> str:
    """A line for each place, with its markers."""
    places = sorted({place for _, place in finds})
    return "".join(f"\n  {place}: {', '.join(sorted(name for name, at in finds if at == place))}" for place in places)
