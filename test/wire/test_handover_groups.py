"""The queue groups of replicated streams, whose members are servers that the tests speak by hand."""

import unittest

from harness import pub
from harness.gateway_case import GatewayCase
from harness.leaf_case import LeafCase
from harness.reload_case import troupe_only
from harness.route_peer import RoutePeer

GROUP = "_sys_.S1"


def announce(peer: RoutePeer, line: str) -> RoutePeer:
    peer.wire.send(line + "\r\n")
    peer.lines_to_fence()
    return peer


def messages(peer: RoutePeer) -> list[bytes]:
    return [line for line in peer.lines_to_fence() if line.startswith(b"RMSG $G")]


@troupe_only
class HandoverGroups(GatewayCase, LeafCase):
    def test_clients_cannot_join(self) -> None:
        self.client(self.node()).send(f"SUB foo {GROUP} 1\r\n").expect(
            f"-ERR 'Permissions Violation for Subscription to \"foo\" using queue \"{GROUP}\"'\r\n").fence()

    def test_the_server_that_announced_last_takes_all_beside_a_group_of_clients(self) -> None:
        server = self.node()
        old = announce(self.route_peer(server).join(), f"RS+ $G orders {GROUP} 9")
        new = announce(self.route_peer(server).join(), f"RS+ $G orders {GROUP} 1")
        c = self.client(server).send("SUB orders workers 1\r\n" + pub("orders").decode() * 40)
        self.assertEqual(len(c.read_to_fence()), 40)
        self.assertEqual((messages(old), messages(new)), ([], [f"RMSG $G orders | {GROUP} 0\r\n".encode()] * 40))
        announce(new, f"RS- $G orders {GROUP}")
        c.send(pub("orders")).read_to_fence()
        self.assertEqual((len(messages(old)), messages(new)), (1, []))

    def test_a_mapping_at_the_hub_leads_to_the_group(self) -> None:
        hub = self.hub(more=self.cluster("west") + "mappings { old: orders }")
        leader = announce(self.route_peer(hub).join(), f"RS+ $G orders {GROUP} 1")
        leaf = self.leaf_peer(hub).join()
        leaf.send("LMSG old | workers 0\r\n\r\n")
        self.assertEqual(leader.line_with("RMSG $G")[2:5], ["orders", "|", GROUP])

    def test_a_forecast_reaches_the_group_behind_a_gateway(self) -> None:
        far = self.member("west", routes=[])
        leader = announce(self.route_peer(far).join(), f"RS+ $G orders {GROUP} 1")
        gateway = self.gateway_peer(far).join()
        gateway.wire.send("RMSG $G orders 0\r\n\r\nRMSG $G orders | _sys_.* 1\r\nx\r\n")
        self.assertEqual(leader.line_with("RMSG $G"), ["RMSG", "$G", "orders", "|", GROUP, "1"])


if __name__ == "__main__":
    unittest.main()
