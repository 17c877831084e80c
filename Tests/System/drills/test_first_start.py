"""What a newcomer meets: help, missing libraries, the first screen, and the way from the quick build to the other."""

import os
import re
import shutil
import socket
from pathlib import Path

from clusters import NODES, ClusterTest
from programs import PROGRAM, REPOSITORY, only_full, run

# Other scripts start these.
INTERNAL = ("supervise-postgres", "prepare", "type-names")


class FirstStart(ClusterTest):
    def test_every_script_explains_itself_and_does_nothing_else(self):
        cluster = self.cluster()
        folders = ("cluster", "chaos", "packaging", "packaging/kubernetes", ".ci")
        files = [file for folder in folders for file in (REPOSITORY / folder).iterdir() if file.is_file()]
        scripts = [file for file in files if os.access(file, os.X_OK) and not file.suffix and file.name not in INTERNAL]
        self.assertGreater(len(scripts), 20)
        for script in scripts:
            self.assertRegex(cluster.run(script, "--help"), f"^[Uu]sage: {script.relative_to(REPOSITORY)}")
        self.assertEqual(os.listdir(cluster.home), ["extra.yaml"])

    def test_everyday_commands_come_first(self):
        self.assertEqual(
            re.findall(r"(?m)^(.*)SUBCOMMANDS:\n +(\w+)", run(PROGRAM, "--help"))[0], ("EVERYDAY ", "console")
        )

    def test_a_taken_port_is_named_before_the_cluster_is_made(self):
        cluster = self.cluster()
        port = 7102 + int(cluster.environment["REDOUBT_PORT_OFFSET"])
        with socket.create_server(("127.0.0.1", port)):
            self.assertIn(f"port {port} is in use", cluster.script("up", "--no-model", fails=True))
        self.assertFalse((cluster.home / "port-offset").exists())

    @only_full
    def test_the_start_of_a_node_that_dies_fails_although_no_majority_runs(self):
        cluster = self.cluster()
        cluster.script("up", "--no-model")
        cluster.script("down")
        with (cluster.home / "node-1/node.yaml").open("a") as file:
            file.write("no_such_key: 1\n")
        self.assertIn("no_such_key", cluster.script("start", 1, fails=True))

    @only_full
    def test_a_cluster_says_that_its_folder_and_its_ports_are_fixed(self):
        cluster = self.cluster()
        cluster.script("up", "--no-model")
        cluster.variables["REDOUBT_PORT_OFFSET"] = "10999"
        self.assertIn("keeps its port offset", cluster.script("up", "--no-model"))
        cluster.script("stop", 3)
        with socket.create_server(("127.0.0.1", cluster.port(3))):
            self.assertIn(f"listening at 127.0.0.1:{cluster.port(3)}: ", cluster.script("start", 3, fails=True))

        moved = cluster.home.rename(self.folder / "moved")
        self.addCleanup(moved.rename, cluster.home)
        for script in ("up", "status", "down"):
            told = cluster.run("env", f"REDOUBT_HOME={moved}", REPOSITORY / "cluster" / script, fails=True)
            self.assertIn(f"was made in {cluster.home}", told)

    def checkout(self):
        """The scripts without sources, and a cluster that names no program."""
        checkout = self.folder / "checkout"
        shutil.copytree(REPOSITORY / "cluster", checkout / "cluster")
        for name in ("Sources", "console", "Package.swift", "VERSION"):
            (checkout / name).touch()
        cluster = self.cluster()
        cluster.variables["REDOUBT_BINARY"] = ""
        return checkout, cluster

    def test_missing_libraries_are_named_before_the_build(self):
        checkout, cluster = self.checkout()
        for header in (self.folder / "jemalloc/jemalloc.h", self.folder / "snappy-c.h"):
            header.parent.mkdir(exist_ok=True)
            header.write_text("#error missing\n")
        cluster.variables["CPATH"] = str(self.folder)
        self.assertIn("libraries first: jemalloc Snappy\n", cluster.run(checkout / "cluster/up", "--quick", fails=True))
        self.assertFalse((checkout / ".build").exists())

    @only_full
    def test_a_quick_cluster_greets_in_words_and_moves_to_the_other_build(self):
        checkout, cluster = self.checkout()
        for build in ("debug", "release"):
            (checkout / ".build" / build).mkdir(parents=True)
            shutil.copy(PROGRAM, checkout / ".build" / build / "redoubt")

        def builds():
            programs = [f"/proc/{cluster.pid(node)}/exe" for node in NODES] + [cluster.home / "bin/redoubt"]
            return {Path(program).resolve().parent.name for program in programs}

        screen = cluster.run(checkout / "cluster/up", "--quick")
        self.assertRegex(screen, r"stopped an account takeover: 620.00 USD .*\n(  - .+\n){3}")
        self.assertRegex(screen, r"http://localhost:\d+/console/")
        self.assertEqual(screen.count("{"), 1, "only the payment to try is JSON")
        payment = re.search(r"(?s)Try a payment:\n(.*?)\n\n", screen)[1]
        self.assertIn('"decision":"approve"', cluster.run("bash", "-ec", payment))
        installed = f"PATH={checkout}/.build/release:$PATH; source {cluster.home}/env; command -v redoubt"
        self.assertEqual(cluster.run("bash", "-ec", installed), f"{cluster.home}/bin/redoubt\n")
        cluster.run(checkout / "cluster/restart", 2)
        self.assertEqual(builds(), {"debug"})

        stored = cluster.redoubt("verify")["transactions"]
        (cluster.home / "extra.yaml").touch()
        self.assertIn("only goes into new nodes", cluster.run(checkout / "cluster/up"))
        self.assertEqual(builds(), {"release"})
        self.assertEqual(cluster.redoubt("verify")["transactions"], stored)
