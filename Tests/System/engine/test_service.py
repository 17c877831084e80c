"""The Debian package on a machine with its own kernel and systemd."""

from __future__ import annotations

import os
import subprocess
import tempfile
import unittest
from contextlib import ExitStack
from pathlib import Path

from machines import Client, boot, need_debian_and_micromamba, need_guest
from programs import REPOSITORY, run

VERSION = (REPOSITORY / "VERSION").read_text().strip()


def pack_release(version: str, sources: Path, output: Path) -> None:
    """With that release's own script, unit and program. The script asks git for the date, and .build for notices."""
    sources.mkdir()
    # Without the time limit of `run`, because it may have to build.
    program = subprocess.check_output([REPOSITORY / "chaos/released", version, sources], text=True).strip()
    (sources / ".build").symlink_to(REPOSITORY / ".build")
    git = ("git", "-C", sources, "-c", "user.name=Test", "-c", "user.email=test@example.org")
    run(*git, "init")
    run(*git, "commit", "--allow-empty", "--no-gpg-sign", "--message", version)
    run(sources / "packaging/build", output, environment=os.environ | {"REDOUBT_BINARY": program})


class TestService(unittest.TestCase):
    def setUp(self) -> None:
        need_debian_and_micromamba()
        need_guest()
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.files = self.folder / "files"
        run(REPOSITORY / "packaging/build", self.files / "new")

    def set_up_node(self, package: str) -> None:
        self.guest = boot(self.files, self.enterContext(ExitStack()))
        self.client = Client(self.guest, "/etc/redoubt/env")
        self.addCleanup(lambda: print(self.guest.run("journalctl --unit redoubt --lines 20")))
        self.guest.run(f"apt-get install --yes /mnt/{package}/*.deb\nredoubt setup")

    def reboot(self) -> None:
        """The node must start by itself."""
        before = self.guest.run("cat /proc/sys/kernel/random/boot_id")
        self.guest.reboot()
        self.assertNotEqual(self.guest.run("cat /proc/sys/kernel/random/boot_id"), before)
        self.guest.run("timeout 600 sh -c 'until systemctl is-active redoubt; do sleep 2; done'")
        self.assertEqual(self.guest.run("systemctl show --value --property NRestarts redoubt"), "0")

    def test_a_payment_outlasts_a_reboot(self) -> None:
        self.set_up_node("new")
        payment = self.client.pay()
        self.assertEqual(payment["engine"], "hybrid")
        self.reboot()
        self.client.check_stored(payment)
        self.assertEqual(self.client.pay()["engine"], "hybrid")

    def test_a_payment_outlasts_the_upgrade_from_0_3_0(self) -> None:
        pack_release("0.3.0", self.folder / "sources", self.files / "old")
        self.set_up_node("old")
        self.assertEqual(self.guest.run("redoubt --version"), "0.3.0")
        before = self.client.pay()
        self.guest.run("apt-get install --yes /mnt/new/*.deb\nsystemctl start redoubt")
        self.assertEqual(self.client.ask("/cluster")["cluster_version"], VERSION.rpartition(".")[0])
        self.client.check_stored(before)
        after = self.client.pay()
        self.reboot()
        self.assertEqual(self.client.ask("/cluster")["cluster_version"], VERSION.rpartition(".")[0])
        self.client.check_stored(before)
        self.client.check_stored(after)
