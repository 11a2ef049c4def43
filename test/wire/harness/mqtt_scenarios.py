"""MQTT on two servers, whatever links them."""

import itertools

from .client import hpub
from .mqtt_cluster import RETAINED, STORE, Devices, account_of, await_session, brief, numbers, payloads, stream_names
from .server import wait_until


class Relays(Devices):
    """A NATS service passes on the messages of a device, with their headers."""

    @staticmethod
    def pass_on(service, subject, blank=b""):
        """Most client libraries write a blank behind each colon."""
        line, rest = wait_until(service.read_to_fence, "the message")[0].split(b"\r\n", 1)
        size = int(line.split()[-2])
        headers = rest[:size].replace(b"Nmqtt-Pub:", b"Nmqtt-Pub:" + blank)
        service.send(hpub(subject, headers.decode(), rest[size:-2]))

    def check_relay(self, sensor_at, service_at, *readers_at, is_linked=True):
        service = self.client(getattr(service_at, "server", service_at), headers=True)
        sensor, readers = self.connected(sensor_at), []
        for at, clean, qos in itertools.product(readers_at, (True, False), range(3)):
            own = f"own/{len(readers)}"
            reader = self.subscriber(at, "in", "out", own, qos=qos, clean=clean)
            self.await_path(sensor, reader, own)
            self.await_path(self.connected(service_at), reader, own)
            readers.append((reader, qos, min(qos, 1) if is_linked or not clean else qos))
        service.send("SUB in 1\r\nSUB ready 2\r\n").fence()
        wait_until(lambda: sensor.publish("ready", b"") == 0 and service.read_to_fence(), "the service")
        service.send("UNSUB 2\r\n").read_to_fence()
        for sent, blank in itertools.product(range(3), (b"", b" ")):
            body = b"%d%s" % (sent, blank)
            sensor.publish("in", body, sent)
            self.pass_on(service, "out", blank)
            for reader, qos, live_qos in readers:
                self.assertCountEqual(brief(reader.take(2) + reader.settle()),
                                      [("in", body, min(sent, qos)), ("out", body, min(sent, live_qos))])


class OneStore(Relays):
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

    def test_a_service_passes_a_message_on(self):
        hub, edge = self.sites()
        self.check_relay(hub, edge, hub, edge)

    def test_retained_messages_both_ways(self):
        hub, edge = self.sites()
        for name, server in (("hub", hub), ("edge", edge)):
            self.assertEqual(self.connected(server).publish(f"r/{name}", name, 1, retain=True), 0)
        for server in (hub, edge):
            self.assertEqual(self.retained_at(server, "r/#"), {"r/hub": b"hub", "r/edge": b"edge"})


class TwoStores(Relays):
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

    def test_a_service_passes_a_message_on(self):
        one, other = self.sites()
        self.check_relay(other, one, one, other)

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
