"""deploy/rolling-upgrade: one node after the other, a stop at the first that is not well, and the way back."""

import http.server
import json
import os
import re
import shlex
import shutil
import sys
import threading
import unittest
from unittest import mock

from tools import SECONDS, TREE, Closed, RawClient, ToolCase, go_server, server_binary, wait_until

sys.path.insert(0, f"{TREE}/deploy/lib")

from faults.address import Address  # noqa: E402
from faults.cluster import Cluster  # noqa: E402
from faults.pages import answer  # noqa: E402
from faults.spread import spread  # noqa: E402
from faults.tls import context  # noqa: E402
from harness import Server, free_port  # noqa: E402
from harness.tls_case import CA, CLIENT, STRANGER, tls  # noqa: E402


class UpgradeCase(ToolCase):
    def start(self, server: str, nodes: int) -> Cluster:
        self.cluster("-n", str(nodes), "--port", "0", "--server", server)
        return Cluster.load(self.cluster_folder)


class OneNode(UpgradeCase):
    def test_there_and_back(self) -> None:
        self.start(server_binary(), 1)
        # Accepts the configuration, and ends when it should serve.
        broken = self.script("broken", f'case "$1" in -t) exec {server_binary()} "$@";; esac; echo no licence >&2; exit 1')
        done = self.run_tool("rolling-upgrade", "--dir", self.cluster_folder, "--server", broken, code=1)
        self.assertRegex(done.stderr, "(?s)stopped at n1: n1 ended as soon as it was started.*no licence")
        back = re.search(r"^to go back: deploy/rolling-upgrade (.*)$", done.stderr, re.M)
        done = self.run_tool("rolling-upgrade", *shlex.split(back[1]))
        self.assertIn("n1: down -> ", done.stderr)
        self.assertIn("clients: n1 0", done.stdout)
        self.assertIn("n1  healthy", self.cluster("status").stdout)

    def test_a_server_that_refuses_the_configuration(self) -> None:
        cluster = self.start(server_binary(), 1)
        bad = self.script("bad", "echo I want another one; exit 1")
        done = self.run_tool("rolling-upgrade", "--dir", self.cluster_folder, "--server", bad, code=2)
        self.assertRegex(done.stderr, "(?s)nothing was changed.*I want another one")
        self.assertTrue(cluster.nodes[0].alive())

    def test_a_stopped_node_is_named(self) -> None:
        self.start(server_binary(), 1)
        self.cluster("stop")
        upgrade = ("rolling-upgrade", "--dir", self.cluster_folder, "--server", server_binary())
        self.assertRegex(self.run_tool(*upgrade, code=2).stderr, "n1 takes no client at nats://.*: nothing listens there. --repair starts")
        self.assertIn("n1: down -> ", self.run_tool(*upgrade, "--repair").stderr)

    def test_nothing_to_do(self) -> None:
        self.start(server_binary(), 1)
        done = self.run_tool("rolling-upgrade", "--dir", self.cluster_folder, "--server", server_binary())
        self.assertIn("run this version already", done.stderr)

    def test_a_missing_permission_is_named(self) -> None:
        for right in ("publish", "subscribe"):
            with Server(config=f"authorization {{ users: [{{user: a, password: b, permissions: {{ {right}: orders }} }}] }}") as server:
                nodes = self.write("nodes.toml", f'[node.a]\nurl = "nats://a:b@127.0.0.1:{server.port}"\nrestart = "false"')
                self.assertRegex(self.run_tool("rolling-upgrade", nodes, code=2).stderr, "Permissions Violation.*subscribe to _troupe.>")

    def test_own_nodes(self) -> None:
        node = self.start(server_binary(), 1).nodes[0]
        nodes = self.write("nodes.toml", f"""
            [node.a]
            url = "{node.address}"
            monitor = "{node.monitor}"
            restart = "echo $TROUPE_NODE >{self.path('said')}"
        """)
        done = self.run_tool("rolling-upgrade", nodes)
        self.assertIn("a: ", done.stderr)
        self.assertIn("warning: a has not restarted", done.stderr)
        self.assertIn(" 0 lost", done.stdout)
        self.assertTrue(os.path.exists(self.path("said")))
        failing = self.write("failing.toml", f'[node.a]\nurl = "{node.address}"\nrestart = "echo no; exit 3"')
        done = self.run_tool("rolling-upgrade", failing, code=1)
        self.assertIn("the command restart of a ended with 3:\nno", done.stderr)
        self.assertIn("to go back: ", done.stderr)


class ClientCertificate(ToolCase):
    def setUp(self) -> None:
        super().setUp()
        self.monitor_port = free_port()
        self.server = self.enterContext(Server(config=tls("verify: true", "timeout: 10", f'ca_file: "{CA.file}"')
                                               + f'https: "127.0.0.1:{self.monitor_port}"'))
        self.files = {"NATS_CA": CA.file, "NATS_CERT": CLIENT.cert, "NATS_KEY": CLIENT.key}

    def upgrade(self, code: int, **changed: str) -> str:
        nodes = self.write("nodes.toml", f'[node.a]\nurl = "tls://127.0.0.1:{self.server.port}"\nrestart = "touch {self.path("restarted")}"')
        done = self.run_tool("rolling-upgrade", nodes, code=code, **self.files | changed)
        self.assertEqual(os.path.exists(self.path("restarted")), code == 0)
        return done.stdout + done.stderr

    def test_the_upgrade_needs_it_and_sends_it(self) -> None:
        self.assertIn("requires a client certificate: set NATS_CERT", self.upgrade(2, NATS_CERT=""))
        self.assertIn("NATS_CERT and NATS_KEY have to name", self.upgrade(2, NATS_KEY=STRANGER.key))
        self.assertIn("NATS_CA has to name", self.upgrade(2, NATS_CA=self.path("none")))
        self.assertIn("check NATS_CA", self.upgrade(2, NATS_CA=""))
        self.assertIn(" 0 lost", self.upgrade(0))

    def test_a_server_that_wants_the_handshake_first(self) -> None:
        self.assertIn("needs handshake_first on the server", self.upgrade(2, TROUPE_TLS_FIRST="1"))
        self.server = self.enterContext(Server(config=tls("verify: true", "timeout: 10", f'ca_file: "{CA.file}"', "handshake_first: true")))
        self.assertIn("set TROUPE_TLS_FIRST=1", self.upgrade(2, TROUPE_TLS_FIRST="0"))
        self.assertIn("check NATS_CA", self.upgrade(2, TROUPE_TLS_FIRST="1", NATS_CA=""))
        self.assertIn("set NATS_CERT", self.upgrade(2, TROUPE_TLS_FIRST="1", NATS_CERT=""))
        self.assertIn(" 0 lost", self.upgrade(0, TROUPE_TLS_FIRST="1"))

    def test_the_monitor_is_verified_by_the_same_authority(self) -> None:
        self.addCleanup(context.cache_clear)
        for authority, status in ((CA.file, 200), ("", 0)):
            context.cache_clear()
            with mock.patch.dict(os.environ, self.files, NATS_CA=authority):
                self.assertEqual(answer(f"https://127.0.0.1:{self.monitor_port}", "varz", SECONDS)[0], status)


class StatusPage(http.server.BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        self.send_response_only(200 if self.path == "/statusz" else 404)
        self.end_headers()
        self.wfile.write(json.dumps(self.server.status).encode())


class PendingUpgrade(UpgradeCase):
    def test_the_last_lines_name_it_and_a_low_level_is_refused(self) -> None:
        node = self.start(server_binary(), 1).nodes[0]
        monitor = self.enterContext(http.server.HTTPServer(("127.0.0.1", 0), StatusPage))
        threading.Thread(target=monitor.serve_forever, daemon=True).start()
        self.addCleanup(monitor.shutdown)
        nodes = self.write("nodes.toml", f'[node.a]\nurl = "{node.address}"\nmonitor = "http://127.0.0.1:{monitor.server_port}"\nrestart = "true"')

        def notice(**fields: object) -> list[str]:
            monitor.status = {"jetstream": {"releases": {"level": 3, "members": [{"name": "a"}, {"name": "b"}], **fields}}}
            return [line.strip() for line in self.run_tool("rolling-upgrade", nodes).stderr.partition("an upgrade is pending:")[2].splitlines()]

        head, command = "the cluster of a, b is at protocol level 3", "to finish it, run `troupe cluster upgrade PID` on one of these servers"
        self.assertEqual(notice(), [])
        self.assertEqual(notice(upgrade={"level": 4, "enables": ["this", "that"]}),
                         [head, "level 4 enables: this; that", command, "after that no node can go back to a release without level 4"])
        self.assertEqual(notice(upgrade={"level": 3, "enables": [], "obstacle": '"b\x1b" runs 0.3.0'}),
                         [head, r'it cannot be finished while "b\x1b" runs 0.3.0', command])
        for level, status in ((2, {"releases": {"level": 2}}), (1, {"cluster": {"meta_leader": "a"}})):
            monitor.status = {"jetstream": status}
            self.assertIn(f"nothing was changed, because the JetStream cluster of a has protocol level {level}",
                          self.run_tool("rolling-upgrade", nodes, code=2).stderr)


class SecondJetStream(ToolCase):
    def own_nodes(self, binary: str, *with_jetstream: bool, monitors: bool = True, domains: bool = False) -> str:
        """The file of a running cluster, whose restarts leave a mark and nothing else."""
        ports, text = [free_port() for _ in with_jetstream], ""
        routes = ", ".join(f'"nats://127.0.0.1:{port}"' for port in ports)
        for name, port, has_it in zip("ab", ports, with_jetstream, strict=True):
            config = f'server_name: {name}\ncluster {{ name: c, listen: "127.0.0.1:{port}", routes: [{routes}] }}'
            config += f"\njetstream {{ domain: {name} }}" if domains else ""
            server = Server(*(("-js", "-sd", "{dir}") if has_it else ()), config=config, binary=binary, monitor=True)
            self.addCleanup(server.kill)
            text += f'[node.{name}]\nurl = "nats://127.0.0.1:{server.port}"\nrestart = "touch {self.path("restarted")}"\n'
            text += f'monitor = "http://127.0.0.1:{server.monitor_port}"\n' if monitors else ""
        return self.write("nodes.toml", text)

    def test_no_node_is_touched(self) -> None:
        for monitors in (True, False):
            done = self.run_tool("rolling-upgrade", self.own_nodes(go_server() or server_binary(), True, True, monitors=monitors), code=2)
            self.assertIn("nothing was changed, because JetStream runs on a and on b", done.stderr)
            self.assertFalse(os.path.exists(self.path("restarted")))

    def test_domains_do_not_separate(self) -> None:
        done = self.run_tool("rolling-upgrade", self.own_nodes(server_binary(), True, True, domains=True), code=2)
        self.assertIn("JetStream runs on a and on b", done.stderr)

    def test_one_jetstream_is_upgraded(self) -> None:
        self.run_tool("rolling-upgrade", self.own_nodes(server_binary(), True, False))
        self.assertTrue(os.path.exists(self.path("restarted")))


class Wanderer(threading.Thread):
    """A client that goes to the next address when it is disconnected."""

    def __init__(self, addresses: list[Address], stay: threading.Event) -> None:
        super().__init__(daemon=True)
        self.addresses, self.stay = addresses, stay

    def run(self) -> None:
        for address in self.addresses:
            try:
                with RawClient(address.port) as client:
                    client.connect(name="wanderer")
                    self.stay.set()
                    client.deadline = 60
                    while True:
                        client.read_op()
            except (Closed, OSError):
                pass


class TwoNodes(UpgradeCase):
    def test_no_message_is_lost_but_by_clients_that_move(self) -> None:
        """From another server and back to it, where there is one."""
        os.symlink(os.path.join(os.path.dirname(server_binary()), "gcc_runtime"), self.path("gcc_runtime"))  # for the copy
        other = go_server() or shutil.copy(server_binary(), self.path("other"))
        self.start(other, 2)
        for server in (server_binary(), other):
            done = self.run_tool("rolling-upgrade", "--dir", self.cluster_folder, "--server", server)
            self.assertEqual(re.findall(r"^(n\d): .* in ", done.stderr, re.M), ["n1", "n2"])
            self.assertNotIn("has not restarted", done.stderr)
            for lost, moving in re.findall(r"([\d,]+) lost, ([\d,]+) of them", done.stdout):
                self.assertEqual(lost, moving, done.stdout)

    def test_clients_are_spread(self) -> None:
        cluster = self.start(server_binary(), 2)
        addresses = {node.name: node.address for node in cluster.nodes}
        for _ in range(4):
            there = threading.Event()
            Wanderer(list(addresses.values()), there).start()
            wait_until(there.is_set, "a client")
        said: list[str] = []
        self.assertEqual(spread(addresses, {"user": "sys", "pass": cluster.password}, said.append), [2, 2])
        self.assertRegex(said[0], "2 clients did not leave when asked to .*wanderer")


if __name__ == "__main__":
    unittest.main()
