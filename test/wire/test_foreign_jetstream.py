"""JetStream on Troupe beside JetStream that it does not replicate with: each side serves its own clients, once."""

import json
import unittest

from harness import Server, free_port, pub, wait_until
from harness.gateway_case import GatewayCase
from harness.jetstream import Asker, StreamCase
from harness.peer import recent_go_server
from harness.reload_case import troupe_only
from harness.route_peer import RoutePeer
from harness.status_case import problems

TROUPE = {"go": "troupe 1"}
SYSTEM = "accounts { $SYS { users: [{user: sys, password: p}] } }\n"


class Case(GatewayCase, StreamCase):
    def jetstream(self, more: str = "") -> str:
        return f'jetstream {{ store_dir: "{self.folder()}"\n{more}\n}}\n'

    def go(self) -> str:
        return recent_go_server() or self.skipTest("no recent Go server")

    def go_cluster(self, troupe_routes: list[Server]) -> list[Server]:
        """Three with JetStream that list each other and these, once they have a meta leader."""
        ports = [free_port() for _ in range(3)]
        routes = json.dumps([f"nats://127.0.0.1:{port}" for port in ports] + [s.ports["cluster"][0] for s in troupe_routes])
        servers = []
        for port in ports:
            servers.append(Server(binary=self.go(), monitor=True, config=(
                f'server_name: go-{port}\n{self.jetstream()}cluster {{ name: west, listen: "127.0.0.1:{port}", routes: {routes} }}')))
            self.addCleanup(servers[-1].kill)
        wait_until(lambda: all(s.json("/jsz").get("meta_cluster", {}).get("leader") for s in servers), "a meta leader", deadline=60)
        return servers

    def served(self, server: Server) -> Asker:
        a = Asker(self, server)
        wait_until(lambda: b'"streams"' in a.ask("$JS.API.INFO")[1], "JetStream's first answer", deadline=30)
        return a

    def streams_seen_from(self, server: Server, *others: Server) -> list[list[str]]:
        """All answers to 50 requests, up to a message from each other server that follows its answers."""
        c = self.client(server)
        c.send("SUB answer 1\r\n").fence()
        c.send(pub("$JS.API.STREAM.NAMES", "", "answer") * 50)
        answers = [c.read_op() for _ in range(50)]
        end = f"end.{server.port}"  # no earlier client's subscription may stand in for this one
        c.send(f"SUB {end} 2\r\n").fence()
        for other in others:
            asker = Asker(self, other)
            asker.ask("$JS.API.STREAM.NAMES")
            wait_until(lambda asker=asker: not asker.c.send(pub(end, "", "_INBOX.a.0")).read_to_fence(), "the way to the client")
            while (op := c.read_op()).split()[1] != end.encode():
                answers.append(op)
        return [json.loads(Asker.parts(op)[1]).get("streams") for op in answers]


@troupe_only
class BesideNatsServer(Case):
    def test_a_new_go_cluster_elects_its_leader_and_each_side_serves_its_clients(self) -> None:
        troupe = self.node(name="troupe", more=self.jetstream(), monitor=True)
        go = self.go_cluster([troupe])
        plain = self.node([go[0]], binary=self.go())
        self.joined(troupe, go[0], plain)
        self.assertEqual(go[0].json("/jsz")["meta_cluster"]["cluster_size"], 3)
        self.served(troupe).create("T")
        self.served(go[0]).create("G", num_replicas=3)
        self.assertEqual(self.streams_seen_from(troupe, *go), [["T"]] * 50)
        self.assertEqual(self.streams_seen_from(go[1], troupe), [["G"]] * 50)
        self.served(plain)
        self.assertEqual(self.streams_seen_from(plain, troupe), [["G"]] * 50)
        self.assertEqual(Asker(self, go[2]).publish("T", "x")["stream"], "T")
        found = wait_until(lambda: problems(troupe, "foreign_jetstream"), "the problem", deadline=30)
        self.assertEqual(found[0]["severity"], "warning")
        self.assertEqual(problems(troupe, "second_jetstream"), [])
        troupe.wait_log("Troupe does not replicate with nats-server")

    def test_clients_of_a_plain_go_node_get_one_answer(self) -> None:
        troupe = self.node(more=self.jetstream())
        plain = self.node([troupe], binary=self.go())
        self.joined(troupe, plain)
        self.served(troupe).create("T")
        self.served(plain)
        self.assertEqual(self.streams_seen_from(plain, troupe), [["T"]] * 50)

    def test_behind_a_gateway(self) -> None:
        troupe = self.member("east", more=SYSTEM + self.jetstream())
        ports = [free_port(), free_port()]
        routes = json.dumps([f"nats://127.0.0.1:{port}" for port in ports])
        go = [self.member("west", [troupe], binary=self.go(),
                          more=f'{SYSTEM}{self.jetstream()}cluster {{ name: west, listen: "127.0.0.1:{port}", routes: {routes} }}')
              for port in ports]
        wait_until(lambda: all(s.json("/jsz").get("meta_cluster", {}).get("leader") for s in go), "a meta leader", deadline=60)
        self.served(troupe).create("T")
        self.served(go[0]).create("G")
        self.assertEqual(self.streams_seen_from(troupe, *go), [["T"]] * 50)
        self.assertEqual(self.streams_seen_from(go[0], troupe), [["G"]] * 50)


@troupe_only
class WithoutALink(Case):
    """Servers that hear of each other's JetStream in the system account alone."""

    def test_those_of_a_super_cluster_replicate_and_log_no_error(self) -> None:
        ports = {"west": free_port(), "east": free_port()}
        listed = ", ".join(f'{{name: {name}, url: "nats://127.0.0.1:{port}"}}' for name, port in ports.items())

        def start(name: str, cluster: str, port: int, *routes: Server, more: str = "") -> Server:
            return self.enterContext(Server(monitor=True, config=(
                f'server_name: {name}\n{SYSTEM}system_account: "$SYS"\n{self.jetstream()}{more}\n'
                f'cluster {{ name: {cluster}, listen: "127.0.0.1:-1", routes: {json.dumps([s.ports["cluster"][0] for s in routes])} }}\n'
                f'gateway {{ name: {cluster}, listen: "127.0.0.1:{port}", gateways: [{listed}] }}')))

        w0, e0 = start("w0", "west", ports["west"]), start("e0", "east", ports["east"])
        wait_until(lambda: all(s.json("/gatewayz")["outbound_gateways"] for s in (w0, e0)), "the gateways")
        w1, e1 = start("w1", "west", -1, w0, more='leafnodes { listen: "127.0.0.1:-1" }'), start("e1", "east", -1, e0)
        for server in (w1, e1):
            system = Asker(self, server, user="sys", **{"pass": "p"})
            subject = f"$SYS.REQ.SERVER.{server.json('/varz')['server_id']}.STATSZ"
            wait_until(lambda a=system, s=subject: a.publish(s)["statsz"]["active_servers"] == 4, "word of all servers")
            wait_until(lambda s=server: s.http("/healthz")[0] == 200, "a vote in the meta group")
        self.served(w1).create("S", num_replicas=2, placement={"cluster": "east"})
        self.assertEqual(Asker(self, w1).publish("S")["seq"], 1)
        self.assertNotIn("NOT replicated", w1.log() + e1.log())

    def test_a_leaf_node_in_the_same_domain_is_an_error(self) -> None:
        port = free_port()
        common = SYSTEM + 'system_account: "$SYS"\n'
        hub = self.enterContext(Server(config=f'{common}{self.jetstream()}leafnodes {{ listen: "127.0.0.1:{port}" }}'))
        self.enterContext(Server(config=f'{common}{self.jetstream()}'
                                        f'leafnodes {{ remotes: [{{url: "nats://sys:p@127.0.0.1:{port}", account: "$SYS"}}] }}'))
        hub.wait_log("Give each side of a leaf connection")


@troupe_only
class AtTheWire(Case):
    def join(self, server: Server, **info: object) -> tuple[RoutePeer, dict[str, object], list[bytes]]:
        """The peer, the server's INFO, and its interest in the API."""
        peer = self.route_peer(server)
        told = peer.wire.read_info()
        peer.wire.send(f"CONNECT {json.dumps(peer.connect)}\r\n")
        peer.send_info(**info)
        return peer, told, [line for line in peer.lines_to_fence() if b" $JS.API." in line]

    def test_which_peers_hear_of_the_api(self) -> None:
        raft = {**TROUPE, "troupe_jetstream": "on", "troupe_raft": 1}
        for info, hears in [({}, True), ({"jetstream": True}, False), ({"jetstream": True, "domain": "here"}, False),
                            ({"jetstream": True, "domain": "there"}, True), ({**raft, "domain": "here"}, True), (raft, False),
                            ({**TROUPE, "troupe_jetstream": "on", "domain": "here"}, False),
                            ({**TROUPE, "troupe_jetstream": "off"}, True)]:
            with self.subTest(info=info):
                _, told, interest = self.join(self.node(more=self.jetstream("domain: here")), **info)
                self.assertEqual((told.get("jetstream"), told["troupe_raft"], told["domain"]), (None, 1, "here"))
                self.assertEqual(bool(interest), hears)

    def test_no_request_crosses(self) -> None:
        server = self.node(more=self.jetstream())
        peer = self.join(server, jetstream=True)[0]
        peer.wire.send("RS+ $G $JS.API.DIRECT.GET.S\r\nRS+ $G $JS.*.INFO\r\nRS+ $G answer\r\nRS+ $G end\r\nRMSG $G $JS.API.INFO answer 0\r\n\r\n")
        peer.lines_to_fence()
        a = Asker(self, server)
        self.assertIn(b" 503", a.ask("$JS.API.DIRECT.GET.S")[0])
        self.assertIn("streams", a.api("INFO"))
        a.c.send(pub("end"))
        self.assertEqual(peer.line_with("RMSG $G")[2], "end")

    def test_a_reload_that_switches_jetstream_on_is_announced(self) -> None:
        for links in ('cluster { name: west, listen: "127.0.0.1:%d", routes: ["nats://127.0.0.1:%d"] }',
                      'gateway { name: NAME, listen: "127.0.0.1:%d", gateways: [{name: OTHER, url: "nats://127.0.0.1:%d"}] }'):
            with self.subTest(links=links):
                ports = free_port(), free_port()
                one = Server(config="server_name: one\n" + self.jetstream("domain: apart")
                             + (links % ports).replace("NAME", "a").replace("OTHER", "b"))
                self.addCleanup(one.kill)
                config = "server_name: two\n" + (links % ports[::-1]).replace("NAME", "b").replace("OTHER", "a") + "\n"
                two = Server(config=config)
                self.addCleanup(two.kill)
                self.joined(one, two)
                two.reload(config + self.jetstream())
                one.wait_log("set the same jetstream { domain }")
                two.wait_log("set the same jetstream { domain }")
                self.served(two).create("B")
                self.served(one).create("A")
                self.assertEqual(self.streams_seen_from(one, two), [["A"]] * 50)
                self.assertEqual(self.streams_seen_from(two, one), [["B"]] * 50)


if __name__ == "__main__":
    unittest.main()
