"""MQTT on two servers, whatever links them."""

from .mqtt_cluster import RETAINED, STORE, Devices, account_of, await_session, brief, numbers, payloads, stream_names
from .server import wait_until


class OneStore(Devices):
    """`sites` starts a server with JetStream and one that uses it."""

    def test_a_session_moves_between_the_servers(self):
        hub, edge = self.sites()
        self.absent(edge, "valve", "t/#", qos=2)
        self.assertCountEqual(stream_names(self, hub), [STORE, RETAINED])
        for here, there in ((edge, hub), (hub, edge), (edge, edge)):
            sent = [("t/x", b"%d" % n, 1 + n % 2) for n in range(6)]
            sender = self.connected(there)
            for message in [*sent, ("t", b"end", 1)]:
                self.assertEqual(sender.publish(*message), 0)
            c = self.persistent(here, "valve", True)
            self.assertEqual(brief(c.until() + c.settle()), sent)
            c.leave()
            await_session(hub, "valve", connected=False)

    def test_takeovers_both_ways(self):
        hub, edge = self.sites()
        watcher = self.subscriber(hub, "state")
        for n, (here, there, clean) in enumerate((*pair, clean) for pair in ((edge, hub), (hub, edge)) for clean in (True, False)):
            old = self.connected(here, f"d{n}", clean=clean, will=("state", b"gone", 1))
            new = self.connected(there, f"d{n}", clean=clean)
            new.publish("state", b"end", 1)
            old.assert_taken_over()
            self.assertEqual((payloads(watcher.until()), new.present), ([b"gone"], not clean))

    def test_retained_messages_both_ways(self):
        hub, edge = self.sites()
        for name, server in (("hub", hub), ("edge", edge)):
            self.assertEqual(self.connected(server).publish(f"r/{name}", name, 1, retain=True), 0)
        for server in (hub, edge):
            self.assertEqual(self.retained_at(server, "r/#"), {"r/hub": b"hub", "r/edge": b"edge"})


class TwoStores(Devices):
    """`sites` starts two servers, each with JetStream of its own."""

    def test_a_client_id_has_a_session_in_each(self):
        one, other = self.sites()
        first = self.subscribed(self.persistent(one, "valve", False), "one")
        second = self.subscribed(self.persistent(other, "valve", False), "other")
        self.await_path(second, first, "one", 1)
        self.await_path(first, second, "other", 1)
        for server in (one, other):
            self.assertCountEqual(stream_names(self, server), [STORE, RETAINED])
            self.assertEqual([s["subscriptions"] for s in account_of(server)["sessions"]], [1])

    def test_messages_cross_once(self):
        servers = self.sites()
        senders = [self.connected(server) for server in servers]
        for n, server in enumerate(servers):
            self.absent(server, f"away{n}", "t", qos=2)
        receivers = [(self.subscriber(server, "t", f"own/{n}/{qos}", qos=qos), qos, f"own/{n}/{qos}")
                     for n, server in enumerate(servers) for qos in range(3)]
        for sender in senders:
            for receiver, qos, topic in receivers:
                self.await_path(sender, receiver, topic, qos)
        for sender in senders:
            for sent in (1, 2):
                sender.pour("t", [*numbers(20), b"end"], sent)
                for receiver, qos, _ in receivers:
                    self.assertEqual(brief(receiver.until()), [("t", p, min(qos, sent)) for p in numbers(20)])
        for n, server in enumerate(servers):
            c = self.persistent(server, f"away{n}", True)
            self.assertEqual([payloads(c.until()) for _ in range(4)], [numbers(20)] * 4)
            self.assertEqual(c.settle(), [])

    def test_a_will_and_a_retained_message_cross_once(self):
        servers = self.sites()
        for n, (here, there) in enumerate((servers, servers[::-1])):
            watcher, sender = self.subscriber(there, f"state/{n}"), self.connected(here)
            self.await_path(sender, watcher, f"state/{n}", 1)
            self.connected(here, will=(f"state/{n}", b"gone", 1)).vanish()
            self.assertEqual(brief(watcher.take(1)), [(f"state/{n}", b"gone", 1)])
            sender.publish(f"state/{n}", b"end", 1, retain=True)
            self.assertEqual(watcher.until(), [])
            for server in servers:
                wait_until(lambda s=server, t=f"state/{n}": self.retained_at(s, t) == {t: b"end"}, "the retained message")
