"""Links and accounts as actors on several reactors: where they run, their order, and their bounds."""

import json
from collections.abc import Iterator
from typing import Any

from harness import connect_line, msg, pub, wait_until
from harness.gateway_case import GatewayCase, GatewayPort
from harness.server import Server

NAMES = [f"A{i}" for i in range(8)]


def accounts(names: list[str]) -> str:
    listed = "\n".join(f"{name} {{ users: [{{user: {name}, password: p}}] }}" for name in names)
    return f"reactors: 4\naccounts {{ {listed} }}\n"


def actors(server: Server, kind: str) -> list[dict[str, Any]]:
    def walk(actor: dict[str, Any]) -> Iterator[dict[str, Any]]:
        yield actor
        for child in actor.get("children", []):
            yield from walk(child)

    page = server.json("/actorz")
    return [actor for actor in walk(page.get("root", page)) if actor.get("kind") == kind]


class LinkActors(GatewayCase):
    def setUp(self) -> None:
        self.only_troupe()

    def test_routes_spread_over_reactors(self) -> None:
        one = self.node(more="reactors: 4", monitor=True)
        for _ in range(3):
            self.route_peer(one).join()
        routes = actors(one, "route")
        self.assertEqual(len({route["reactor"] for route in routes}), 3)
        self.assertEqual([route["mailbox_depth"] for route in routes], [0, 0, 0])
        self.assertEqual([directory["reactor"] for directory in sorted(actors(one, "link directory"), key=lambda d: d["name"])], [0, 1, 2, 3])

    def test_only_an_account_in_use_has_an_actor(self) -> None:
        one = self.node(more=accounts(NAMES), monitor=True)
        self.route_peer(one).join()
        self.login(one, "A3")
        wait_until(lambda: [a for a in actors(one, "account") if a["name"] == "A3" and a.get("children")], "its link shard")
        self.assertEqual({a["name"] for a in actors(one, "account")} & set(NAMES), {"A3"})

    def test_a_pong_confirms_the_lines_before_it_in_each_account(self) -> None:
        one = self.node(more=accounts(NAMES))
        clients = [self.login(one, name) for name in NAMES]
        peer = self.route_peer(one).join()
        for turn in range(20):
            for name, client in zip(NAMES, clients, strict=True):
                peer.wire.send(f"RS+ {name} out.{turn}\r\n")
                peer.lines_to_fence()
                client.send(f"SUB in.{turn} {turn}\r\n").send(pub(f"out.{turn}")).fence()
                lines = peer.lines_to_fence()
                self.assertLess(lines.index(f"RS+ {name} in.{turn}\r\n".encode()), lines.index(f"RMSG {name} out.{turn} 0\r\n".encode()))
                peer.wire.send(f"RMSG {name} in.{turn} 1\r\nx\r\n")
                peer.lines_to_fence()
                self.assertEqual(client.read_to_fence(), [msg(f"in.{turn}", turn, "x")])

    def test_payloads_of_all_sizes_cross_in_each_account(self) -> None:
        here = self.node(more=accounts(NAMES))
        there = self.node([here], more=accounts(NAMES))
        for name in NAMES[:4]:
            sender, receiver = self.login(here, name), self.login(there, name)
            self.reaches(sender, receiver, "ready")
            receiver.send("SUB data 1\r\n").fence()
            self.reaches(sender, receiver, "known")
            payloads = [(f"{size}." * size)[:size] for size in (0, 127, 4095, 4096, 33_000, 1, 140_000, 1_000_000, 2)]
            sender.send(b"".join(pub("data", payload) for payload in payloads))
            for payload in payloads:
                self.assertEqual(receiver.read_op(), msg("data", 1, payload))

    def test_a_peer_that_asks_for_all_interest_again_and_again_is_closed(self) -> None:
        one = self.node(more="reactors: 2")
        self.client(one).send("".join(f"SUB {'s' * 200}.{i} {i}\r\n" for i in range(5000))).fence()
        peer = self.route_peer(one).join()
        peer.wire.send("".join(f"INFO {json.dumps(peer.introduction(export={'allow': [f'x{i}', '>']}))}\r\n" for i in range(400)))
        one.wait_log("Router connection closed: Slow Consumer")

    def test_a_route_reads_on_after_many_events(self) -> None:
        peer = self.route_peer(self.node(more="reactors: 2")).join()
        for _ in range(3):
            peer.wire.send("PONG\r\n" * 1000)
            self.assertEqual(peer.lines_to_fence(), [])

    def test_an_optimistic_gateway_gets_the_first_message_of_a_new_account(self) -> None:
        far = GatewayPort(self, "far")
        west = self.member("west", [far], more=accounts(NAMES[:1]))
        peer = far.accept().welcome(gateway_iom=False)
        west.more = accounts(NAMES)
        west.reload(west.config({"far": far.url()}))
        wait_until(lambda: {a["name"] for a in actors(west, "link shard")} >= set(NAMES), "the new accounts")
        peer.lines_to_fence()
        for name in NAMES:
            client = self.raw(west)
            client.read_info()
            client.send(connect_line(user=name, **{"pass": "p"}) + pub("first"))
            self.assertEqual(peer.line_with(f"RMSG {name} ")[2], "first")
