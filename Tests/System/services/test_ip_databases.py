"""The country and the provider of an IP address, from MMDB files that another library has written."""

import json
import re
import tempfile
from pathlib import Path

from clusters import NODES, ClusterTest
from mmdb_writer import MMDBWriter
from netaddr import IPSet
from programs import REPOSITORY
from waiting import eventually

PAYMENT = {"user_id": "ada", "amount": 5, "currency": "EUR", "merchant": "Shop"}
PROVIDERS = {
    "192.0.2.0/25": {"autonomous_system_number": 64496, "autonomous_system_organization": "Example Hosting"},
    "198.51.100.0/24": {"country": "Norway", "country_code": "NO", "as_name": "Fjord Nett"},
}


def write(path, records, version):
    writer = MMDBWriter(ip_version=version, ipv4_compatible=version == 6)
    for network, record in records.items():
        writer.insert_network(IPSet([network]), record)
    # In place, as `cp` does.
    writer.to_db_file(str(path))


def countries(code):
    named = {"country": {"iso_code": code, "names": {"en": "Somewhere"}}}
    return {"192.0.2.0/24": named, "2001:db8::/32": {"country_code": "JP"}, "203.0.113.0/24": {"country_code": "ZZ"}}


class IPDatabaseTest(ClusterTest):
    def pay(self, reference, ip, node=1, **more):
        self.nodes.ask("POST", "/transactions", json.dumps(PAYMENT | {"reference": reference, "ip": ip} | more), node)
        return self.nodes.ask("GET", f"/transactions/{reference}?consistency=linearizable", node=node % len(NODES) + 1)

    def test_an_address_is_looked_up_once_and_stored(self):
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        first, second = folder / "countries.mmdb", folder / "providers.mmdb"
        write(first, countries("DE"), 6)
        write(second, PROVIDERS, 4)
        nodes = self.nodes = self.cluster(ip_databases=[str(first), str(second)])
        nodes.script("up", "--no-model")
        page = (REPOSITORY / "docs/analyse/outside-data.md").read_text()
        for rules in reversed(re.findall(r"```yaml\n(fields:.*?)```", page, re.DOTALL)):
            nodes.ask("PUT", "/rules", json.dumps({"rules": rules}))

        both = {"ip_country": "DE", "ip_provider": "Example Hosting", "ip_asn": 64496}
        expected = {
            "192.0.2.1": both,
            "::ffff:192.0.2.2": both,
            "192.0.2.200": {"ip_country": "DE"},
            "2001:db8::1": {"ip_country": "JP"},
            "198.51.100.1": {"ip_country": "NO", "ip_provider": "Fjord Nett"},
            "203.0.113.1": None,
            "2001:db9::1": None,
        }
        self.assertEqual({ip: self.pay(f"at-{n}", ip).get("fields") for n, ip in enumerate(expected)}, expected)
        own = self.pay("own", "192.0.2.1", fields={"ip_country": "FR", "card_country": "DE"})
        self.assertEqual(own["fields"]["ip_country"], "FR")
        self.assertLessEqual({"card_abroad", "data_centre"}, {reason["code"] for reason in own["reasons"]})

        first.write_bytes(b"half a download")
        eventually("the stale file", lambda: nodes.metric("redoubt_ip_databases_stale", 2) == 1)
        self.assertEqual(self.pay("meanwhile", "192.0.2.1", 2)["fields"], both)
        write(first, countries("AT"), 6)
        eventually("the new file", lambda: nodes.metric("redoubt_ip_databases_stale", 2) == 0)
        self.assertEqual(self.pay("later", "192.0.2.200", 2)["fields"], {"ip_country": "AT"})
        # Neither a repetition nor one with the outcome contradicts the stored payment.
        self.assertEqual(self.pay("at-0", "192.0.2.1", 2)["fields"], both)
        stored = self.pay("at-0", "192.0.2.1", 2, outcome="authorised")
        self.assertEqual((stored["fields"], stored["outcome"]), (both, "authorised"))

    def test_each_layout_gives_its_facts(self):
        traits = {"autonomous_system_number": 64500, "isp": "Polder Net", "user_type": "residential"}
        files = {
            "owners": {"192.0.2.0/25": {"asn": "AS64496", "name": "Sky Cloud", "type": "hosting", "country": "US"}},
            "enterprise": {"192.0.2.0/24": {"country": {"iso_code": "NL"}, "traits": traits}},
            "anonymous": {"192.0.2.0/26": {"is_anonymous_vpn": True}, "203.0.113.0/24": {"vpn": "", "tor": "true"}},
            "weather": {"192.0.2.0/24": {"rain": True, "registered_country": {"iso_code": "US"}}},
        }
        for name, records in files.items():
            write(self.folder / f"{name}.mmdb", records, 4)
        nodes = self.nodes = self.cluster(ip_databases=[str(self.folder / f"{name}.mmdb") for name in files])
        nodes.script("up", "--no-model")
        self.assertRegex(nodes.log(1), r"owners.mmdb.*ip_provider,ip_asn,ip_hosting")
        useless = "".join(re.findall(".*gives nothing.*", nodes.log(1)))
        self.assertEqual(re.findall(r"(\w+)\.mmdb", useless), ["weather"])
        page = (REPOSITORY / "docs/analyse/outside-data.md").read_text()
        nodes.ask("PUT", "/rules", json.dumps({"rules": re.search(r"(?s)```yaml\n(fields:.*?)```", page)[1]}))

        plain = {"ip_vpn": False, "ip_tor": False, "ip_hosting": False}
        cloud = {"ip_country": "NL", "ip_provider": "Sky Cloud", "ip_asn": 64496, "ip_vpn": True, "ip_hosting": True}
        expected = {
            "192.0.2.1": (plain | cloud, {"data_centre"}),
            "192.0.2.200": (plain | {"ip_country": "NL", "ip_provider": "Polder Net", "ip_asn": 64500}, set()),
            "203.0.113.1": (plain | {"ip_tor": True}, {"tor"}),
        }
        for number, (ip, (fields, rules)) in enumerate(expected.items()):
            stored = self.pay(f"at-{number}", ip)
            fired = {reason["code"] for reason in stored["reasons"]} & {"data_centre", "tor"}
            self.assertEqual((stored["fields"], fired), (fields, rules), ip)
