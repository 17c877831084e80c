"""Logins to Kafka, with the system's librdkafka and with that of the image."""

from __future__ import annotations

import json
import os
import secrets
import ssl
import subprocess
import threading
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from clusters import NODES, ClusterTest
from login_brokers import PASSWORD, USER, LoginBroker, Provider
from programs import PROGRAM, only_full, run
from waiting import eventually

CURRENT = os.environ.get("REDOUBT_TEST_LIBRDKAFKA", "")
HAS_CURRENT = Path(CURRENT, "librdkafka.so.1").exists()
LIBRARIES = ["", *[CURRENT] * HAS_CURRENT]
BEARER = {"mechanism": "OAUTHBEARER", "extensions": {"logicalCluster": "lkc-1"}}


class KafkaLogins(ClusterTest):
    def setUp(self):
        super().setUp()
        self.own = self.certificate()
        self.tls = {"authority": self.own["certificate"], "verify_host_names": False}
        topics = ["--topic=payments:1", "--topic=alerts:1", "--topic=payments.dead-letters:1"]
        command = [PROGRAM, "kafka", "mock", "--brokers=1", *topics]
        mock = self.enterContext(subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL))
        self.addCleanup(mock.terminate)
        self.mock_port = int(mock.stdout.readline().rpartition(b":")[2])
        self.provider = self.serve(Provider(self.context()))
        self.broker = self.new_broker()
        self.password = {"user": USER, "password_file": self.file(PASSWORD)}
        self.oidc = BEARER | {
            "token_url": f"https://{self.provider.address}/token?realm=a",
            "client_id": USER,
            "client_secret_file": self.file(PASSWORD),
            "scope": "read write",
            "authority": self.own["certificate"],
        }
        # Refused commands wait for their time limit, so they run together.
        self.pool = self.enterContext(ThreadPoolExecutor(16))

    def file(self, text):
        path = self.folder / secrets.token_hex(8)
        path.write_text(text + "\n")
        return str(path)

    def certificate(self):
        files = {"certificate": self.file(""), "private_key": self.file("")}
        options = "-x509 -noenc -newkey ec -pkeyopt ec_paramgen_curve:P-256 -addext subjectAltName=IP:127.0.0.1"
        outputs = ["-out", files["certificate"], "-keyout", files["private_key"]]
        run("openssl", "req", *options.split(), "-subj", "/CN=a", *outputs)
        return files

    def context(self, mode=ssl.CERT_NONE):
        context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=self.own["certificate"])
        context.load_cert_chain(*self.own.values())
        context.verify_mode = mode
        return context

    def serve(self, server):
        threading.Thread(target=self.enterContext(server).serve_forever, args=[0.05]).start()
        self.addCleanup(server.shutdown)
        return server

    def new_broker(self, mode=ssl.CERT_NONE):
        return self.serve(LoginBroker(self.context(mode), self.mock_port, self.provider))

    def kafka(self, *words, broker=None, fails=False, libraries=LIBRARIES, **section):
        """Starts the command with each library, and returns the futures of what it prints."""
        if not fails:
            section["properties"] = {"socket.connection.setup.timeout.ms": 60_000}
        settings = self.file(json.dumps({"kafka": {"tls": self.tls} | section}))
        command = [PROGRAM, "kafka", *words, "--brokers", (broker or self.broker).address, "--kafka-config", settings]
        environments = [os.environ | {"LD_LIBRARY_PATH": library, "no_proxy": "127.0.0.1"} for library in libraries]
        return [self.pool.submit(run, *command, fails=fails, environment=one) for one in environments]

    def check(self, text, outputs):
        for library, output in zip(LIBRARIES, outputs, strict=False):
            with self.subTest(text=text, library=library):
                self.assertRegex(output.result(), text)

    def test_logins_work(self):
        command = BEARER | {"token_command": f"cat {self.file(self.provider.issue())}"}
        for login in (self.oidc, command, self.password | {"mechanism": "plain"}):
            self.check("payments/0: 0 to 0", self.kafka("topic", login=login))

    @unittest.skipUnless(HAS_CURRENT, "needs micromamba, which installs from conda-forge")
    def test_the_current_library_has_the_scram_of_kafka_4(self):
        login = self.password | {"mechanism": "SCRAM-SHA-256"}
        self.check("payments/0: 0 to 0", self.kafka("topic", login=login, libraries=[CURRENT]))

    def test_tokens_are_renewed(self):
        self.provider.lifetime = 3
        outputs = self.kafka("produce", "--records=200", "--rate=50", "--users=10", "--yes", login=self.oidc)
        self.check("200 of 200 records acknowledged", outputs)
        self.assertGreaterEqual(len(self.broker.accepted_tokens), 2 * len(LIBRARIES))

    @only_full
    def test_a_slow_broker_needs_a_longer_timeout(self):
        self.broker.handshake_seconds = 6
        hasty = self.kafka("topic", login=self.oidc, fails=True)
        self.check("payments/0: 0 to 0", self.kafka("topic", login=self.oidc))
        self.check("longer than the property socket.connection.setup.timeout.ms", hasty)

    def test_refusals_name_their_cause(self):
        mutual = self.new_broker(ssl.CERT_REQUIRED)
        cases = {
            "requires? a client certificate. set kafka.tls.certificate": {"broker": mutual},
            "the login with the token failed": {"login": BEARER | {"token_command": "echo wrong"}},
            r"no token for the login.* answers 400: invalid_client: not \(hidden\)": {
                "login": self.oidc | {"client_secret_file": self.file("wrong")}
            },
        }
        started = {text: self.kafka("topic", fails=True, **case) for text, case in cases.items()}
        for text, outputs in started.items():
            self.check(text, outputs)

    @only_full
    def test_nodes_outlast_a_new_secret(self):
        self.provider.lifetime = 6
        patience = {"socket.connection.setup.timeout.ms": 30_000}
        cluster = self.cluster(kafka={"tls": self.tls, "login": self.oidc, "properties": patience})
        cluster.variables |= {"LD_LIBRARY_PATH": LIBRARIES[-1], "no_proxy": "127.0.0.1"}
        cluster.script("up", "--no-sample", "--kafka", self.broker.address)

        def produce():
            brokers = f"--brokers=127.0.0.1:{self.mock_port}"
            cluster.redoubt("kafka", "produce", "--records=20", brokers, plain, "--yes")

        plain = "--kafka-config=" + self.file("kafka: {}")
        produce()
        eventually("the payments", lambda: cluster.stored() == 20)
        self.provider.secret = "another"
        eventually("the end of all tokens", lambda: max(self.provider.expiries.values()) + 1 < time.time())
        produce()
        eventually(
            "the cause", lambda: "invalid_client" in cluster.request("GET", "/pipeline", node=cluster.leader())[1]
        )
        Path(self.oidc["client_secret_file"]).write_text("another\n")
        eventually("the payments after the change", lambda: cluster.stored() == 40)
        for secret in (PASSWORD, *self.provider.expiries):
            self.assertFalse(any(secret in cluster.log(node) for node in NODES))
