"""A migration keeps failed jobs, shows its transfer to nobody, and sends no client back."""

import base64
import json
import signal
import unittest
from typing import Any

from harness import wait_until
from harness.client import RawClient
from harness.consumers import Reader
from harness.jetstream_cluster import Node
from harness.migration import MIGRATING, PLAIN, MigrationCase, as_user
from harness.peer import recent_go_server
from harness.reload_case import troupe_only
from harness.replica_case import Caller
from harness.route_trap import RouteTrap
from harness.server import run_binary


@troupe_only
class SlowRoute(MigrationCase):
    def before_start(self) -> None:
        trap = RouteTrap()
        self.addCleanup(trap.close)
        trap.slow_interest = b"$TROUPE.MOVED.S"
        trap.insert(self.go.nodes + self.cluster.nodes)

    def test_a_wildcard_subscriber_does_not_swallow_the_probe(self) -> None:
        nodes = self.begin()
        self.make("S", num_replicas=1)
        self.a.store("s.a", "job")
        Reader(self, nodes[0].server, ">")
        self.migrate()
        self.assertEqual((self.served_here(), self.a.bodies()), ({"S"}, {1: b"job"}))


@troupe_only
class Moves(MigrationCase):
    def work(self, stream: str, consumer: str, failing: set[int]) -> None:
        """Takes one job after the other, so that the ack floor passes the failed ones."""
        reader = self.reader(self.cluster.nodes[0])
        while not (job := reader.pull(f"{stream}.{consumer}", no_wait=True).next()).status:
            self.a.ask(job.reply, "-NAK" if job.seq in failing else "+ACK")
        wait_until(lambda: not self.a.api(f"CONSUMER.INFO.{stream}.{consumer}")["num_ack_pending"], "the last delivery")

    def test_failed_jobs_become_dead_letters(self) -> None:
        self.begin()
        a = self.a
        self.make("DEAD", num_replicas=1)
        cases = {"QUEUE": ("workqueue", 1, {1, 3}), "EVENTS": ("interest", 2, {2}), "LOG": ("limits", 2, {2, 4})}
        for name, (retention, most, failing) in cases.items():
            if retention == "interest":
                # nats-server drops the failed jobs at the front of a new one after 5 to 9 s, and of a changed one after 2 minutes.
                self.make(name)
                config = a.api(f"STREAM.INFO.{name}")["config"]
                self.assertEqual(a.api(f"STREAM.UPDATE.{name}", {**config, "retention": retention})["config"]["retention"], retention)
            else:
                self.make(name, retention=retention)
            a.consumer("W", name, max_deliver=most)
            if name == "EVENTS":
                a.consumer("FINE", name, max_deliver=most)
            for n in range(1, 5):
                a.store(f"{name.lower()}.a", f"{name} {n}")
            self.work(name, "W", failing)
        self.work("EVENTS", "FINE", set())
        wait_until(lambda: list(a.bodies("EVENTS")) == [2], "the removals")
        for text in self.migrate("--dry-run"), self.migrate():
            for name, jobs in ("QUEUE", "2 failed jobs"), ("EVENTS", "1 failed job"), ("LOG", "1 failed job"):
                self.assertRegex(text, rf"move[d]? A > {name}: .*, {jobs}")
            self.assertIn('warning A > LOG: consumer "W" may have up to 1 failed job that', text)
            self.assertEqual(text.count("warning"), 1, text)
        self.assertEqual(text.count("; compared"), 4, text)
        self.assertEqual([list(a.bodies(name)) for name in cases], [[1, 3], [2], [1, 2, 3, 4]])
        self.assertEqual(a.api("CONSUMER.INFO.EVENTS.FINE")["num_redelivered"], 0)
        for name, (_, most, _) in cases.items():
            leader = self.others(self.leader(name))[0]
            self.lead(leader, name)
            self.assertEqual(self.reader(leader).drain(f"{name}.W"), [])
            a.consumer("W", name, max_deliver=most, metadata={"troupe.dead_letter": "dead.a"})
        wait_until(lambda: sorted(a.bodies("DEAD").values()) == [b"EVENTS 2", b"LOG 4", b"QUEUE 1", b"QUEUE 3"], "the letters")

    def test_the_transfer_is_private_and_its_progress_shows(self) -> None:
        nodes = self.begin()
        secret, b = b"q8w7e6r5t4z3", Caller(self, nodes[0].server, **as_user("b"))
        for client in self.a, b:
            self.make("S", client, num_replicas=1)
            client.store("s.a", secret.decode())

        def status(node: Node) -> str:
            return str(run_binary("status", f"127.0.0.1:{node.server.monitor_port}").stdout, "utf-8")

        wait_until(lambda: "from 3 nats-servers\n           connect all clients to Troupe" in status(nodes[1]), "the advice")
        self.assertNotIn("foreign_jetstream", nodes[1].problems())
        readers = [Reader(self, node.server, ">", **as_user(user)) for node in nodes for user in ("a", "b", "sys")]
        self.migrate("--account", "A")
        self.assertIn("Starting snapshot for stream 'A > S'", self.go.log())
        for node in nodes:
            wait_until(lambda n=node: "1 of 2 streams moved" in status(n), "the progress")
        run = nodes[1].server.json("/statusz?peers=1")["migration"]["run"]
        self.assertEqual([run[key] for key in ("server", "running", "moved", "left", "failures")], ["n0", False, 1, 1, 0])

        readers.append(Reader(self, self.go.nodes[1].server, ">", **as_user("b")))
        admin = Reader(self, self.go.nodes[2].server, "$NRG.T.>", **as_user("sys"))
        text = self.migrate("--dry-run", "--force")
        self.assertRegex(text, r'warning B: .*copied by gets.* subscriber of ">" .*"gon1"')
        self.assertRegex(text, r'warning SYS: .*can be read by a subscriber of "\$NRG.T.>" .*"gon2"')
        admin.c.close()
        self.migrate("--force", at=2)
        for reader in readers:
            seen = b"".join(reader.c.read_to_fence())
            for form in secret, base64.b64encode(secret):
                self.assertFalse(form in seen, f"reader {readers.index(reader)} has got the message")
        self.assertEqual([client.bodies() for client in (self.a, b)], [{1: secret}] * 2)
        wait_until(lambda: "remove `migrate`" in status(nodes[0]), "the last step")

    def test_only_troupe_is_advertised(self) -> None:
        ports = 'websocket { listen: "127.0.0.1:-1", no_tls: true }\nleafnodes { listen: "127.0.0.1:-1" }\n'
        first, second, old = self.plan([PLAIN + ports] * 3)
        old.binary = recent_go_server() or self.skipTest("no recent Go server")
        self.addCleanup(old.kill)
        for node in first, second, old:
            node.start()

        def info(line: bytes) -> Any:
            return json.loads(line.removeprefix(b"INFO "))

        def counts() -> list[int]:
            varz = first.server.json("/varz")
            leaf = RawClient(varz["leaf"]["port"])
            self.addCleanup(leaf.close)
            return [len(urls or []) for urls in (varz.get("connect_urls"), varz.get("ws_connect_urls"), info(leaf.read_op()).get("leafnode_urls"))]

        def routes() -> set[int]:
            return {one["rid"] for one in first.server.json("/routez")["routes"] if one["remote_name"] == old.name}

        wait_until(lambda: len(routes()) == 4 and counts() == [3, 3, 3], "all addresses")
        client = self.client(first.server, protocol=1)
        before = routes()
        first.reload(MIGRATING + ports)
        wait_until(lambda: len(routes() - before) == 4, "the routes that the reload has closed")
        own = [f"127.0.0.1:{node.server.port}" for node in (first, second)]
        wait_until(lambda: sorted(info(client.read_op())["connect_urls"]) == sorted(own), "the news")
        wait_until(lambda: counts() == [2, 2, 2], "Troupe's addresses")
        first.reload(PLAIN + ports)
        first.server.signal(signal.SIGUSR2)
        while not (last := info(client.read_op())).get("ldm"):
            pass
        self.assertEqual(last["connect_urls"], own[1:])
        first.kill()


if __name__ == "__main__":
    unittest.main()
