"""Compressed routes: servers of every setting get along, whichever dials, and messages of all sizes arrive as they were."""

import itertools
import os
import random
import unittest

from harness import Server, server_binary
from harness.client import RawClient, msg, pub
from harness.cluster_case import ClusterCase, cluster_url
from harness.peer import recent_go_server
from harness.route_peer import RoutePeer

SIZES = (0, 1, 100, 5_000, 65_536, 400_000, 1_000_000)
MODES = ("off", "accept", "s2_auto", "s2_fast", "s2_better", "s2_best")


def payload(size: int, seed: int) -> bytes:
    """Some of it repeats, some does not."""
    chance = random.Random(seed)
    out = bytearray()
    while len(out) < size:
        out += chance.randbytes(chance.randrange(300)) if chance.random() < 0.3 else b'{"id":%d,"ok":true}' % chance.randrange(500)
    return bytes(out[:size])


class CompressionCase(ClusterCase):
    def exchange(self, sender: RawClient, receiver: RawClient, subject: str) -> None:
        receiver.send(f"SUB {subject} 5\r\n").fence()
        self.reaches(sender, receiver, f"{subject}.known")
        for n, size in enumerate(SIZES):
            data = payload(size, n)
            sender.send(pub(subject, data))
            self.assertEqual(receiver.read_op(), msg(subject, 5, data))
        for n in range(300):
            sender.send(pub(subject, payload(n, n)))
        for n in range(300):
            self.assertEqual(receiver.read_op(), msg(subject, 5, payload(n, n)))

    def pair(self, dialed: Server, dialing: Server) -> None:
        here, there = self.joined(dialed, dialing)
        self.exchange(here, there, "there")
        self.exchange(there, here, "here")
        for server in (dialed, dialing):
            self.assertEqual(server.log().count("Router connection closed"), 0, server.log())


class Own(CompressionCase):
    def test_messages_of_all_sizes(self) -> None:
        for mode in ("s2_fast", "s2_best", "{ mode: s2_auto, rtt_thresholds: [10s] }"):
            with self.subTest(mode):
                seed = self.node(cluster=f"compression: {mode}")
                self.pair(seed, self.node([seed]))

    def test_a_server_without_a_cluster_name_takes_that_of_the_one_it_dials(self) -> None:
        seed = self.node(cluster="compression: s2_fast")
        nameless = Server(config=f'cluster {{ listen: "127.0.0.1:-1", routes: ["{cluster_url(seed)}"] }}')
        self.addCleanup(nameless.stop)
        self.joined(seed, nameless)
        nameless.wait_log("Cluster name updated to west")

    def route(self, compression: str, theirs: str) -> tuple[RoutePeer, Server]:
        server = self.node(cluster=f"compression: {compression}")
        peer = RoutePeer(int(server.ports["cluster"][0].rsplit(":", 1)[1]))
        self.addCleanup(peer.close)
        return peer.hello(compression=theirs), server

    def test_an_unknown_compression_is_refused(self) -> None:
        peer, server = self.route("accept", "zstd")
        self.assertIn(b"""-ERR 'unsupported route compression mode "zstd"'""", peer.wire.wait_closed())
        server.wait_log('unsupported route compression mode "zstd"')

    def test_a_stream_that_is_none_ends_the_route(self) -> None:
        peer, server = self.route("accept", "s2_fast")
        peer.wire.send("PING\r\n")
        peer.wire.wait_closed()
        server.wait_log("S2 stream: it does not begin as one")


@unittest.skipIf(recent_go_server() is None, "no recent Go server: set NATS_SERVER or install Go")
class WithGoServer(CompressionCase):
    """TROUPE_ALL_PAIRS=1: every setting with every other one, which takes minutes."""

    def test_modes(self) -> None:
        everything = os.environ.get("TROUPE_ALL_PAIRS")
        pairs = itertools.product(MODES, MODES) if everything else (("s2_fast", "accept"), ("accept", "s2_better"), ("s2_auto", "s2_best"))
        for own, go in pairs:
            for own_dials in (True, False):
                with self.subTest(own=own, go=go, own_dials=own_dials):
                    settings = ((go, recent_go_server()), (own, server_binary()))
                    first, second = settings if own_dials else settings[::-1]
                    dialed = self.node(cluster=f"compression: {first[0]}", binary=first[1], monitor=True)
                    dialing = self.node([dialed], cluster=f"compression: {second[0]}", binary=second[1], monitor=True)
                    self.pair(dialed, dialing)
                    told = (dialed if own_dials else dialing).json("/routez")["routes"][0]["compression"]
                    self.assertEqual(told.startswith("s2_"), "off" not in (own, go) and (own, go) != ("accept", "accept"))
                    for server in (dialed, dialing):
                        server.stop()


if __name__ == "__main__":
    unittest.main()
