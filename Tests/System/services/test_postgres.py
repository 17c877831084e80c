"""A cluster whose first node has a PostgreSQL as others set it up."""

from __future__ import annotations

import os
import re
import shutil
import signal
import socket
import subprocess
import time
import unittest
from contextlib import ExitStack, suppress

from clusters import ClusterTest
from programs import PROGRAM, free_port, only_full, runs
from waiting import consistently, eventually

AS_POSTGRES = ["setpriv", "--reuid=postgres", "--regid=postgres", "--init-groups"] if os.geteuid() == 0 else []


class PostgresTest(ClusterTest):
    def setUp(self) -> None:
        super().setUp()
        self.nodes = self.cluster()
        self.addCleanup(self.nodes.kill_all)
        self.nodes.script("up", "--no-sample")
        self.nodes.pay(10)
        self.nodes.script("kill", 1)
        self.data, self.port = self.folder / "server", free_port()
        self.data.mkdir(0o700)
        if AS_POSTGRES:
            shutil.chown(self.data, "postgres")
        self.nodes.run(
            *AS_POSTGRES, "initdb", self.data, "-U", "admin", "-A", "trust", "-N", "-E", "UTF8", "--no-locale"
        )
        (self.data / "pg_hba.conf").write_text("local all all trust\nhost all all all trust\n")

    def serve(self, *command: object, end: int = signal.SIGQUIT) -> int:
        words = [str(word) for word in command]
        process = self.enterContext(subprocess.Popen(words, cwd="/", stderr=subprocess.DEVNULL))
        self.addCleanup(process.send_signal, end)
        return process.pid

    def start_server(self, *prefix: str, host: str = "127.0.0.1", encoding: str = "UTF8") -> int:
        """With a database whose owner has no other right."""
        pid = self.serve(
            *prefix, *AS_POSTGRES, "postgres", "-D", self.data, "-h", host, "-p", self.port, "-k", self.data
        )
        eventually("the server", lambda: subprocess.call(["pg_isready", "-qh", self.data, "-p", str(self.port)]) == 0)
        self.sql("CREATE ROLE app LOGIN", "postgres")
        self.sql(f"CREATE DATABASE app OWNER app ENCODING '{encoding}' TEMPLATE template0", "postgres")
        return pid

    def psql(self, database: str = "app") -> list[str]:
        return ["psql", "-XAtq", f"host={self.data} port={self.port} user=admin dbname={database}"]

    def sql(self, statement: str, database: str = "app") -> str:
        return self.nodes.run(*self.psql(database), "-c", statement).strip()

    def start_node(self, hosts: str | None = None) -> None:
        file = self.nodes.home / "node-1/node.yaml"
        uri = f"postgresql://app@{hosts or f'127.0.0.1:{self.port}'}/app?connect_timeout=2"
        file.write_text(re.sub(r"(?m)^postgres: .*", f'postgres: "{uri}"', file.read_text()))
        # A node that refuses its database may end before it answers.
        with suppress(AssertionError):
            self.nodes.script("start", 1)

    def expect(self, count: int) -> None:
        def has_them() -> bool:
            return bool(self.sql("SELECT to_regclass('ledger')")) and self.sql(
                "SELECT transactions FROM ledger"
            ) == str(count)

        try:
            eventually(f"{count} payments", has_them)
        except AssertionError as error:
            self.fail(f"{error}\n{self.nodes.log(1)[-600:]}")

    def expect_refusal(self, cause: str) -> None:
        eventually("the node's end", lambda: not runs(self.nodes.pid(1)))
        self.assertIn(cause, self.nodes.log(1))
        self.assertEqual(self.sql("SELECT to_regclass('ledger')"), "")

    def slow_down(self, statement: str, seconds: int) -> None:
        body = f"BEGIN PERFORM pg_sleep({seconds}); RETURN NULL; END"
        self.sql(f"CREATE FUNCTION slow() RETURNS trigger LANGUAGE plpgsql AS '{body}'")
        self.sql(f"CREATE TRIGGER slow BEFORE {statement} EXECUTE FUNCTION slow()")

    @only_full
    def test_the_next_host_is_tried_when_one_is_silent(self) -> None:
        self.start_server()
        silent = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        self.start_node(f"127.0.0.1:{silent.getsockname()[1]},127.0.0.1:{self.port}")
        self.expect(10)

    @only_full
    def test_sessions_override_the_settings_of_their_role(self) -> None:
        self.start_server()
        limits = ["statement_timeout", "lock_timeout", "idle_session_timeout", "idle_in_transaction_session_timeout"]
        if int(self.sql("SHOW server_version_num")) >= 170_000:
            limits.append("transaction_timeout")
        for setting in [f"{limit} = 500" for limit in limits] + ["default_transaction_read_only = on"]:
            self.sql(f"ALTER ROLE app SET {setting}")
        self.start_node()
        self.expect(10)
        self.slow_down("INSERT ON transactions", 1)
        self.nodes.pay(10, node=2)
        self.expect(20)
        # The digest has a session of its own.
        self.serve(*self.psql(), "-c", "LOCK labels; DO 'BEGIN PERFORM pg_sleep(2); END'")
        eventually("the lock", lambda: self.sql("SELECT 1 FROM pg_locks WHERE mode = 'AccessExclusiveLock'"))
        self.assertTrue(self.nodes.redoubt("verify")["equal"])

    @only_full
    def test_another_encoding_is_refused(self) -> None:
        self.start_server(encoding="LATIN1")
        self.start_node()
        self.expect_refusal("its encoding LATIN1")

    @unittest.skipUnless(shutil.which("pgbouncer"), "needs PgBouncer, which root installs")
    @only_full
    def test_a_transaction_pooler_is_refused_and_a_session_pooler_works(self) -> None:
        self.start_server()
        for mode in ("transaction", "session"):
            port, file = free_port(), self.data / f"{mode}.ini"
            file.write_text(
                f"[databases]\napp = host=127.0.0.1 port={self.port} user=app\n[pgbouncer]\npool_mode = {mode}\n"
                f"listen_addr = 127.0.0.1\nlisten_port = {port}\nunix_socket_dir =\nauth_type = any\n"
            )
            self.serve(*AS_POSTGRES, "pgbouncer", file, end=signal.SIGKILL)
            self.start_node(f"127.0.0.1:{port}")
            if mode == "transaction":
                self.expect_refusal("transaction pooler")
        self.expect(10)

    @only_full
    def test_entries_become_durable_without_the_wal_functions(self) -> None:
        self.start_server()
        self.sql("REVOKE EXECUTE ON FUNCTION pg_current_wal_flush_lsn, pg_current_wal_insert_lsn FROM PUBLIC")
        self.start_node()
        self.expect(10)
        applied = int(self.sql("SELECT applied_index FROM ledger"))
        eventually("durable entries", lambda: self.nodes.metric("redoubt_flushed_index") >= applied)
        self.assertNotIn("database not available", self.nodes.log(1))

    @only_full
    def test_the_deletion_of_keys_may_take_longer_than_an_answer(self) -> None:
        self.start_server()
        self.start_node()
        self.expect(10)
        self.nodes.script("kill", 1)
        self.slow_down("DELETE ON idempotency_keys", 63)
        self.sql("UPDATE ledger SET last_entry_at = last_entry_at - interval '2 hours'")
        self.start_node()
        self.nodes.pay(10, node=2)
        self.expect(20)

    @only_full
    @unittest.skipIf(
        subprocess.call(["unshare", "--net", "true"], stderr=subprocess.DEVNULL), "needs root and namespaces"
    )
    def test_the_server_frees_the_database_of_a_dead_machine(self) -> None:
        name = f"redoubt{os.getpid()}"
        inside = ["ip", "netns", "exec", name]
        self.nodes.run("ip", "netns", "add", name)
        self.addCleanup(self.nodes.run, "ip", "netns", "delete", name)
        self.nodes.run("ip", "link", "add", name, "up", "type", "veth", "peer", "cable", "netns", name)
        self.addCleanup(self.nodes.run, "ip", "link", "delete", name)
        self.nodes.run("ip", "address", "add", "198.18.77.1/30", "dev", name)
        self.nodes.run(*inside, "sh", "-c", "ip address add 198.18.77.2/30 dev cable && ip link set cable up")
        self.start_server(*inside, host="198.18.77.2")
        self.start_node(f"198.18.77.2:{self.port}")
        self.expect(10)
        # The server's end goes down, so that this side keeps its route.
        self.nodes.run(*inside, "ip", "link", "set", "cable", "down")
        self.nodes.script("kill", 1)
        began = time.monotonic()
        eventually("a free lock", lambda: not self.sql("SELECT 1 FROM pg_locks WHERE locktype = 'advisory'"))
        print(f"after {time.monotonic() - began:.0f} s", end=" ")

    @only_full
    def test_nodes_end_in_every_state_of_the_server(self) -> None:
        server = self.start_server()
        self.start_node()
        self.expect(10)
        states = ["well", "locked", "frozen", "frozen at the start", "down"]
        for state in states:
            for node in (1, 2, 3):
                self.nodes.script("start", node)
            with ExitStack() as stack, self.nodes.load() as acknowledged:
                eventually("payments", lambda: acknowledged)
                if state == "locked":
                    locker = stack.enter_context(subprocess.Popen(self.psql(), stdin=subprocess.PIPE, bufsize=0))
                    locker.stdin.write(b"BEGIN; LOCK transactions;\n")
                elif state == "down":
                    os.kill(server, signal.SIGQUIT)
                elif state != "well":
                    for pid in [server, *self.sql("SELECT pid FROM pg_stat_activity WHERE usename = 'app'").split()]:
                        os.kill(int(pid), signal.SIGSTOP)
                        stack.callback(os.kill, int(pid), signal.SIGCONT)
                if state == "frozen at the start":
                    self.nodes.script("kill", 1)
                    self.nodes.script("start", 1)
                # Requests that wait for the database.
                for command in (["verify"], ["rules", "backtest"]):
                    options = {
                        "env": self.nodes.environment,
                        "stdout": subprocess.DEVNULL,
                        "stderr": subprocess.DEVNULL,
                    }
                    stack.callback(stack.enter_context(subprocess.Popen([PROGRAM, *command], **options)).kill)
                consistently("the nodes run", self.nodes.all_run)
                print(f"{state}: {self.nodes.terminate():.1f} s", end="; ")
