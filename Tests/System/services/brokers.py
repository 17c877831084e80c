"""Three Apache Kafka brokers on loopback, with Kafka's own defaults for replicas and time limits."""

from __future__ import annotations

import json
import os
import signal
import socket
import subprocess
import unittest
import uuid
from pathlib import Path
from typing import Any

from programs import free_port
from waiting import after_long_work, eventually

if "KAFKA_HOME" not in os.environ:
    raise unittest.SkipTest("needs Apache Kafka in KAFKA_HOME")

from confluent_kafka import KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, ConfigResource, NewPartitions, NewTopic

JAVA = ["java", "-Xmx512m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp", f"{os.environ['KAFKA_HOME']}/libs/*"]
NUMBERS = (1, 2, 3)
USER, PASSWORD = "redoubt", "only-for-tests"


class Brokers:
    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self._processes: dict[int, subprocess.Popen[bytes]] = {}
        plain, login, control = ({number: f"127.0.0.1:{free_port()}" for number in NUMBERS} for _ in range(3))
        self.addresses, self.login_addresses = ",".join(plain.values()), ",".join(login.values())
        cluster_id = uuid.uuid4().hex[:21] + "A"
        for number in NUMBERS:
            listeners = f"PLAINTEXT://{plain[number]},SASL_PLAINTEXT://{login[number]}"
            settings = {
                "process.roles": "broker,controller",
                "node.id": number,
                "controller.quorum.voters": ",".join(f"{other}@{address}" for other, address in control.items()),
                "controller.listener.names": "CONTROLLER",
                "listeners": f"{listeners},CONTROLLER://{control[number]}",
                "advertised.listeners": listeners,
                "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,"
                "SASL_PLAINTEXT:SASL_PLAINTEXT",
                "sasl.enabled.mechanisms": "SCRAM-SHA-512",
                "listener.name.sasl_plaintext.scram-sha-512.sasl.jaas.config": "org.apache.kafka.common.security."
                "scram.ScramLoginModule required;",
                "log.dirs": folder / f"data-{number}",
                "auto.create.topics.enable": "false",
                "offsets.topic.num.partitions": 3,
                "transaction.state.log.num.partitions": 3,
            }
            file = folder / f"{number}.properties"
            file.write_text("".join(f"{key}={value}\n" for key, value in settings.items()))
            options = ["-t", cluster_id, "-c", file, "--add-scram", f"SCRAM-SHA-512=[name={USER},password={PASSWORD}]"]
            subprocess.run([*JAVA, "kafka.tools.StorageTool", "format", *options], check=True, capture_output=True)
        self._client = {"bootstrap.servers": self.addresses, "log_level": 0, "reconnect.backoff.max.ms": 500}
        self._admin = AdminClient(self._client)

    def start(self) -> None:
        """Starts those that do not run, and returns when all replicas are in sync."""
        for number in set(NUMBERS) - set(self._processes):
            with (self._folder / f"{number}.log").open("a") as log:
                command = [*JAVA, "kafka.Kafka", self._folder / f"{number}.properties"]
                self._processes[number] = subprocess.Popen(command, stdout=log, stderr=log)
        after_long_work("brokers in sync", lambda: all(self._are_in_sync() for _ in range(5)))

    def _are_in_sync(self) -> bool:
        try:
            found = self._admin.list_topics(timeout=2)
            # A broker that was killed a moment ago is still listed.
            for address in self.addresses.split(","):
                socket.create_connection(("127.0.0.1", int(address.partition(":")[2])), 1).close()
        except (KafkaException, OSError):
            return False
        partitions = [partition for topic in found.topics.values() for partition in topic.partitions.values()]
        return len(found.brokers) == 3 and all(len(p.isrs) == len(p.replicas) and p.leader > 0 for p in partitions)

    def stop(self, *numbers: int, how: int = signal.SIGKILL) -> None:
        for number in numbers or list(self._processes):
            process = self._processes.pop(number)
            process.send_signal(how)
            process.wait()

    def send_signal(self, how: int) -> None:
        for process in self._processes.values():
            process.send_signal(how)

    def create(self, topic: str, replicas: list[list[int]] | None = None) -> None:
        replicas = replicas or [[1, 2, 3], [2, 3, 1], [3, 1, 2]] * 2
        self._admin.create_topics([NewTopic(topic, len(replicas), replica_assignment=replicas)])[topic].result()
        self._await_folders(topic, sum(map(len, replicas)))

    def delete(self, topic: str) -> None:
        self._admin.delete_topics([topic])[topic].result()
        self._await_folders(topic, 0)

    def _await_folders(self, topic: str, count: int) -> None:
        """Brokers learn about a change one after another, and a client can't choose which one it asks."""
        eventually("every broker", lambda: len(list(self._folder.glob(f"data-?/{topic}-?"))) == count)

    def grow(self, topic: str, partitions: int) -> None:
        self._admin.create_partitions([NewPartitions(topic, partitions)])[topic].result()
        self._await_folders(topic, 3 * partitions)

    def expire(self, topic: str, partition: int) -> None:
        """Removes all of the partition, as retention does."""
        for done in self._admin.delete_records([TopicPartition(topic, partition, -1)]).values():
            done.result()

    def partitions(self, topic: str) -> list[Any]:
        return list(self._admin.list_topics(topic, timeout=10).topics[topic].partitions.values())

    def setting(self, topic: str, name: str) -> str:
        (found,) = self._admin.describe_configs([ConfigResource("topic", topic)]).values()
        return str(found.result()[name].value)

    def send(self, topic: str, each: int, partitions: range = range(6), transaction: str | None = None) -> None:
        """So many payments to each partition. `transaction` is commit or abort."""
        settings = {"enable.idempotence": True, "topic.metadata.refresh.interval.ms": 500}
        producer = Producer(self._client | settings | ({"transactional.id": topic} if transaction else {}))
        eventually("the partitions", lambda: partitions[-1] in producer.list_topics(topic, 10).topics[topic].partitions)
        if transaction:
            producer.init_transactions(60)
            producer.begin_transaction()
        errors = []
        for partition in list(partitions) * each:
            payment = {"user_id": uuid.uuid4().hex, "amount": 5, "currency": "EUR", "merchant": "m", "location": "DE"}
            producer.produce(topic, json.dumps(payment), partition=partition, on_delivery=lambda e, _: errors.append(e))
        assert producer.flush(60) == 0 and not any(errors), errors
        if transaction:
            (producer.commit_transaction if transaction == "commit" else producer.abort_transaction)(60)
