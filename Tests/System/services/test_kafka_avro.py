"""Records that fastavro writes, with a registry's stand-in and with schemas in files."""

import base64
import io
import json
import subprocess
import threading
from datetime import UTC, datetime
from decimal import Decimal
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from types import MappingProxyType

import fastavro
from clusters import ClusterTest
from confluent_kafka import Producer
from programs import PROGRAM, only_full
from waiting import eventually

MONEY = {"type": "bytes", "logicalType": "decimal", "precision": 10, "scale": 2}
FIRST = [
    {"name": "id", "type": "int"},
    {"name": "customer", "type": ["null", "string"]},
    {"name": "total", "type": MONEY},
    {"name": "created_at", "type": {"type": "long", "connect.name": "io.debezium.time.MicroTimestamp"}},
]
CARD = {"type": "record", "name": "shop.Card", "fields": [{"name": "brand", "type": "string"}]}
# Another order, a wider id, another kind of time, and a type from another subject.
SECOND = [
    {"name": "card", "type": ["null", "shop.Card"], "default": None},
    {"name": "created_at", "type": {"type": "long", "logicalType": "timestamp-millis"}},
    {"name": "id", "type": "long"},
    {"name": "notes", "type": {"type": "map", "values": "double"}, "default": {}},
    *FIRST[1:3],
]
COLUMNS = {"reference": "id", "user_id": "customer", "amount": "total", "occurred_at": "created_at"}
MAPPING = {"columns": COLUMNS | {"fields.brand": "card.brand"}, "constants": {"merchant": "Books"}, "currency": "EUR"}
SOURCE = {"root": "after", "filter": {"op": "c"}, "mapping": MAPPING}
WHEN = datetime.now(UTC).replace(microsecond=250_000)


def envelope(fields):
    row = {"type": "record", "name": "Value", "fields": fields}
    members = [{"name": "before", "type": ["null", row]}, {"name": "after", "type": ["null", "Value"]}]
    return {"type": "record", "name": "shop.Envelope", "fields": [*members, {"name": "op", "type": "string"}]}


SCHEMAS = {
    "/schemas/ids/1": {"schema": json.dumps(envelope(FIRST))},
    "/schemas/ids/2": {
        "schema": json.dumps(envelope(SECOND)),
        "references": [{"name": "shop.Card", "subject": "shop/card", "version": 3}],
    },
    "/subjects/shop%2Fcard/versions/3": {"subject": "shop/card", "id": 9, "version": 3, "schema": json.dumps(CARD)},
    "/schemas/ids/3": {"schemaType": "JSON", "schema": "{}"},
    "/schemas/ids/4": {"schemaType": "PROTOBUF", "schema": 'syntax = "proto3";'},
}


def header(schema):
    return b"\0" + schema.to_bytes(4)


def avro(schema, **row):
    named = {}
    fastavro.parse_schema(CARD, named)
    parsed = fastavro.parse_schema(envelope(FIRST if schema == 1 else SECOND), named)
    time = round(WHEN.timestamp() * 1e6) if schema == 1 else WHEN
    after = {"customer": 'ad"ä', "total": Decimal("1280.50"), "created_at": time} | row
    value = io.BytesIO()
    fastavro.schemaless_writer(value, parsed, {"before": None, "after": after, "op": "c"})
    return value.getvalue()


class Registry(ThreadingHTTPServer):
    """Answers as Confluent's reference of the API says. `failure` replaces all answers."""

    failure = None
    # Each gives the answer for its path.
    late_schemas = MappingProxyType({})

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self):
            path = self.path.partition("?")[0]
            found = self.server.late_schemas[path]() if path in self.server.late_schemas else SCHEMAS.get(path)
            if self.headers["Authorization"] != "Basic " + base64.b64encode(b"redoubt:se:cret").decode():
                self.answer(401, {"error_code": 401, "message": "Unauthorized"})
            elif self.server.failure:
                self.answer(*self.server.failure)
            else:
                self.answer(*((200, found) if found else (404, {"error_code": 40403, "message": "Schema not found"})))

        def answer(self, status, document):
            body = json.dumps(document).encode()
            self.send_response_only(status)
            self.send_header("Content-Type", "application/vnd.schemaregistry.v1+json")
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)


class AvroTest(ClusterTest):
    def send(self, *values):
        producer = Producer({"bootstrap.servers": self.nodes.environment["REDOUBT_KAFKA"], "log_level": 0})
        for value in values:
            producer.produce("payments", value, partition=0)
        self.assertEqual(producer.flush(60), 0)

    def start(self, kafka):
        (self.nodes.home / "extra.yaml").write_text(f"kafka: {json.dumps(kafka)}\n")
        self.nodes.script("up", "--no-model", "--kafka", "mock")

    def letters(self):
        return self.nodes.ask("GET", "/pipeline/dead-letters")["letters"]

    def payment(self, reference):
        stored = self.nodes.ask("GET", f"/transactions/{reference}")
        return {name: stored.get(name) for name in ("user_id", "amount", "currency", "occurred_at", "fields")}

    def alarm(self):
        partitions = self.nodes.ask("GET", "/pipeline", node=self.nodes.leader())["reader"]["partitions"]
        return next((str(partition["alarm"]) for partition in partitions if partition["state"] == "stopped"), "")

    def test_a_schema_evolves_and_its_registry_is_away_meanwhile(self):
        registry = self.enterContext(Registry(("127.0.0.1", 0), Registry.Handler))
        threading.Thread(target=registry.serve_forever).start()
        self.addCleanup(registry.shutdown)
        nodes = self.nodes = self.cluster()
        password = nodes.home / "registry.password"
        password.write_text("se:cret\n")
        login = {"user": "redoubt", "password_file": str(password)}
        self.start(SOURCE | {"schemas": {"registry": f"http://127.0.0.1:{registry.server_port}/"} | login})
        row = {"customer": 'ad"ä', "total": "1280.50", "created_at": WHEN.isoformat()}
        self.send(header(1) + avro(1, id=1), json.dumps({"op": "c", "after": row | {"id": 2}}))
        eventually("both forms", lambda: nodes.stored() == 2)
        self.assertEqual(self.payment(1), self.payment(2))

        registry.failure = (500, {"error_code": 50001, "message": "Error in the backend datastore"})
        card = {"card": {"brand": "visa"}}
        self.send(
            header(2) + avro(2, id=3, notes={"risk": 0.5}, **card),
            header(3) + json.dumps({"op": "c", "after": row | card | {"id": 4}}).encode(),
        )
        eventually("the alarm", lambda: "backend datastore" in self.alarm())
        registry.failure = (404, {"error_code": 404, "message": "HTTP 404 Not Found"})
        eventually("the wrong address", lambda: "answers 404" in self.alarm())
        password.write_text("old\n")
        eventually("the refusal", lambda: "answers 401" in self.alarm())
        self.assertIn("schema_registry", self.alarm())
        self.assertIn("answers 401", str(nodes.ask("GET", "/cluster", node=nodes.leader())["problems"]))
        self.assertEqual((nodes.stored(), self.letters()), (2, []))
        registry.failure = None
        password.write_text("se:cret\n")
        eventually("the rest", lambda: nodes.stored() == 4 and not self.alarm())
        self.assertEqual(self.payment(3), self.payment(4))
        self.assertEqual(self.payment(3)["fields"], {"brand": "visa"})

        refund = avro(1, id=6, customer="eve", total=Decimal(-1))
        self.send(header(77) + avro(1, id=5), header(4) + b"\0\x08\x01", header(1) + refund[:-3], header(1) + refund)
        eventually("the letters", lambda: len(self.letters()) == 4)
        letters = self.letters()
        reasons = ["unknown_schema", "binary_format", "binary_format", "invalid_fields"]
        self.assertEqual([letter["reason"] for letter in letters], reasons)
        self.assertEqual(json.loads(letters[3]["content"]["value"])["after"]["customer"], "eve")
        nodes.ask("POST", "/users/eve/erasure")
        self.assertEqual([letter["reason"] for letter in self.letters()], reasons[:2])
        # No schema has read this letter, and only its length sets the id apart from the bytes around it.
        user = "0b5c1c7e-52a1-4a0e-9d55-6f2f8e0c7a11"
        self.send(header(77) + avro(1, id=7, customer=user))
        eventually("the letter", lambda: len(self.letters()) == 3)
        nodes.ask("POST", f"/users/{user}/erasure")
        self.assertEqual(len(self.letters()), 2)

        def erase_and_answer():
            nodes.ask("POST", "/users/mallory/erasure")
            return SCHEMAS["/schemas/ids/1"]

        # The erasure comes while a replay has read the letter and waits for its schema.
        self.send(header(78) + avro(1, id=8, customer="mallory"))
        eventually("the letter", lambda: len(self.letters()) == 3)
        registry.late_schemas = {"/schemas/ids/78": erase_and_answer}
        results = nodes.ask("POST", "/pipeline/dead-letters/replay")["results"]
        self.assertEqual((results[-1]["status"], nodes.stored()), ("erased", 4))

    @only_full
    def test_letters_are_replayed_with_a_schema_from_a_file(self):
        nodes = self.nodes = self.cluster()
        self.start(SOURCE)
        self.send(avro(1, id=1))
        (letter,) = eventually("the letter", self.letters)
        self.assertIn("kafka.schemas", letter["detail"])

        schema = nodes.home / "order.avsc"
        schema.write_text(json.dumps(envelope(FIRST), indent="\t"))
        kafka = SOURCE | {"filter": {"$type": "shop.Envelope"}, "schemas": {"files": {"payments": str(schema)}}}
        draft = nodes.home / "draft.yaml"
        other = {"topics": [{"name": "payouts", "mapping": MAPPING}]}
        brokers = {"brokers": nodes.environment["REDOUBT_KAFKA"], "topic": "payments"}
        draft.write_text(json.dumps({"kafka": kafka | other | brokers}))
        command = [PROGRAM, "kafka", "preview", "--kafka-config", draft, "--json"]
        preview = json.loads(subprocess.run(command, env={}, capture_output=True, check=True).stdout)
        self.assertEqual(preview["records"][0]["values"]["amount"], "1280.50")
        self.assertIn("reference_prefix", preview["warnings"][-1])

        self.start(kafka)
        self.send(avro(1, id=2))
        self.assertEqual([result["status"] for result in nodes.redoubt("kafka", "replay")["results"]], ["accepted"])
        eventually("both", lambda: nodes.stored() == 2)
        self.assertEqual(self.payment(1), self.payment(2))
