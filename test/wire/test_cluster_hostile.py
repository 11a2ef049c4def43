"""Other servers that do not keep to the rules: each is sent away with the reason, and nobody else notices."""

import json
import socket
import unittest

from harness import wait_until
from harness.cluster_case import ClusterCase
from harness.route_peer import RoutePeer
from harness.server import default_deadline


class Hostile(ClusterCase):
    """One server for all; a client there has to get its messages throughout."""

    def setUp(self) -> None:
        self.one = self.node(cluster="authorization { user: east, password: secret }", more="max_payload: 1MB\n")
        self.bystander = self.client(self.one)
        self.bystander.send("SUB here 1\r\n").fence()

    def tearDown(self) -> None:
        self.bystander.send("PUB here 1\r\nx\r\n").expect("MSG here 1 1\r\nx\r\n")
        super().tearDown()

    def peer(self, **options: str) -> RoutePeer:
        return self.route_peer(self.one, **{"user": "east", "pass": "secret", **options})

    def route(self) -> RoutePeer:
        return self.peer().join()

    def sent_away(self, peer: RoutePeer, answer: bytes, reason: str) -> None:
        self.assertIn(answer, peer.wire.wait_closed())
        self.one.wait_log(f"Router connection closed: {reason}")

    def test_a_wrong_password(self) -> None:
        self.sent_away(self.peer(**{"pass": "guess"}).hello(), b"-ERR 'Authorization Violation'", "Authentication Failure")
        self.assertNotIn("guess", self.one.log())

    def test_another_cluster(self) -> None:
        self.sent_away(self.peer(cluster="south").hello(), b'cluster name "south" does not match "west"',
                       "Cluster Name Conflict")

    def test_a_client_at_the_wrong_port(self) -> None:
        peer = self.peer(lang="go")
        self.sent_away(peer.hello(), b"-ERR 'attempted to connect to route port'", "Incorrect Port")

    def test_the_same_name(self) -> None:
        name = self.peer().wire.read_info()["server_name"]
        self.sent_away(self.peer(name=name).hello(), b"", "Duplicate Server Name")

    def test_operations_before_a_login(self) -> None:
        for line in ("RS+ $G here\r\n", "RMSG $G here 1\r\nx\r\n", "INFO {}\r\n", "PUB here 1\r\nx\r\n"):
            with self.subTest(line=line):
                peer = self.peer()
                peer.wire.read_info()
                peer.wire.send(line)
                self.assertIn(b"-ERR ", peer.wire.wait_closed())

    def test_no_word(self) -> None:
        peer = self.peer()
        peer.wire.read_info()
        self.sent_away(peer, b"-ERR 'Authentication Timeout'", "Authentication Timeout")

    def test_operations_of_others(self) -> None:
        for line in ("PUB here 1\r\nx\r\n", "SUB > 1\r\n", "NONSENSE\r\n", "RS+\r\n", "RMSG $G here -1\r\n", "HMSG $G here 9 1\r\nx\r\n",
                     "RMSG $G here 1\r\nxx\r\n", "RS+ $G a b c d e\r\n"):
            with self.subTest(line=line):
                peer = self.route()
                peer.wire.send(line)
                self.assertIn(b"-ERR ", peer.wire.wait_closed())

    def test_a_line_without_an_end(self) -> None:
        peer = self.route()
        before = self.one.own_memory_kib()
        peer.wire.send_quietly("RS+ $G " + "a" * (1 << 20))
        self.sent_away(peer, b"", "Maximum Control Line Exceeded")
        self.assertLess(self.one.own_memory_kib() - before, 4096)

    def test_a_size_that_never_comes(self) -> None:
        peers = [self.route() for _ in range(5)]
        before = self.one.own_memory_kib()
        for peer in peers:
            peer.wire.send("RMSG $G here 60000000\r\nx")
        peers[0].wire.send("x")
        self.bystander.fence()
        self.assertLess(self.one.own_memory_kib() - before, 4096)

    def test_too_large_a_payload(self) -> None:
        peer = self.route()
        peer.wire.send("RMSG $G here 100000000\r\n")
        self.sent_away(peer, b"-ERR 'Maximum Payload Violation'", "Maximum Message Payload Exceeded")

    def test_a_second_introduction(self) -> None:
        """Means news about itself; one of somebody else makes this server dial it, once."""
        peer = self.route()
        peer.send_info()
        peer.send_info(cluster="south", server_name="other")
        for broken in ("INFO {\r\n", "INFO 5\r\n", 'INFO {"server_id": 5}\r\n'):
            with self.subTest(broken=broken):
                another = self.route()
                another.wire.send(broken)
                self.assertIn(b"-ERR ", another.wire.wait_closed())
        peer.wire.send("PING\r\n")
        wait_until(lambda: peer.wire.read_line() == b"PONG\r\n", "the route to be there still")

    def test_many_strangers_by_hearsay(self) -> None:
        """Nobody makes this server dial without end."""
        peer = self.route()
        closed = self.enterContext(socket.socket())  # holds a port of all loopback addresses, and does not listen
        closed.bind(("", 0))
        for i in range(3000):
            url = f"nats-route://127.0.{i // 250}.{1 + i % 250}:{closed.getsockname()[1]}/"
            peer.wire.send(f"INFO {json.dumps({**peer.introduction(), 'server_id': f's{i}', 'ip': url})}\r\n")
        peer.wire.send("PING\r\n")
        # Under the thread sanitizer the INFOs take a minute.
        wait_until(lambda: peer.wire.read_line() == b"PONG\r\n", "the route to be there still", 3 * default_deadline())

    def test_no_account_by_hand(self) -> None:
        """`account` in CONNECT opens no other account, and a route has no rights of a client."""
        peer = self.peer(account="$SYS").hello()
        peer.wire.send("SUB > 1\r\n")
        self.assertIn(b"-ERR ", peer.wire.wait_closed())


if __name__ == "__main__":
    unittest.main()
