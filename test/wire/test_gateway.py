"""The topology of a super-cluster: handshake, discovery, gossip, retries, reload and lame duck mode."""

import base64
import signal

from harness import pub, wait_until
from harness.client import RawClient
from harness.gateway_case import GatewayCase, GatewayPeer, GatewayPort
from harness.peer import go_server
from harness.server import is_troupe, server_binary

GLOBAL = base64.b64encode(b"$G").decode()


class Handshake(GatewayCase):
    def test_the_info_of_the_port(self) -> None:
        west = self.member("west")
        info, address = self.gateway_peer(west).wire.read_info(), f"127.0.0.1:{west.gateway_port}"
        self.assertEqual({key: value for key, value in info.items() if key.startswith("gateway")},
                         {"gateway": "west", "gateway_url": address, "gateway_urls": [address], "gateway_nrp": True,
                          "gateway_iom": True})
        self.assertEqual(self.client(west).info["cluster"], "west")

    def test_a_port_in_use_ends_the_start(self) -> None:
        with self.assertRaisesRegex(AssertionError, "(?s)ended with 1 .*Error listening on gateway port"):
            self.start(config=f'gateway {{ name: west, listen: "{GatewayPort(self, "other").address}" }}')

    def test_advertise(self) -> None:
        proxy = GatewayPort(self, "west")
        west = self.member("west", gateway=f'advertise: "{proxy.address}"')
        self.assertEqual(self.gateway_peer(west).wire.read_info()["gateway_urls"], [proxy.address])

    def test_the_connect_of_an_outbound_connection(self) -> None:
        far = GatewayPort(self, "far")
        west = self.member("west", [far])
        login = far.accept().welcome().login
        self.assertEqual((login["gateway"], login["name"]), ("west", west.json("/varz")["server_id"]))

    def test_an_account_is_switched_to_interest_only_before_its_interest(self) -> None:
        west = self.member("west")
        client = self.client(west).send("SUB early 1\r\n").fence()
        peer = self.gateway_peer(west)
        peer.hello()
        before = b"".join(iter(peer.next_line, b"RS+ $G early\r\n"))
        self.assertIn(f'"gateway_cmd":2,"gateway_cmd_payload":"{GLOBAL}"'.encode(), before)
        client.send("SUB work q 2\r\n")
        self.assertEqual(peer.line_with("RS+ $G work"), ["RS+", "$G", "work", "q", "1"])
        client.send("UNSUB 1\r\n")
        self.assertEqual(peer.line_with("RS- $G"), ["RS-", "$G", "early"])


class InterestModes(GatewayCase):
    def sent(self, client: RawClient, peer: GatewayPeer, lines: str = "") -> set[str]:
        """The subjects among a, b.1 and b.2 that cross the gateway after the peer's `lines`."""
        peer.wire.send(lines)
        peer.lines_to_fence()
        client.send(pub("a") + pub("b.1") + pub("b.2")).fence()
        return {line.split()[2].decode() for line in peer.lines_to_fence() if line.startswith(b"RMSG $G")}

    def pair(self, **info: bool) -> tuple[RawClient, GatewayPeer]:
        far = GatewayPort(self, "far")
        self.west = self.member("west", [far], more="reactors: 1" if is_troupe(server_binary()) else "")
        return self.client(self.west), far.accept().welcome(**info)

    def test_nothing_is_sent_without_interest(self) -> None:
        self.assertEqual(self.sent(*self.pair()), set())

    def test_optimistic_mode(self) -> None:
        client, peer = self.pair(gateway_iom=False)
        self.assertEqual(self.sent(client, peer), {"a", "b.1", "b.2"})
        self.assertEqual(self.sent(client, peer, "A- $G\r\n"), set())
        self.assertEqual(self.sent(client, peer, "A+ $G\r\nRS- $G b.1\r\nRS- $G b.2\r\n"), {"a"})
        (account,) = self.west.json("/gatewayz?acc_name=$G")["outbound_gateways"]["far"]["accounts"]
        self.assertEqual((account["interest_mode"], account["no_interest_count"]), ("Optimistic", 2))
        self.assertEqual(self.sent(client, peer, "RS+ $G b.1 q 1\r\n"), {"a", "b.1"})
        self.assertEqual(self.sent(client, peer, "RS- $G b.1 q\r\nRS- $G a\r\nRS+ $G b.*\r\n"), {"b.1", "b.2"})
        peer.send_info(gateway_cmd=2, gateway_cmd_payload=GLOBAL)
        peer.wire.send("RS+ $G a\r\n")
        peer.send_info(gateway_cmd=3, gateway_cmd_payload=GLOBAL)
        self.assertEqual(self.sent(client, peer), {"a"})
        self.assertEqual(self.sent(client, peer, "RS- $G a\r\n"), set())


class Discovery(GatewayCase):
    def test_clusters_find_each_other_through_a_third(self) -> None:
        for binary in {None, go_server()}:
            seed = self.member("seed", binary=binary)
            self.joined(seed, self.member("west", [seed]), self.member("east", [seed]))

    def test_routes_spread_a_gateway(self) -> None:
        east = self.member("east")
        first = self.member("west", [east], routes=[])
        first.wait_outbound("east")
        second = self.member("west", routes=[first], binary=go_server())
        east.wait_inbound(west=2)
        self.member("north", [second])
        first.wait_outbound("east", "north")

    def test_the_addresses_of_a_cluster_follow_its_routes(self) -> None:
        first = self.member("west", routes=[])
        peer = self.gateway_peer(first)
        peer.join()
        second = self.member("west", routes=[first])
        wait_until(lambda: len(peer.document("INFO").get("gateway_urls", [])) == 2, "both addresses")
        second.kill()
        wait_until(lambda: len(peer.document("INFO").get("gateway_urls", [])) == 1, "one address")

    def test_another_server_of_the_cluster_takes_over(self) -> None:
        first = self.member("east", routes=[])
        second = self.member("east", routes=[first])
        west = self.member("west", [first])
        wait_until(lambda: len(west.json("/varz")["gateway"]["gateways"][0]["urls"]) == 2, "the second address")
        first.kill()
        self.joined(west, second)

    def test_an_unknown_cluster_is_rejected(self) -> None:
        known, gossiped = GatewayPort(self, "known"), GatewayPort(self, "gossiped")
        west = self.member("west", [known], gateway="reject_unknown_cluster: true")
        peer = known.accept().welcome()
        peer.send_info(gateway="gossiped", gateway_urls=[gossiped.address], gateway_cmd=1)
        peer.lines_to_fence()
        self.assertIn(b'Connection to gateway "west" rejected', self.gateway_peer(west, "gossiped").hello().wire.wait_closed())
        self.gateway_peer(west, "known").join()
        west.wait_inbound(known=1)

    def test_a_silent_connection_is_replaced(self) -> None:
        far = GatewayPort(self, "far")
        west = self.member("west", [far], gateway='ping_interval: "50ms"')
        far.accept().send_info()
        west.wait_log("Stale Connection")
        far.accept()
        self.assertGreaterEqual(west.json("/varz")["stale_connection_stats"]["gateways"], 1)


class Changes(GatewayCase):
    def test_a_reload_keeps_connections(self) -> None:
        west = self.member("west")
        peer = self.gateway_peer(west).join()
        west.reload(west.config({}) + "max_connections: 7")
        peer.lines_to_fence()
        with self.assertRaisesRegex(AssertionError, "config reload not supported for"):
            west.reload(west.config({}).replace("name: west,", "name: other,"))

    def test_a_reload_adds_and_removes_a_cluster(self) -> None:
        self.only_troupe()
        west, east = self.member("west"), self.member("east")
        west.reload(west.config({"east": east.url()}))
        self.joined(west, east)
        west.reload(west.config({}, "reject_unknown_cluster: true"))
        west.wait_outbound()
        west.wait_inbound()

    def test_lame_duck_mode_withdraws_the_address_and_keeps_the_links(self) -> None:
        self.only_troupe()
        first = self.member("east", routes=[], more='lame_duck_grace_period: "100s"')
        second = self.member("east", routes=[first])
        here, there, _ = self.joined(self.member("west", [first]), first, second)
        peer = self.gateway_peer(first)
        peer.join()
        first.signal(signal.SIGUSR2)
        wait_until(lambda: peer.document("INFO").get("gateway_urls") == [f"127.0.0.1:{second.gateway_port}"], "the other address")
        self.reaches(here, there, "in")
        self.reaches(there, here, "out")
