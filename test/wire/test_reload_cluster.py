"""Each option of the cluster block is changed by SIGHUP while messages flow."""

import contextlib
import json
import re
import unittest

from harness import Closed, RawClient, Server, free_port, wait_until
from harness.certificates import Certificate, client_context
from harness.cluster_case import ClusterCase, cluster_url
from harness.reload_case import ReloadOptionCase
from harness.route_peer import RoutePeer
from harness.tls_case import CA, SERVER


def block(more: str = "", listen: str = "127.0.0.1:-1", name: str = "west") -> str:
    return f'cluster {{ name: {name}, listen: "{listen}"\n{more}\n}}\n'


def route_port(server: Server) -> int:
    return int(server.ports["cluster"][0].rsplit(":", 1)[1])


class Cluster(ReloadOptionCase, ClusterCase):
    block = "cluster"

    def peer(self, server: Server, **options: str) -> RoutePeer:
        peer = RoutePeer(route_port(server), **options)
        self.addCleanup(peer.close)
        return peer

    def stays(self, after: str, what: str) -> None:
        with self.running(block()) as t:
            t.refused(after, f"config reload not supported for cluster {what}: old=")

    def test_name(self) -> None:
        with self.running(block()) as t:
            here, there = self.joined(t.server, self.node([t.server]))
            t.reload(block(name="east"))
            wait_until(lambda: t.info()["cluster"] == "east", "the new name")
            self.assertEqual(t.varz()["cluster"]["name"], "east")
            self.reaches(here, there, "old.routes.stay")
            self.peer(t.server, cluster="east").join()
            self.assertIn(b"does not match", self.peer(t.server).hello().wire.wait_closed())

    def test_host(self) -> None:
        self.stays(block(listen="127.0.0.2:-1"), "host")

    def test_port(self) -> None:
        self.stays(block(listen=f"127.0.0.1:{free_port()}"), "port")

    test_listen = test_port

    def test_routes(self) -> None:
        other = self.node()
        with self.running(block()) as t:
            t.reload(block(f'routes: ["{cluster_url(other)}"]'))
            here, there = self.joined(t.server, other)
            there.send("SUB apart 1\r\n").fence()
            self.reaches(here, there, "apart.known")
            here.send("SUB inbox 1\r\n").fence()
            t.reload(block())
            wait_until(lambda: here.send("PUB apart inbox 0\r\n\r\n").read_to_fence(), "the servers to part")

    def test_authorization(self) -> None:
        def login(password: str) -> str:
            return block(f"authorization {{ user: east, password: {password} }}")

        with self.running(login("before")) as t:
            old = self.peer(t.server, user="east", **{"pass": "before"}).join()
            t.reload(login("after"))
            old.wire.wait_closed()
            refused = self.peer(t.server, user="east", **{"pass": "before"}).hello()
            self.assertIn(b"-ERR 'Authorization Violation'", refused.wire.wait_closed())
            self.peer(t.server, user="east", **{"pass": "after"}).join()

    def test_tls(self) -> None:
        def shown() -> bytes:
            with RawClient(route_port(t.server)) as peer:
                peer.start_tls(client_context(CA, SERVER))
                peer.read_info()
                return peer.sock.getpeercert(binary_form=True)

        def config(certificate: Certificate) -> str:
            return block(f'tls {{ ca_file: "{CA.file}", {certificate.config} }}')

        renewed = CA.issue("renewed")
        with self.running(block()) as t:
            t.reload(config(SERVER))
            self.assertEqual(shown(), SERVER.der())
            route = self.node([cluster_url(t.server)], cluster=f'tls {{ ca_file: "{CA.file}", {SERVER.config} }}')
            here, there = self.joined(t.server, route)
            t.reload(config(renewed))
            self.assertEqual(shown(), renewed.der())
            self.reaches(here, there, "old.routes.stay")
            t.refused(config(Certificate("/nowhere", "/nowhere")), ".*open /nowhere: no such file or directory")

    def test_permissions(self) -> None:
        subjects = 'permissions {{ import: "in.{0}", export: {{ allow: "out.>", deny: "out.{0}" }} }}'
        with self.running(block(subjects.format("a"))) as t:
            peer, client = self.peer(t.server).hello(), self.client(t.server)
            client.send("SUB in.a 1\r\nSUB in.b 2\r\n").fence()
            self.assertEqual(peer.next_line(), b"RS+ $G in.a\r\n")
            peer.wire.send("RS+ $G out.a\r\nRS+ $G out.b\r\nRS+ $G out.c\r\nPING\r\n")
            self.assertEqual(peer.next_line(), b"PONG\r\n")
            t.reload(block(subjects.format("b")))
            told = json.loads(peer.next_line().removeprefix(b"INFO "))
            self.assertEqual((told["import"], told["export"]), ({"allow": ["in.b"]}, {"allow": ["out.>"], "deny": ["out.b"]}))
            self.assertEqual({peer.next_line(), peer.next_line()}, {b"RS+ $G in.b\r\n", b"RS- $G in.a\r\n"})
            peer.wire.send("RS+ $G out.a\r\nPING\r\n")  # as servers do that have heard of it
            self.assertEqual(peer.next_line(), b"PONG\r\n")
            client.send("PUB out.b 0\r\n\r\nPUB out.c 0\r\n\r\nPUB out.a 0\r\n\r\n").fence()
            self.assertEqual([peer.next_line() for _ in range(4)],
                             [b"RMSG $G out.c 0\r\n", b"\r\n", b"RMSG $G out.a 0\r\n", b"\r\n"])

    def test_advertise(self) -> None:
        with self.running(block()) as t:
            t.reload(block("advertise: there.example:7777"))
            info = self.peer(t.server).wire.read_info()
            self.assertEqual((info["host"], info["port"], info["ip"]),
                             ("there.example", 7777, "nats-route://there.example:7777/"))
            t.refused(block('advertise: "a:b:c"'), "invalid Cluster.Advertise value of a:b:c")

    def test_no_advertise(self) -> None:
        with self.running(block()) as t:
            self.peer(t.server).hello(connect_urls=["10.0.0.1:4222"])
            client = self.client(t.server, protocol=1)
            wait_until(lambda: "10.0.0.1:4222" in self.raw(t.server).read_info().get("connect_urls", []), "the address")
            t.reload(block("no_advertise: true"))
            wait_until(lambda: "connect_urls" not in self.raw(t.server).read_info(), "no address")
            client.close()

    def test_compression(self) -> None:
        with self.running(block("compression: s2_fast")) as t:
            other = self.node([t.server])
            here, there = self.joined(t.server, other)
            t.reload(block("compression: s2_best"))  # the route stays
            self.reaches(here, there, "still")
            self.assertNotIn("Router connection closed", other.log())
            t.reload(block("compression: off"))
            other.wait_log("Router connection closed")
            self.assertEqual(self.peer(t.server).wire.read_info()["compression"], "off")
            self.reaches(here, there, "again")

    def pings(self, more: str) -> int:
        """How many come to a peer that does not answer, until it is given up."""
        with self.running(block()) as t:
            t.reload(block(more))
            peer, seen = self.peer(t.server).hello(), 0
            with contextlib.suppress(Closed):
                while True:
                    seen += peer.wire.read_line() == b"PING\r\n"
            t.server.wait_log("Stale Connection")
        return seen

    def test_ping_max(self) -> None:
        few, more = (self.pings(f'ping_interval: "100ms", ping_max: {n}') for n in (1, 4))
        self.assertEqual(more - few, 3)

    test_ping_interval = test_ping_max  # 30 s by default

    def test_write_deadline(self) -> None:
        with self.running(block()) as t:
            t.reload(block('write_deadline: "200ms", write_timeout: close'))
            self.peer(t.server).hello().wire.send("RS+ $G flood\r\n")
            client = self.client(t.server)
            payload = "x" * 500_000

            def given_up() -> bool:
                client.send(f"PUB flood {len(payload)}\r\n{payload}\r\n").fence()
                return "Slow Consumer (Write Deadline)" in t.server.log()

            wait_until(given_up, "the peer that does not read to be given up")

    test_write_timeout = test_write_deadline  # a route is not closed by default

    def dials(self, more: str, count: int) -> list[float]:
        """When a server that a peer told of, and where nobody listens, was dialed: seconds."""
        with self.running(block()) as t:
            t.reload(block(more) + "connect_error_reports: 1\n")
            peer = self.peer(t.server).hello()
            port = free_port()
            peer.send_info(server_id="third", server_name="third", ip=f"nats-route://127.0.0.1:{port}/")
            tried = re.compile(rf"(\d+):(\d+):(\d+\.\d+) \[ERR\] Error trying to connect to route .*:{port}\b")
            wait_until(lambda: len(tried.findall(t.server.log())) >= count, f"{count} dials")
            return [int(h) * 3600 + int(m) * 60 + float(s) for h, m, s in tried.findall(t.server.log())]

    def test_pool_size(self) -> None:
        with self.running(block("pool_size: 2")) as t:
            peer = self.peer(t.server).hello(route_pool_size=2)
            t.reload(block("pool_size: 4"))
            peer.wire.wait_closed()
            self.assertEqual(self.peer(t.server).wire.read_info()["route_pool_size"], 4)

    def test_accounts(self) -> None:
        accounts = "accounts { A { users: [{user: a, password: pw}] } }\nno_auth_user: a\n"
        with self.running(accounts + block()) as t:
            def dedicated() -> bytes:
                return self.peer(t.server).hello(route_pool_size=3, route_account="A").wire.wait_closed()

            self.assertIn(b"No route for account", dedicated())
            t.reload(accounts + block("accounts: [A]"))
            self.peer(t.server).join(route_pool_size=3, route_account="A")

    def test_connect_backoff(self) -> None:
        first, second, third = self.dials("connect_backoff: true", 3)
        self.assertGreater((third - second) % 86400, 1.5 * ((second - first) % 86400))

    def test_connect_retries(self) -> None:
        with self.running(block()) as t:
            t.reload(block("connect_retries: 1") + "connect_error_reports: 1\n")
            peer = self.peer(t.server).hello()
            port, later = free_port(), free_port()
            peer.send_info(server_id="third", server_name="third", ip=f"nats-route://127.0.0.1:{port}/")
            wait_until(lambda: t.server.log().count(f":{port}: ") == 2, "two dials")
            peer.send_info(server_id="fourth", server_name="fourth", ip=f"nats-route://127.0.0.1:{later}/")
            wait_until(lambda: t.server.log().count(f":{later}: ") == 2, "two dials of another")
            self.assertEqual(t.server.log().count(f":{port}: "), 2)


class Compression(ReloadOptionCase, ClusterCase):
    block = "compression"

    def test_rtt_thresholds(self) -> None:
        never = 'compression { mode: s2_auto, rtt_thresholds: ["1h", "2h"] }'
        with self.running(block(never)) as t:
            self.joined(t.server, self.node([t.server], cluster=never))

            def modes() -> set[str]:
                return {route["compression"] for route in t.server.json("/routez")["routes"]}

            wait_until(lambda: modes() == {"s2_uncompressed"}, "routes that are too short to compress")
            t.reload(block('compression { mode: s2_auto, rtt_thresholds: ["0s", "1ns"] }'))
            wait_until(lambda: "s2_uncompressed" not in modes(), "routes that count as long")

    test_mode = test_rtt_thresholds


class Dials(ReloadOptionCase, ClusterCase):
    """Which failed dials of other servers are errors in the log; all others are debug lines."""

    block = ""

    def levels(self, server: Server, count: int) -> list[str]:
        """Of the last dials in a row that failed."""
        found = re.compile(r"\[(ERR|DBG)\] Error trying to connect to route \(attempt (\d+)\)")
        dials = wait_until(lambda: (seen := found.findall(server.log())) and int(seen[-1][1]) >= count and seen, f"{count} dials")
        return [level for level, _ in dials[-count:]]

    def test_connect_error_reports(self) -> None:
        block = f'cluster {{ name: west, listen: "127.0.0.1:-1", routes: ["nats://127.0.0.1:{free_port()}"] }}\n'
        with self.running(block, "-D") as t:
            t.reload(block + "connect_error_reports: 2\n")
            self.assertEqual(self.levels(t.server, 3), ["ERR", "ERR", "DBG"])

    def test_reconnect_error_reports(self) -> None:
        other = self.node()
        block = f'cluster {{ name: west, listen: "127.0.0.1:-1", routes: ["{cluster_url(other)}"] }}\n'
        with self.running(block, "-D") as t:
            t.reload(block + "reconnect_error_reports: 3\n")
            self.joined(t.server, other)
            other.kill()
            self.assertEqual(self.levels(t.server, 3), ["ERR", "DBG", "ERR"])


if __name__ == "__main__":
    unittest.main()
