"""Reloading, traces, help texts, changes of the cluster and the report, on a cluster that runs already."""

from __future__ import annotations

import re

from clusters import NODES, SharedClusterTest
from operating import reload, report, without_help
from programs import only_full
from waiting import eventually

TRACE = "00-0123456789abcdef0123456789abcdef-00000000000000a1-01"


class Operator(SharedClusterTest):
    def configure(self, more: str) -> str:
        file = self.nodes.home / "node-1/node.yaml"
        self.addCleanup(reload, self.nodes, 1)
        self.addCleanup(file.write_text, before := file.read_text())
        file.write_text(f"{before}---\n{more}\n")
        return reload(self.nodes, 1)

    def test_a_reload_takes_what_it_can_and_names_the_rest(self) -> None:
        said = self.configure("client_limits: {subjects: {hasty: 1}}\nraft: {election_milliseconds: 999}")
        self.assertIn("settings=raft.election_milliseconds", said)
        self.assertIn("taken=client_limits.subjects.hasty", said)
        self.assertEqual(self.nodes.metric("redoubt_settings_awaiting_restart"), 1)
        self.assertIn("log_levle", self.configure("client_limits: {subjects: {hasty: unlimited}}\nlog_levle: debug"))
        eventually("the metric", lambda: self.nodes.metric("redoubt_reload_failing"))
        hasty = {"Authorization": f"Bearer {self.nodes.token('hasty', 'viewer')}"}
        eventually("the limit", lambda: self.nodes.request("GET", "/cluster", headers=hasty)[0] == 429)

    def test_a_trace_is_in_the_log_and_the_audit_log(self) -> None:
        self.configure("log_level: debug")
        headers = {"traceparent": TRACE, "Authorization": f"Bearer {self.nodes.token('tracer', 'operator')}"}
        self.assertEqual(self.nodes.request("PUT", "/cluster/maintenance", '{"enabled":false}', headers)[0], 200)
        lines = re.compile(f"traceparent={TRACE} .*administration.*traceparent={TRACE} .*request answered", re.DOTALL)
        eventually("the lines", lambda: lines.search(self.nodes.log(1)))
        records = eventually(
            "the record", lambda: self.nodes.ask("GET", "/audit?subject=tracer&kind=change")["records"]
        )
        self.assertIn(f"traceparent={TRACE}", records[0]["detail"])

    def test_a_transfer_to_the_leader_changes_nothing(self) -> None:
        before = self.nodes.ask("GET", "/cluster", node=(leader := self.nodes.leader()))
        receipt = self.nodes.redoubt("cluster", "transfer", "--to", leader)
        self.assertEqual((receipt["from"], receipt["to"], receipt["term"]), (leader, leader, before["term"]))

    @only_full
    def test_a_long_replacement_does_not_flood_the_audit_log(self) -> None:
        self.nodes.script("stop", 3)
        self.addCleanup(self.nodes.script, "restart", 3)
        eventually("the loss", lambda: not self.nodes.ask("GET", "/cluster")["members"][2]["reachable"])
        token = self.nodes.token("patient", "operator")
        self.assertIn("no node 3 asks", self.nodes.refusal("cluster", "replace", 3, "--timeout", 20, "--token", token))
        self.assertLess(len(self.nodes.ask("GET", "/audit?subject=patient&limit=1000")["records"]), 700)

    def test_a_report_has_all_nodes_and_overwrites_nothing(self) -> None:
        files = report(self.nodes, file := self.folder / "report.tar.gz")
        for node in NODES:
            self.assertIn("node started", files[f"node-{node}/node.json"])
            self.assertEqual(without_help(files[f"node-{node}/metrics.txt"]), set())
        self.assertNotIn((self.nodes.keys / "postgres.password").read_text().strip(), "".join(files.values()))
        self.assertIn("File exists", self.nodes.refusal("cluster", "report", "--output", file))
