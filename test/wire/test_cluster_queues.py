"""A routed message whose queue member has left or refuses it, and a peer that cannot be held back."""

import threading

from harness import msg, pub, wait_until
from harness.cluster_case import ClusterCase

USERS = """authorization { users: [{user: any, password: pw},
  {user: picky, password: pw, permissions: {subscribe: {deny: "work.secret"}}}] }
no_auth_user: any
"""


class Queues(ClusterCase):
    def test_a_message_for_a_member_that_has_left_goes_back(self) -> None:
        peer = self.route_peer(self.node()).join()
        peer.wire.send("RS+ $G work group 1\r\nRMSG $G work + inbox group 1\r\nx\r\n")
        self.assertEqual(peer.line_with("RMSG"), ["RMSG", "$G", "work", "+", "inbox", "group", "1"])

    def test_a_message_that_all_members_refuse_ends_and_is_not_doubled(self) -> None:
        one = self.node(more=USERS, monitor=True)
        two = self.node([one], more=USERS)
        for server in (one, two):
            self.client(server, user="picky", **{"pass": "pw"}).send("SUB work.* group 1\r\n").fence()
        watchers = [self.client(server).send("SUB work.* 1\r\n").fence() for server in (one, two)]
        near, far = self.joined(one, two)
        near.send(pub("work.secret", "x" * 100_000))
        for i in range(20):  # the message could pass to and fro as often
            self.reaches(near, far, f"there.{i}")
            self.reaches(far, near, f"back.{i}")
        for watcher in watchers:
            self.assertEqual(len(watcher.read_to_fence()), 1)
        self.assertLess(sum(route["in_bytes"] for route in one.json("/routez")["routes"]), 600_000)


class UnpacedPeer(ClusterCase):
    def test_a_slow_readers_backlog_is_bounded(self) -> None:
        """The reader never stops, and the peer ignores holds as nats-server does."""
        server = self.node(more="max_pending: 4MB", monitor=True)
        reader = self.client(server).send("SUB flood 1\r\n").fence()
        peer, payload = self.route_peer(server).join(), "x" * 30_000
        block = f"RMSG $G flood 30000\r\n{payload}\r\n".encode() * 100
        sending = threading.Thread(target=lambda: [peer.wire.send(block) for _ in range(200) if "MaxPending" not in server.log()])
        sending.start()
        self.addCleanup(sending.join)
        reader.expect(msg("flood", 1, payload))
        wait_until(lambda: not reader.sock.recv(1 << 17) or "MaxPending of 4194304 Exceeded" in server.log(), "the close", 60)
        server.wait_log("MaxPending of 4194304 Exceeded")
