"""How links come about and stay: balancers, handshakes, slow lines, reloads that bring or rename them."""

import json
import os
import time

from harness import Server, pub, wait_until
from harness.balancer import Balancer
from harness.cluster_case import cluster_url
from harness.jetstream import Asker
from harness.leaf_case import LeafCase, change, leaf_port, remote, troupe_only
from harness.leaf_scenarios import answer_once

ACCOUNTS = """accounts {
  A { users: [{user: a, password: pw}], exports: [{service: help, latency: {sampling: 100, subject: took}}] }
  B { users: [{user: b, password: pw}], imports: [{service: {account: A, subject: help}}] }
  FEW { users: [{user: few, password: pw}], limits { max_connections: 1 } }
  SYS { users: [{user: sys, password: pw}] }
}
system_account: SYS
"""


def route_port(server: Server) -> int:
    return int(cluster_url(server).rsplit(":", 1)[1])


class Routes(LeafCase):
    @troupe_only
    def test_servers_behind_one_address_get_all_their_routes(self) -> None:
        balancer = self.enterContext(Balancer())
        servers = [self.node([f"nats://127.0.0.1:{balancer.port}"], monitor=True) for _ in range(3)]
        balancer.serve(*map(route_port, servers))
        wait_until(lambda: [server.json("/routez")["num_routes"] for server in servers] == [8, 8, 8], "four routes for each pair")
        self.joined(*servers)

    def test_a_dialed_server_that_sends_no_info_is_stale(self) -> None:
        mute = self.listener()
        self.node([f"nats://127.0.0.1:{mute.getsockname()[1]}"],
                  cluster='ping_interval: "50ms", ping_max: 1, compression: s2_fast, authorization { timeout: 600 }')
        self.assertIn(b"Stale Connection", self.accept(mute).wait_closed())

    def test_a_message_right_behind_the_first_info_is_delivered(self) -> None:
        server = self.node()
        client = self.client(server).send("SUB foo 1\r\n").fence()
        peer = self.route_peer(server)
        self.assertTrue(peer.wire.read_info()["nonce"])
        peer.wire.send(f"CONNECT {json.dumps(peer.connect)}\r\nINFO {json.dumps(peer.introduction())}\r\nRMSG $G foo 2\r\nhi\r\n")
        client.expect("MSG foo 1 2\r\nhi\r\n")

    def test_clients_get_no_info_that_says_nothing_new(self) -> None:
        seed = self.node(cluster="no_advertise: true", monitor=True)
        watcher = self.client(seed, protocol=1)
        other = self.node([seed], cluster="no_advertise: true")
        self.joined(seed, other)
        other.stop()
        wait_until(lambda: seed.json("/routez")["num_routes"] == 0, "the server to leave")
        watcher.fence()

    def test_leaf_nodes_get_no_info_for_an_address_that_they_know(self) -> None:
        seed = self.hub('advertise: "localhost:1"', self.cluster("core"))
        watcher = self.leaf_peer(seed).join()
        for port in (1, 1, 2):
            self.joined(seed, self.hub(f'advertise: "localhost:{port}"', self.cluster("core", seed)))
        self.assertCountEqual(json.loads(watcher.line_with("INFO")[5:])["leafnode_urls"], ["localhost:1", "localhost:2"])


class LeafHandshakes(LeafCase):
    def test_a_silent_hub_has_its_first_info_timeout_and_no_more(self) -> None:
        for scheme, tls in (("nats", ""), ("nats", "tls { timeout: 600 }"), ("ws", "")):
            with self.subTest(scheme=scheme, tls=tls):
                hub = self.listener()
                self.spoke(remote(hub.getsockname()[1], f'first_info_timeout: "50ms"\n{tls}', scheme=scheme))
                waits = []
                while not waits or (min(waits) > 1 and len(waits) < 3):  # a busy machine may delay one
                    peer, began = self.accept(hub), time.monotonic()
                    peer.wait_closed()
                    waits.append(time.monotonic() - began)
                self.assertLess(min(waits), 1)

    @troupe_only
    def test_only_a_failure_of_tls_is_called_one(self) -> None:
        for options, reason in (("first_info_timeout: 60", "Client Closed"), ('first_info_timeout: "50ms"', "Read Error"),
                                ("tls { handshake_first: true }", "TLS Handshake Failure")):
            with self.subTest(reason):
                hub = self.listener()
                spoke = self.spoke(remote(hub.getsockname()[1], options))
                if reason != "Read Error":
                    self.accept(hub).close()
                spoke.wait_log(f"Leafnode connection closed: {reason}")

    def test_only_the_info_that_negotiates_may_precede_connect(self) -> None:
        plain, usual = self.hub("compression: off"), self.hub()
        info = 'INFO {"compression":"off"}\r\n'
        for hub, lines in ((plain, info), (usual, info * 2), (usual, "PING\r\n"), (usual, "what\r\n")):
            with self.subTest(lines):
                self.assertIn(b"-ERR 'Authorization Violation'", self.leaf_peer(hub).send(lines).wait_closed())
        self.leaf_peer(usual).send(info).join()


@troupe_only
class SlowLines(LeafCase):
    """The message takes eight ping intervals to cross, and any PING waits behind it."""

    QUICK = 'ping_interval: "300ms"\nping_max: 2\n'

    def crosses(self, sender: Server, receiver: Server, line: Balancer) -> None:
        source, sink = self.client(sender), self.client(receiver)
        self.listen(source, sink, "large")
        dials, body = line.connections, os.urandom(240_000)
        source.send(pub("large", body))
        self.assertTrue(sink.read_op().endswith(body + b"\r\n"))
        self.assertEqual(line.connections, dials)
        self.assertNotIn("Stale Connection", sender.log() + receiver.log())

    def line_to(self, port: int) -> Balancer:
        return self.enterContext(Balancer(rate=100_000)).serve(port)

    def test_the_receiving_leaf_node(self) -> None:
        hub = self.hub()
        line = self.line_to(leaf_port(hub))
        self.crosses(hub, self.spoke(remote(line.port), block=self.QUICK), line)

    def test_the_sending_hub_of_a_leaf_node_that_hardly_pings(self) -> None:
        hub = self.hub(self.QUICK)
        line = self.line_to(leaf_port(hub))
        self.crosses(hub, self.spoke(remote(line.port)), line)

    def test_a_route(self) -> None:
        options = self.QUICK + "pool_size: -1"
        seed = self.node(cluster=options)
        line = self.line_to(route_port(seed))
        self.crosses(seed, self.node([f"nats://127.0.0.1:{line.port}"], cluster=options), line)

    def test_a_gateway(self) -> None:
        east = self.start(config=f'gateway {{ name: east, listen: "127.0.0.1:-1"\n{self.QUICK} }}', monitor=True)
        line = self.line_to(east.json("/varz")["gateway"]["port"])
        remotes = f'gateways: [{{ name: east, url: "nats://127.0.0.1:{line.port}" }}]'
        self.crosses(self.start(config=f'gateway {{ name: west, listen: "127.0.0.1:-1", {remotes}\n{self.QUICK} }}'), east, line)


@troupe_only
class Reloads(LeafCase):
    def test_the_file_may_name_the_ports_that_the_system_chose(self) -> None:
        text = """listen: "127.0.0.1:%d", http: "127.0.0.1:%d"
            cluster { name: c, listen: "127.0.0.1:%d" }, gateway { name: c, listen: "127.0.0.1:%d" }
            leafnodes { listen: "127.0.0.1:%d" }, websocket { listen: "127.0.0.1:%d", no_tls: true }
            accounts { SYS {} }, system_account: SYS
            """

        def ports() -> tuple[int, ...]:
            v = server.json("/varz")
            return v["port"], v["http_port"], v["cluster"]["cluster_port"], v["gateway"]["port"], v["leaf"]["port"], v["websocket"]["port"]

        server = self.start(config=text % ((-1,) * 6), host=None, port=None)
        chosen = ports()
        server.reload(text % chosen + "max_payload: 2048")
        self.assertEqual((ports(), server.json("/varz")["max_payload"]), (chosen, 2048))

    def test_a_leaf_node_without_routes_takes_a_new_cluster_name(self) -> None:
        hub = self.listener()
        spoke = self.spoke(remote(hub.getsockname()[1]), more="cluster { name: before }")
        self.assertIn(b'"cluster":"before"', self.accept(hub).greet().line_with("CONNECT"))
        change(spoke, "name: before", "name: after")
        self.assertIn(b'"cluster":"after"', self.accept(hub).greet().line_with("CONNECT"))
        self.assertEqual(self.client(spoke).info["cluster"], "after")

    def first_link(self) -> tuple[Server, Server]:
        hub, spoke = self.hub(more=ACCOUNTS), self.spoke(more=ACCOUNTS)
        change(spoke, "remotes: []", f"remotes: [{remote(hub, 'account: SYS', 'sys:pw')}, {remote(hub, 'account: A', 'a:pw')}]")
        self.linked(spoke, 2)
        return hub, spoke

    def test_connections_elsewhere_count_after_the_first_link(self) -> None:
        hub, spoke = self.first_link()
        admins = self.user(hub, "sys"), self.user(spoke, "sys")
        login = 'CONNECT {"user":"few","pass":"pw","verbose":false}\r\nPING\r\n'

        def is_full() -> bool:
            """The hub closes its client if the other one was too early, so each try has a new one."""
            with self.raw(hub) as first, self.raw(spoke) as second:
                first.read_info()
                first.send(login).read_op()
                self.reaches(*admins, "behind.the.count")
                second.read_info()
                return b"maximum account active" in second.send(login).read_op()

        wait_until(is_full, "the limit of both servers together")

    def test_latency_names_a_responder_elsewhere_after_the_first_link(self) -> None:
        hub, spoke = self.first_link()
        service, watcher = self.user(hub, "a"), self.user(spoke, "a").send("SUB took 1\r\n").fence()
        self.reaches(self.user(hub, "sys"), self.user(spoke, "sys"), "x")
        self.listen(self.user(spoke, "a"), service, "help")
        answer_once(service, self.user(spoke, "b"), "help")
        event = json.loads(Asker.parts(watcher.read_op())[1])
        self.assertEqual(event["responder"]["server"], hub.json("/varz")["server_name"])


class Events(LeafCase):
    def test_a_server_with_gateways_announces_leaf_nodes(self) -> None:
        hub = self.hub(more=ACCOUNTS + 'gateway { name: east, listen: "127.0.0.1:-1" }')
        admin = self.user(hub, "sys").send("SUB $SYS.ACCOUNT.A.LEAFNODE.CONNECT 1\r\n").fence()
        self.spoke(remote(hub, login="a:pw"))
        event = json.loads(Asker.parts(admin.read_op())[1])
        self.assertEqual((list(event), event["acc"], event["server"]["cluster"]), (["server", "acc"], "A", "east"))
