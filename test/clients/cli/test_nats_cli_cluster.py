"""The `nats` tool on a cluster: its server commands, the core modes of `nats bench`, and a server that leaves."""

import json
import os
import shutil
import signal
import subprocess
import tempfile
import unittest

from harness import Server, pub, server_binary, wait_until
from harness.cluster_case import ClusterCase
from harness.peer import recent_go_server

CLI = os.environ.get("NATS_CLI") or shutil.which("nats") or ""
LIMIT = 60
CONFIG = """
accounts: { $SYS: {users: [{user: sys, password: p}]}, A: {users: [{user: a, password: p}]} }
no_auth_user: a
lame_duck_grace_period: "200ms"
lame_duck_duration: "30s"
"""
ADMIN = "--user sys --password p "


@unittest.skipUnless(CLI, "no nats command line tool: set NATS_CLI or put `nats` in PATH")
class Own(ClusterCase):
    def second_binary(self) -> str | None:
        return server_binary()

    def setUp(self) -> None:
        self.home = self.enterContext(tempfile.TemporaryDirectory())
        self.one = self.node(name="first", more=CONFIG, monitor=True)
        self.two = self.node([self.one], name="second", more=CONFIG, monitor=True, binary=self.second_binary())
        self.at_one, self.at_two = self.joined(self.one, self.two)

    def begin(self, server: Server, command: str) -> subprocess.Popen[str]:
        process = self.enterContext(subprocess.Popen(
            [CLI, "--no-context", "-s", f"nats://127.0.0.1:{server.port}", *command.split()], text=True,
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
            env={**os.environ, "HOME": self.home, "XDG_CONFIG_HOME": self.home, "NO_COLOR": "1"}))
        self.addCleanup(process.kill)
        return process

    def output(self, process: subprocess.Popen[str]) -> str:
        out, _ = process.communicate(timeout=LIMIT)
        self.assertEqual(process.returncode, 0, out)
        return out

    def subscribed(self, server: Server, subject: str, clients: int = 1) -> None:
        wait_until(lambda: sum(subject in c.get("subscriptions_list", ()) for c in server.json("/connz?subs=1")["connections"]) == clients,
                   f"{clients} subscribers of {subject}", LIMIT)

    def test_server_commands_show_the_whole_cluster(self) -> None:
        admins = [self.client(s, user="sys", **{"pass": "p"}) for s in (self.one, self.two)]
        self.reaches(admins[0], admins[1], "met")
        self.client(self.two, name="far-away")

        def ask(command: str) -> str:
            return self.output(self.begin(self.one, ADMIN + "server " + command))

        listed = json.loads(ask("list 2 --json"))
        self.assertEqual(sorted((s["server"]["name"], s["server"]["cluster"]) for s in listed), [("first", "west"), ("second", "west")])
        self.assertIn("2 replies", ask("ping 2"))
        self.assertIn("far-away", ask("report connections 2"))
        self.assertIn(self.at_two.info["server_id"], ask("info second"))

    def test_bench_pub_and_sub(self) -> None:
        for subject, wanted, mode in (("small", "small", "--msgs 20000 --size 16"), ("large", "large", "--msgs 20 --size 1000000"),
                                      ("many", "many.*", "--msgs 5000 --multisubject")):
            flags = f"{subject} {mode} --clients 2 --no-progress"
            readers = [self.begin(server, f"bench sub {flags}") for server in (self.one, self.two)]
            for server in (self.one, self.two):
                self.subscribed(server, wanted, 2)
            self.reaches(self.at_one, self.at_two, f"known.{subject}")
            for process in (self.begin(self.one, f"bench pub {flags}"), *readers):
                self.assertIn("msgs/sec", self.output(process))

    def test_bench_service(self) -> None:
        self.begin(self.two, "bench service serve help --clients 2")
        self.subscribed(self.two, "help", 2)
        self.reaches(self.at_one, self.at_two, "known")
        self.assertIn("msgs/sec", self.output(self.begin(self.one, "bench service request help --msgs 400 --clients 2 --no-progress")))

    def moves_after(self, number: int) -> None:
        reader = self.begin(self.one, "sub news --count 1 --raw")
        self.subscribed(self.one, "news")
        self.at_one.close()
        self.one.signal(number)
        self.one.wait_exit(LIMIT)
        self.subscribed(self.two, "news")
        self.at_two.send(pub("news", "moved"))
        self.assertIn("moved", self.output(reader))

    def test_leaves_a_lame_duck(self) -> None:
        self.moves_after(signal.SIGUSR2)

    def test_leaves_a_killed_server(self) -> None:
        self.moves_after(signal.SIGKILL)


@unittest.skipIf(recent_go_server() is None, "no recent Go server: set NATS_SERVER or install Go")
class Mixed(Own):
    def second_binary(self) -> str | None:
        return recent_go_server()
