"""Slow readers behind routes, leaf connections and gateways, and links that stand still."""

import signal
import threading
import time
import unittest

from harness import RawClient, Server, msg, pub, wait_until
from harness.gateway_case import GatewayCase
from harness.leaf_case import LeafCase, config_of, remote
from harness.slow_case import BODY, LIMITS, SlowReaderCase

REACTORS = "reactors: 2\n"
ROUND = 500


class OverLink(SlowReaderCase):
    """The publisher is at `near`, the slow reader at `far`."""

    pause_megabytes = 300  # more than the link queues

    def pair(self, more: str = LIMITS) -> tuple[Server, Server]:
        raise NotImplementedError

    def publisher(self, near: Server, far: Server) -> RawClient:
        """Its server knows all subscriptions that `far` has so far."""
        client = self.client(near, deadline=30)
        self.reaches(client, self.client(far), self.fresh("known"))
        return client

    def spares(self, publisher: RawClient, healthy: RawClient) -> None:
        """First in rounds of 2 MB: behind a link, a hurried publisher overflows any reader that loses its core for a moment."""
        for _ in range(self.count // ROUND):
            publisher.send(pub("feed", BODY) * ROUND)
            self.gets_all(healthy, "feed", ROUND)
        self.drained(healthy)
        self.flood(publisher, "feed")

    def feed(self, publisher: RawClient, subject: str, far: Server, reader: RawClient) -> None:
        """Floods until the reader is closed, with at most 4 MB on the way to its backlog. Otherwise a link takes up to 48 MiB
        while `far` lacks a core, and 16 MiB beyond `max_pending` close the reader before its hold can act."""
        def send(over: threading.Event) -> None:
            sent = 0
            while not over.wait(0.02) and (rows := far.json(f"/connz?cid={reader.info['client_id']}")["connections"]):
                allowed = rows[0]["out_msgs"] + 2 * ROUND
                publisher.sock.sendall(b"".join(pub(subject.format(n), BODY) for n in range(sent, allowed)))
                sent = allowed

        self.beside(publisher, send)

    def test_a_subscriber_that_keeps_up_behind_the_link(self) -> None:
        near, far = self.pair()
        slow, healthy = self.slow_reader(far, "feed"), self.subscribed(far, "feed")
        self.spares(self.publisher(near, far), healthy)
        self.is_evicted(far, slow)

    def test_a_reader_holds_its_publisher_alone_until_that_harms_another(self) -> None:
        near, far = self.pair()
        slow, quick = self.slow_reader(far, "feed.>"), self.subscribed(far, "quick.>")
        flooder, other = self.publisher(near, far), self.client(near)
        self.feed(flooder, "feed.{}", far, slow)
        self.assertIn("on other servers", self.holds(far, slow))
        for n in range(2000):  # 8 MB, which would take the slow reader 10 s
            other.send(pub(f"quick.{n}", BODY))
            quick.expect(msg(f"quick.{n}", 1, BODY))
        self.holds(far, slow)
        self.assertLess(near.json(f"/connz?cid={flooder.info['client_id']}")["connections"][0]["in_bytes"], 100e6)
        self.drained(self.subscribed(near, "feed.>"))
        self.is_evicted(far, slow)

    def test_a_server_that_stands_still_loses_nothing(self) -> None:
        near, far = self.pair("")
        reader, body = self.subscribed(far, "feed"), b"x" * 1_000_000
        publisher = self.publisher(near, far)
        page = f"/connz?cid={publisher.info['client_id']}"
        far.signal(signal.SIGSTOP)
        self.addCleanup(far.signal, signal.SIGCONT)
        self.beside(publisher, lambda _: [publisher.sock.sendall(pub("feed", body)) for _ in range(self.pause_megabytes)])
        wait_until(lambda: near.json(page)["connections"][0]["in_msgs"] > 50, "a backlog")
        time.sleep(1.5)  # the pause: longer than a hold of that server would last
        far.signal(signal.SIGCONT)
        for _ in range(self.pause_megabytes):
            self.assertEqual(len(reader.read_op()), len(msg("feed", 1, body)))

    def test_no_fast_producer_stall_closes_a_link_at_its_bound(self) -> None:
        near, far = self.pair('write_deadline: "60s"\n')
        self.subscribed(far, "feed")
        publisher, message = self.publisher(near, far), pub("feed", b"x" * 1_000_000)
        near.reload(config_of(near) + "\nno_fast_producer_stall: true\n")
        near.wait_log("Reloaded server configuration")
        far.signal(signal.SIGSTOP)
        self.addCleanup(far.signal, signal.SIGCONT)
        self.beside(publisher, lambda _: [publisher.sock.sendall(message) for _ in range(self.pause_megabytes)])
        wait_until(lambda: any(near.json("/varz")["slow_consumer_stats"].values()), "the link to be closed")


class Route(OverLink):
    def pair(self, more: str = LIMITS) -> tuple[Server, Server]:
        near = self.node(more=REACTORS + more, monitor=True)
        return near, self.node([near], more=REACTORS + more, monitor=True)

    def test_a_subscriber_that_keeps_up_on_a_third_server(self) -> None:
        near, far = self.pair()
        third = self.node([near])
        slow, healthy = self.slow_reader(far, "feed"), self.subscribed(third, "feed")
        self.publisher(near, third)
        self.spares(self.publisher(near, far), healthy)
        self.is_evicted(far, slow)

    def test_small_messages_in_flight_may_pass_max_pending_by_16_mib(self) -> None:
        for count, outcome in ((4500, self.holds), (9000, self.is_evicted)):
            near, far = self.pair()
            slow = self.slow_reader(far, "feed")
            publisher = self.publisher(near, far)
            far.signal(signal.SIGSTOP)
            self.addCleanup(far.signal, signal.SIGCONT)
            publisher.send(pub("feed", BODY) * count).fence()
            far.signal(signal.SIGCONT)
            outcome(far, slow)

    def test_evict(self) -> None:
        near, far = self.pair(LIMITS + "slow_consumer_policy: evict")
        slow = self.slow_reader(far, "feed")
        self.flood(self.publisher(near, far), "feed")
        self.is_evicted(far, slow)

    def test_a_hold_on_a_publisher_without_a_name_asks_for_names(self) -> None:
        server = self.node(more=REACTORS + LIMITS)
        self.slow_reader(server, "feed")
        peer = self.route_peer(server).join(go="troupe 1")
        peer.wire.send(b"RMSG $G feed 4000\r\n%s\r\n" % BODY * 3000)
        while not peer.next_line().startswith(b"RMSG $SYS $SYS..PACE"):
            pass
        self.assertEqual(peer.next_line(), b"?0\r\n")


class Leaf(OverLink, LeafCase):
    pause_megabytes = 100

    def pair(self, more: str = LIMITS) -> tuple[Server, Server]:
        hub = self.hub("compression: off", more=REACTORS + more)
        return hub, self.spoke(remote(hub), more=REACTORS + more)

    def test_two_links_away(self) -> None:
        hub, far = self.pair()
        near = self.spoke(remote(hub), more=REACTORS + LIMITS)
        slow = self.slow_reader(far, "feed")
        self.feed(self.publisher(near, far), "feed", far, slow)
        self.holds(far, slow)
        self.drained(self.subscribed(far, "feed"))
        self.is_evicted(far, slow)


class Gateway(OverLink, GatewayCase):
    def pair(self, more: str = LIMITS) -> tuple[Server, Server]:
        far = self.member("east", more=REACTORS + more)
        return self.member("west", [far], more=REACTORS + more), far


del OverLink

if __name__ == "__main__":
    unittest.main()
