"""docker-compose.yml, used as docs/operate/containers.md says."""

from __future__ import annotations

import json
import re
import tempfile
import unittest
from pathlib import Path
from typing import Any

from programs import REPOSITORY, only_full
from project import Project, read_services
from waiting import eventually

PAGE = (REPOSITORY / "docs/operate/containers.md").read_text()
HOST = "source .redoubt/compose/host.env\n"


def commands(heading: str) -> list[str]:
    return re.findall(r"(?s)```sh\n(.*?)```", PAGE.split(f"\n## {heading}\n")[1].split("\n## ")[0])


class TestFile(unittest.TestCase):
    def setUp(self) -> None:
        self.services = read_services(REPOSITORY, ".env.template")

    def test_the_image_is_pulled_or_built_by_init_alone(self) -> None:
        (image,) = (service["image"] for service in self.services.values() if "build" in service)
        policies = {name: one.get("pull_policy") for name, one in self.services.items() if one["image"] == image}
        self.assertIn("build", self.services["init"])
        self.assertIsNone(policies.pop("init"))
        self.assertEqual(set(policies.values()), {"never"})

    def test_up_waits_for_every_service_that_ends(self) -> None:
        usual = {name: service for name, service in self.services.items() if "profiles" not in service}
        needs = [need for service in usual.values() for need in service.get("depends_on", {}).items()]
        awaited = {name for name, need in needs if need["condition"] == "service_completed_successfully"}
        self.assertEqual(awaited, {name for name, service in usual.items() if service["restart"] == "no"})

    def test_init_can_signal_a_service_that_changes_its_user(self) -> None:
        for name, service in self.services.items():
            if service.get("init") and "SETUID" in service.get("cap_add", []):
                self.assertIn("KILL", service["cap_add"], name)

    def test_the_page_has_the_sum_of_the_memory_limits(self) -> None:
        total = sum(int(service.get("mem_limit", 0)) for service in self.services.values())
        self.assertIn(f" {total / 2**30:g} GiB", PAGE)

    def test_the_small_cluster_has_nodes_and_databases_and_waits_for_the_model(self) -> None:
        services = read_services(REPOSITORY, ".env.template", ".env.small")
        started = {name: service for name, service in services.items() if "profiles" not in service}
        self.assertEqual({name.partition("-")[0] for name in started}, {"init", "node", "postgres", "model", "ready"})
        self.assertEqual(started["init"]["environment"]["KAFKA_BROKERS"], "")
        self.assertEqual(started["ready"]["depends_on"]["model"]["condition"], "service_completed_successfully")
        total = sum(int(service.get("mem_limit", 0)) for service in started.values())
        self.assertIn(f" {total / 2**30:.1f} GiB", PAGE)


@only_full
class TestServices(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.project = Project(Path(cls.enterClassContext(tempfile.TemporaryDirectory())))
        cls.follow = cls.project.follow

    def setUp(self) -> None:
        self.addCleanup(self.project.wipe)

    def pay(self) -> Any:
        payment = re.findall(r"(?ms)^curl .*?(?=```)", (REPOSITORY / "README.md").read_text())[0]
        return json.loads(self.follow(HOST + payment))

    def get(self, path: str, node: int = 1) -> Any:
        curl = 'curl -sS --fail-with-body --cacert "$REDOUBT_CACERT" -H "Authorization: Bearer $REDOUBT_TOKEN"'
        return json.loads(self.follow(f"{HOST}{curl} 'https://localhost:844{node}{path}'"))

    def check_decided_by_the_active_model(self, payment: Any) -> None:
        self.assertEqual(payment["engine"], "hybrid")
        scores = self.get(f"/transactions/{payment['transaction_id']}")["scores"]
        self.assertEqual(scores["model"], self.get("/models")["active"])

    def check_stored(self, payment: Any) -> None:
        for node in 1, 2, 3:
            stored = self.get(f"/transactions/{payment['transaction_id']}", node)
            self.assertEqual((stored["merchant"], stored["decision"]), ("Corner Books", payment["decision"]))
        self.follow("docker compose run --rm operator verify")

    def test_the_model_decides_a_payment_that_outlasts_a_clean_stop(self) -> None:
        self.follow("".join(commands("Start")))
        payment = self.pay()
        self.check_decided_by_the_active_model(payment)
        with self.assertRaisesRegex(AssertionError, "this cluster has payments"):
            self.follow("docker compose run --rm operator sample")
        self.check_producers()
        query = "curl -sS localhost:9090/api/v1/query -d 'query=sum(redoubt_is_ready) == 3'"
        eventually("three nodes in Prometheus", lambda: json.loads(self.follow(query))["data"]["result"])
        self.follow("docker compose run --rm operator model rollback --rules-alone --yes")
        self.assertNotIn("certificates were read again", self.project.containers["node-1"].log)

        self.follow("docker compose stop")
        self.follow("docker compose up -d --wait")
        for number in 1, 2, 3:
            self.assertIn("database system was shut down at", self.project.containers[f"postgres-{number}"].log)
        self.check_stored(payment)
        self.assertIsNone(self.get("/models").get("active"), "a start has undone the operator's choice")

    def check_producers(self) -> None:
        (produce,) = commands("Producers outside")
        self.follow(produce.rstrip() + " --yes")
        self.follow("docker compose run --rm operator kafka produce --records 10 --yes")
        count = "docker compose exec postgres-1 psql -U redoubt_reader redoubt -Atc 'SELECT count(*) FROM transactions'"
        eventually("the payments from Kafka", lambda: int(self.follow(count)) == 111)
        names = self.follow("openssl x509 -in .redoubt/compose/producer.pem -noout -ext subjectAltName")
        self.assertEqual(names.splitlines()[1].strip(), "DNS:producer.invalid")

    def test_own_settings_a_backup_and_a_restore(self) -> None:
        self.follow("cp .env.template .env")
        turn_on, keep = commands("Back up")
        self.follow(turn_on)
        self.follow(commands("Start")[1])
        self.check_settings()
        payment = self.pay()
        self.follow(keep)
        self.follow("docker compose --profile operator down --volumes")
        self.follow(*commands("Restore"))
        self.follow(commands("Start")[1])
        self.check_stored(payment)
        self.check_decided_by_the_active_model(payment)

    def check_settings(self) -> None:
        listing = "docker compose exec node-2 find /etc/redoubt/settings -name 'a secret' -user redoubt -perm 600"
        self.follow("echo word >'cluster/settings/a secret'")
        self.follow(*commands("Your own settings"))
        self.assertIn("message", json.loads(self.project.containers["node-1"].log.splitlines()[0]))
        self.assertTrue(self.follow(listing))
        with self.assertRaisesRegex(AssertionError, "cluster/settings/more is a folder"):
            self.follow("mkdir cluster/settings/more\ndocker compose run --rm init")
        self.follow("rm -r cluster/settings/{more,'a secret'}\ndocker compose run --rm init")
        self.assertFalse(self.follow(listing))

    def test_a_database_is_killed_while_it_is_created(self) -> None:
        self.follow("cp .env.template .env\ndocker compose up -d postgres-1")
        first = self.project.containers["postgres-1"]
        eventually("initdb", lambda: "running bootstrap script" in first.log)
        first.kill()
        self.follow("docker compose up -d postgres-1")
        eventually("the database", self.project.containers["postgres-1"].is_healthy)
        self.follow("docker compose exec postgres-1 psql -U redoubt_reader redoubt -c 'SELECT 1'")
