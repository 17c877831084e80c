"""Certificates and their authority change while a cluster works."""

from __future__ import annotations

import shutil
import ssl
import time
from contextlib import closing
from pathlib import Path

from clusters import NODES, Cluster, ClusterTest
from programs import only_full
from rotation import rotate_certificates, strict_load
from tls_brokers import TLSBrokers
from waiting import eventually


def days_left(cluster: Cluster, use: str) -> int:
    end = cluster.metric(f'redoubt_certificate_expiry_timestamp_seconds{{use="{use}"}}')
    return round((end - time.time()) / 86_400)


def is_failing(cluster: Cluster, use: str) -> bool:
    return cluster.metric(f'redoubt_certificate_reload_failing{{use="{use}"}}') == 1


def shown(cluster: Cluster) -> bytes:
    with closing(cluster.connect(1)) as connection:
        connection.connect()
        return bytes(connection.sock.getpeercert(binary_form=True))


class Certificates(ClusterTest):
    @only_full
    def test_certificates_and_authority_change_under_load(self) -> None:
        cluster = self.cluster()
        cluster.script("up", "--no-sample")
        self.assertEqual([days_left(cluster, use) for use in ("gateway", "peer", "peer_authority")], [800, 800, 3650])
        self.assertIn("there is no new authority", cluster.script("renew", "--drop-authority", fails=True))
        with strict_load(cluster) as load:
            self.check_files_that_come_one_by_one(cluster)
            cluster.script("up", "--no-sample")
            eventually("the renewal by cluster/up", lambda: days_left(cluster, "gateway") == 800)
            rotate_certificates(cluster, load)

    def check_files_that_come_one_by_one(self, cluster: Cluster) -> None:
        """Leaves node 1 with a certificate for 20 days."""
        node, new, before = cluster.home / "node-1", self.folder / "node", shown(cluster)
        names = f"IP:127.0.0.1, URI:redoubt://{cluster.name}/node/1"
        cluster.shell(f"CERTIFICATE_DAYS=20; sign_certificate node-1 {new} '{names}'")
        shutil.copy(new.with_suffix(".crt"), node)
        eventually("the refusal", lambda: is_failing(cluster, "gateway") and is_failing(cluster, "peer"))
        self.assertIn("node.key is not the key of", cluster.log(1))
        self.assertEqual((shown(cluster), days_left(cluster, "gateway")), (before, 800))
        shutil.copy(new.with_suffix(".key"), node)
        eventually("the new pair", lambda: not is_failing(cluster, "gateway") and not is_failing(cluster, "peer"))
        self.assertEqual(shown(cluster), ssl.PEM_cert_to_DER_cert((node / "node.crt").read_text()))
        self.assertEqual((days_left(cluster, "gateway"), days_left(cluster, "peer")), (20, 20))

    @only_full
    def test_certificates_of_kafka_and_postgres_change_under_load(self) -> None:
        home = self.folder / "cluster-1"
        own, authority, server = home / "node-1/node", home / "keys/ca.crt", self.folder / "server"
        files = {"certificate": f"{own}.crt", "private_key": f"{own}.key", "authority": str(authority)}
        cluster = self.cluster(kafka={"tls": files | {"verify_host_names": False}})
        brokers = TLSBrokers(self.folder, server.with_suffix(".crt"), server.with_suffix(".key"), authority)
        self.addCleanup(brokers.close)
        self.addCleanup(cluster.script, "down")
        # Brokers need their certificate before the cluster's first start.
        (home / "cluster-id").write_text("rotation\n")
        sign = f"sign_with_newest_authority; sign_certificate server {server} IP:127.0.0.1"
        cluster.shell(f"mkdir -m 711 {home}/node-{{1,2,3}}; make_keys; {sign}")
        cluster.script("up", "--no-sample", "--kafka", brokers.addresses)
        self.put_postgres_behind_tls(cluster, own, server)

        def renew_servers() -> None:
            cluster.shell(sign)
            self.give_postgres(cluster, server)

        old = eventually("clients of Kafka", brokers.serials)
        with strict_load(cluster) as load:
            rotate_certificates(cluster, load, between=renew_servers)
            eventually("only new clients of Kafka", lambda: (now := brokers.serials()) and not old & now)
            self.give_postgres(cluster, server)
        self.assertEqual(len(old), 1)
        self.assertEqual([days_left(cluster, use) for use in ("kafka", "postgres")], [800, 800])
        self.assertEqual([days_left(cluster, f"{use}_authority") for use in ("kafka", "postgres")], [3650, 3650])
        # New sessions need the new certificates on both sides.
        cluster.script("kill-postgres", 1)
        eventually("new sessions", lambda: cluster.metric("redoubt_apply_reconnections_total") > 0)
        cluster.digest()
        self.assertGreater(int(cluster.query("SELECT count(*) FROM pg_stat_ssl WHERE client_dn = '/CN=node-1'")), 0)
        self.assertFalse(any("can't be used" in cluster.log(node) for node in NODES))

    def put_postgres_behind_tls(self, cluster: Cluster, own: Path, server: Path) -> None:
        """That of node 1. It checks the certificate of a client that shows one."""
        with (cluster.home / "node-1/postgres/redoubt.conf").open("a") as file:
            file.write("ssl = on\nssl_ca_file = 'ca.crt'\n")
        self.give_postgres(cluster, server)
        settings = cluster.home / "node-1/node.yaml"
        tls = f"sslmode=verify-full&sslrootcert={cluster.keys}/ca.crt&sslcert={own}.crt&sslkey={own}.key"
        settings.write_text(settings.read_text().replace('/redoubt"', f'/redoubt?{tls}"'))
        cluster.script("restart", 1)
        eventually("node 1", lambda: cluster.metric("redoubt_is_ready") == 1)

    def give_postgres(self, cluster: Cluster, server: Path) -> None:
        data = cluster.home / "node-1/postgres"
        for file in (server.with_suffix(".crt"), server.with_suffix(".key"), cluster.keys / "ca.crt"):
            shutil.chown(shutil.copy(file, data), data.owner())
        cluster.run("kill", "-HUP", (data / "postmaster.pid").read_text().split()[0])
