"""/metrics: OpenMetrics text, its figures as the clients made them, every family documented."""

import os
import re
import tempfile
import unittest
from pathlib import Path

from harness import Server, WireCase, msg, pub, wait_until
from harness.cluster_case import cluster_url
from harness.openmetrics import Malformed, parse
from harness.server import free_port, is_troupe

DOCS = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "docs/reference/monitoring.md")


class Metrics(WireCase):
    monitor = True
    config = """accounts { 'A"x': { users: [{user: u, password: p}] } }\n"""

    def setUp(self):
        super().setUp()
        if not is_troupe(self.server.binary):
            self.skipTest("the Go server has no /metrics")

    def families(self):
        status, headers, body = self.server.http("/metrics")
        self.assertEqual(status, 200)
        self.assertEqual(headers["Content-Type"], "application/openmetrics-text; version=1.0.0; charset=utf-8")
        return parse(body.decode())

    def total(self, name, **labels):
        wanted = set(labels.items())
        return sum(v for k, v in self.families()[name]["samples"].items() if wanted <= set(k))

    def test_the_server(self):
        f = self.families()
        labels, = f["troupe"]["samples"]
        varz = self.server.json("/varz")
        self.assertEqual(dict(labels)["server_id"], varz["server_id"])
        self.assertEqual(dict(labels)["compatible_version"], varz["version"])
        self.assertEqual(f["troupe_healthy"]["samples"], {(): 1})
        self.assertEqual(f["troupe_connections_max"]["samples"], {(): varz["max_connections"]})
        self.assertGreater(f["troupe_memory_resident_bytes"]["samples"][()], 1000000)

    def test_traffic(self):
        names = ("troupe_connections", "troupe_connections_accepted", "troupe_received_messages", "troupe_received_bytes",
                 "troupe_sent_messages", "troupe_sent_bytes", "troupe_subscriptions")
        account = {"account": 'A"x'}
        before = {n: self.total(n) for n in names}
        mine = self.total("troupe_account_received_messages", **account)
        a, b = (self.client(user="u", **{"pass": "p"}) for _ in range(2))
        a.send("SUB m 1\r\n").fence()
        b.send(pub("m", "12345") * 10).send(pub("nobody", "123")).fence()
        a.expect(msg("m", 1, "12345") * 10).fence()
        grown = {n: self.total(n) - before[n] for n in names}
        self.assertEqual(grown, {"troupe_connections": 2, "troupe_connections_accepted": 2, "troupe_received_messages": 11,
                                 "troupe_received_bytes": 53, "troupe_sent_messages": 10, "troupe_sent_bytes": 50,
                                 "troupe_subscriptions": 1})
        self.assertEqual(self.total("troupe_account_received_messages", **account) - mine, 11)
        self.assertEqual(self.total("troupe_account_connections", **account), 2)

    def test_a_failed_reload_is_seen(self):
        def figures():
            f = self.families()
            results = {dict(labels)["result"]: n for labels, n in f["troupe_config_reloads"]["samples"].items()}
            return f["troupe_config_last_reload_successful"]["samples"][()], results["done"], results["failed"]

        self.server.reload(self.config)
        good, done, failed = figures()
        self.assertEqual(good, 1)
        with self.assertRaisesRegex(AssertionError, "the reload failed"):
            self.server.reload("max_payload: nonsense")
        self.assertEqual(figures(), (0, done, failed + 1))
        self.server.reload(self.config)
        self.assertEqual(figures(), (1, done + 1, failed + 1))

    def test_fixed_labels_start_at_zero(self) -> None:
        """The labels are read from the code that counts them."""
        def found(pattern: str, *files: str) -> set[str]:
            root = Path(__file__).resolve().parents[2]
            return {label for name in files for path in root.glob(name) for label in re.findall(pattern, path.read_text())}

        self.server = self.start(monitor=True)
        families = self.families()
        for name, labels in {
            "troupe_config_reloads": {"done", "failed"},
            "troupe_clients_refused": {"Authentication Failure", "Authentication Timeout", "Authentication Expired", "Missing Account",
                                       "Credentials Revoked", "Proxy Not Trusted", "Proxy Required", "TLS Handshake Failure",
                                       "Maximum Connections Exceeded", "Maximum Account Connections Exceeded"},
            "troupe_lines_refused": found(r'return \{"(\w+)", ', "protocol/peer/encoder.?pp", "actors/routing/message.hpp"),
            "troupe_mqtt_left_out": found(r'\{"([\w ]+)",\s+"', "actors/mqtt/mqtt_connection.cpp"),
            "troupe_mqtt_store_troubles": found(r'report(?:\(|_trouble\([^,]+,)\s*"([\w ]+)"', "actors/mqtt/**/*pp"),
            "troupe_monitoring_requests": found(r'(?:\{"/[^"]*", |count\()"(/[^"]*)"', "http/router.cpp"),
        }.items():
            with self.subTest(name):
                self.assertEqual({key[0][1]: n for key, n in families[name]["samples"].items()},
                                 {label: int(label == "/metrics") for label in labels})

    def test_a_lost_link_keeps_its_last_counts(self):
        route, leaf, west, east = (f"127.0.0.1:{free_port()}" for _ in range(4))
        gateways = f'gateways: [{{name: w, url: "nats://{west}"}}, {{name: e, url: "nats://{east}"}}]'
        for kind, there, here in (
                ("route", f'cluster {{ name: c, listen: "{route}" }}', f'cluster {{ name: c, listen: "127.0.0.1:-1", routes: ["nats://{route}"] }}'),
                ("leafnode", f'leafnodes {{ listen: "{leaf}" }}', f'leafnodes {{ remotes: [{{url: "nats://{leaf}"}}] }}'),
                ("gateway", f'gateway {{ name: w, listen: "{west}", {gateways} }}', f'gateway {{ name: e, listen: "{east}", {gateways} }}')):
            peer = Server(config="server_name: peer\n" + there)
            self.addCleanup(peer.kill)
            self.client(peer).send("SUB a 1\r\n").fence()
            self.server = self.start(config=here, monitor=True)
            writer = self.client()
            wait_until(lambda w=writer: w.send(pub("a", "x" * 100_000)).fence() and self.total("troupe_link_sent_bytes") >= 100_000, "interest")
            before = self.total("troupe_link_sent_messages")
            reader = self.client(peer).send("SUB a 1\r\n").fence()
            writer.send(pub("a", "x") * 999 + pub("a", "last"))
            while not reader.read_op().endswith(b"last\r\n"):
                pass
            peer.stop()
            wait_until(lambda: self.total("troupe_link_up") == 0, "the loss")
            self.assertIn(self.total("troupe_link_sent_messages", kind=kind) - before, range(1000, 1500), kind)

    def test_documented(self):
        config = self.config + 'server_name: s\ncluster { name: a, listen: "127.0.0.1:-1" }\n'
        config += f'jetstream {{ cold_storage {{ url: "file://{self.enterContext(tempfile.TemporaryDirectory())}" }} }}\n'
        self.server = self.start("-js", "-sd", "{dir}", config=config, monitor=True)
        self.server.reload(config)
        self.assertNotIn("troupe_raft_groups", self.families())
        self.start("-js", "-sd", "{dir}", "-n", "other", "--routes", cluster_url(self.server), config=config)
        wait_until(lambda: "troupe_raft_groups" in self.families(), "a JetStream cluster")
        with open(DOCS, encoding="utf-8") as f:
            described = {name for cell in re.findall(r"^\| (`troupe[\w`, ]*`) \|", f.read(), re.M) for name in re.findall(r"\w+", cell)}
        ending = {"counter": "_total", "info": "_info", "gauge": "", "histogram": ""}
        shown = {name + ending[f["type"]] for name, f in self.families().items()}
        self.assertEqual(described, shown)


class Reader(unittest.TestCase):
    """The reader refuses what is wrong, so that its silence says something."""

    def test_refusals(self):
        head = "# TYPE a counter\n# HELP a x\n"
        good = head + 'a_total{b="c\\\\\\"\\n"} 1\n# EOF\n'
        self.assertEqual(parse(good)["a"]["samples"], {(("b", 'c\\"\n'),): 1})
        for bad in [good[:-1], head + "a 1\n# EOF\n", head + "a_total -1\n# EOF\n", head + "a_total{b=c} 1\n# EOF\n",
                    head + "a_total 1\na_total 2\n# EOF\n", head + 'a_total{b="\\x"} 1\n# EOF\n',
                    head + "a_total 1\n" + head + "# EOF\n", "a_total 1\n# EOF\n", head + "a_total 1\n\n# EOF\n",
                    head + 'a_total{b="1",} 1\n# EOF\n', head + "a_total 0x1\n# EOF\n", "# TYPE a foo\n# EOF\n",
                    head + "# UNIT a bytes\na_total 1\n# EOF\n", head + 'a_total 1\na_total{b="1"} 2\n# EOF\n']:
            with self.subTest(text=bad), self.assertRaises(Malformed):
                parse(bad)


if __name__ == "__main__":
    unittest.main()
