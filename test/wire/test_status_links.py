"""Leaf nodes, gateways and the JetStream of peers in /statusz, its problems and its metrics."""

import json
import socket
import tempfile
import unittest

from harness import Server, free_port, pub, wait_until
from harness.cluster_case import cluster_url
from harness.leaf_case import remote
from harness.peer import recent_go_server
from harness.status_case import StatusCase, metric, problems


class Links(StatusCase):
    def up_and_down(self, kind: str, near_config: str, far_config: str) -> None:
        """The peer is called "far"."""
        far = Server(config=far_config)
        self.addCleanup(far.kill)
        near = self.start(config=near_config, monitor=True)
        self.client(far).send("SUB a 1\r\n").fence()
        wait_until(lambda: [(x["kind"], x["peer"], x["state"]) for x in near.json("/statusz?links=1")["links"]] == [(kind, "far", "up")], "the link")
        sender = self.client(near)

        def traffic_counts() -> bool:
            sender.send(pub("a", "x" * 100000)).fence()
            return metric(near, "troupe_link_sent_bytes", kind=kind, peer="far") >= 100000

        wait_until(traffic_counts, "traffic on the link")
        self.assertEqual(near.json("/statusz")["problems"], [])
        far.kill()
        down = self.problem(near, "link_down")
        self.assertEqual(down["title"], f'The {kind} link to "far" is down')
        self.assertIn("127.0.0.1:", down["reason"])
        self.assertNotIn(b"link-secret", near.http("/statusz?links=1")[2])
        self.assertEqual(self.problem(near, "link_lost")["count"], 1)
        self.assertEqual(metric(near, "troupe_link_up", kind=kind, peer="far"), 0)

    def test_leaf_node(self) -> None:
        address = f"127.0.0.1:{free_port()}"
        self.up_and_down("leafnode", f'leafnodes {{ remotes: [{{url: "nats://u:link-secret@{address}"}}] }}',
                         f'server_name: far\nleafnodes {{ listen: "{address}", authorization {{ user: u, password: link-secret }} }}')

    def test_gateway(self) -> None:
        address = f"127.0.0.1:{free_port()}"
        self.up_and_down("gateway", f'gateway {{ name: near, listen: "127.0.0.1:-1", gateways: [{{name: far, url: "nats://u:link-secret@{address}"}}] }}',
                         f'gateway {{ name: far, listen: "{address}", authorization {{ user: u, password: link-secret }} }}')

    def test_a_peer_that_has_dialed_first_keeps_its_name(self) -> None:
        address = f"127.0.0.1:{free_port()}"
        near = self.node([f"nats://{address}"], monitor=True)
        far = Server(config=f'server_name: far\ncluster {{ name: west, listen: "{address}", routes: ["{cluster_url(near)}"] }}')
        self.addCleanup(far.kill)
        wait_until(lambda: [(x["peer"], x["state"]) for x in near.json("/statusz?links=1")["links"]] == [("far", "up")], "one link")
        far.kill()
        self.assertEqual(self.problem(near, "link_down")["link"], "far")


class RouteLosses(StatusCase):
    def config(self, route: str = "") -> str:
        return f'server_name: near\ncluster {{ name: west, listen: "127.0.0.1:-1", pool_size: -1, compression: off, routes: [{route}] }}'

    def setUp(self) -> None:
        super().setUp()
        self.listener = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        self.listener.settimeout(30)
        self.dialing = self.config(f'"nats://127.0.0.1:{self.listener.getsockname()[1]}"')
        self.near = self.start(config=self.dialing, monitor=True)

    def accept(self, confirm: bool = True) -> socket.socket:
        """Plays the server "far" up to the first PING of the next route."""
        route = self.enterContext(self.listener.accept()[0])
        route.settimeout(30)
        info = {"server_id": "id-of-far", "server_name": "far", "cluster": "west", "proto": 2, "port": self.listener.getsockname()[1]}
        route.sendall(f"INFO {json.dumps(info)}\r\n".encode())
        with route.makefile("rb") as lines:
            self.assertIn(b"PING\r\n", lines)
            if confirm:
                route.sendall(b"PONG\r\nPING\r\n")
                self.assertIn(b"PONG\r\n", lines)
        return route

    def losses_after_redial(self) -> float:
        self.accept()
        return metric(self.near, "troupe_route_losses", peer="far")

    def test_a_route_that_breaks_is_lost(self) -> None:
        self.accept().close()
        self.assertEqual(self.losses_after_redial(), 1)

    def test_a_duplicate_that_the_peer_closes_is_not_lost(self) -> None:
        self.accept(confirm=False).close()
        self.assertEqual(self.losses_after_redial(), 0)

    def test_a_route_that_times_out_before_its_first_pong_is_lost(self) -> None:
        refused = self.accept(confirm=False)
        self.near.reload(self.dialing.replace("pool_size", 'ping_interval: "1s", pool_size'))  # for the next route
        refused.close()
        self.accept(confirm=False)
        self.assertEqual(self.losses_after_redial(), 1)

    def test_a_route_that_a_reload_removes_is_not_lost(self) -> None:
        route = self.accept()
        self.near.reload(self.config())
        while route.recv(65536):
            pass
        route.close()
        self.near.reload(self.dialing)
        self.assertEqual(self.losses_after_redial(), 0)
        self.assertEqual(problems(self.near, "link_lost"), [])


class SecondJetStream(StatusCase):
    def jetstream(self, domain: str = "") -> str:
        return f'jetstream {{ store_dir: "{self.enterContext(tempfile.TemporaryDirectory())}"\n{domain and "domain: " + domain}\n}}'

    def comes_and_goes(self, kind: str, severity: str, remedy: str, **second: str) -> None:
        one = self.node(name="one", more=self.jetstream(), monitor=True)
        plain = self.node([one], monitor=True)
        wait_until(lambda: plain.json("/statusz").get("jetstream_peers") == ["one"], "the peer with JetStream")
        self.assertEqual(problems(one, kind) + problems(plain, kind), [])
        two = self.node([one], name="two", **second)
        found = self.problem(one, kind)
        self.assertEqual((found["severity"], found["title"], found["link"]), (severity, 'JetStream also runs on "two"', "two"))
        self.assertIn(remedy, found["reason"])
        two.kill()
        wait_until(lambda: problems(one, kind, "resolved"), "the end of the problem")
        self.assertEqual(problems(one, kind), [])

    def test_of_troupe_that_cannot_replicate(self) -> None:
        self.comes_and_goes("second_jetstream", "critical", "the same jetstream { domain }", more=self.jetstream("apart"))

    def test_of_nats_server(self) -> None:
        self.comes_and_goes("foreign_jetstream", "warning", "nats-server", more=self.jetstream(),
                            binary=recent_go_server() or self.skipTest("no recent Go server"))

    def test_of_another_domain(self) -> None:
        one = self.node(more=self.jetstream("a"), monitor=True)
        self.node([one], name="two", more=self.jetstream("b"))
        self.assertIn("domains do not separate", self.problem(one, "second_jetstream")["reason"])

    def test_of_a_leaf_node_in_the_same_domain(self) -> None:
        system = "accounts { SYS { users: [{user: s, password: p}] } }\nsystem_account: SYS\n"
        hub = self.start(config=f'server_name: hub\n{system}{self.jetstream()}\nleafnodes {{ listen: "127.0.0.1:-1" }}', monitor=True)
        config = f'server_name: edge\n{system}leafnodes {{ remotes: [{remote(hub, "account: SYS", login="s:p")}] }}\n'
        edge = Server(config=config + self.jetstream(), monitor=True)
        self.addCleanup(edge.kill)
        found = self.problem(edge, "hub_not_extended")
        self.assertEqual((found["severity"], found["link"]), ("warning", "hub"))
        self.assertIn("extension_hint: no_extend", found["advice"])
        self.assertEqual(self.problem(hub, "hub_not_extended")["link"], "edge")
        self.assertEqual(problems(hub, "second_jetstream") + problems(edge, "second_jetstream"), [])

    def test_of_a_leaf_node_is_none(self) -> None:
        system = "accounts { SYS { users: [{user: s, password: p}] } }\nsystem_account: SYS\n"
        hub = self.node(more=system + self.jetstream("hub") + '\nleafnodes { listen: "127.0.0.1:-1" }', monitor=True)
        watcher = self.client(hub, user="s", **{"pass": "p"})
        watcher.send("SUB $SYS.SERVER.*.STATSZ 1\r\n").fence()
        remotes = remote(hub, "account: SYS", login="s:p")
        edge = Server(config=f"server_name: edge\n{system}{self.jetstream('edge')}\nleafnodes {{ remotes: [{remotes}] }}")
        self.addCleanup(edge.kill)
        while b'"name":"edge"' not in watcher.read_op():
            pass  # the hub's own
        self.assertNotIn("jetstream_peers", hub.json("/statusz"))
        self.assertEqual(problems(hub, "second_jetstream"), [])


if __name__ == "__main__":
    unittest.main()
