"""MQTT on three nodes with JetStream: sessions, retained messages and shared subscriptions."""

from harness import wait_until
from harness.mqtt import PUBCOMP, PUBREC, PUBREL, ack_packet, publish_packet
from harness.mqtt_cluster import (
    RETAINED, STORE, MqttClusterCase, account_of, await_session, brief, numbers, payloads, session_of, troupe_only,
)


@troupe_only
class Sessions(MqttClusterCase):
    def test_a_session_resumes_on_each_node(self):
        nodes = self.three()
        for stream in (STORE, RETAINED):
            self.assertEqual(len(self.group(stream)["replicas"]), 2)
        self.absent(nodes[1], "valve", "orders/#", qos=2)
        sender = self.connected(nodes[2])
        for node, level in zip(nodes * 2, (4, 5) * 3, strict=True):
            sent = [(f"orders/{node}", b"%d" % n, 1 + n % 2) for n in range(10)]
            for message in sent:
                self.assertEqual(sender.publish(*message), 0)
            c = self.persistent(node, "valve", True, level)
            sender.publish("orders", b"end", 1)
            self.assertEqual(brief(c.until() + c.settle()), sent)
            c.leave()
            await_session(node.server, "valve", connected=False)

    def test_deliveries_in_flight_come_again_on_another_node(self):
        a, b, c = self.three()
        old = self.subscribed(self.persistent(b, "valve", False), "t", qos=2)
        sender = self.connected(a)
        for payload, qos in ((b"released", 2), (b"one", 1), (b"two", 2)):
            sender.publish("t", payload, qos)
        released, *open_ = (old.receive(ack=False) for _ in range(3))
        old.send(ack_packet(PUBREC, released.pid)).acked(PUBREL, released.pid)
        old.vanish()
        await_session(a.server, "valve", connected=False)
        sender.publish("t", b"later", 1)
        new = self.persistent(c, "valve", True)
        new.acked(PUBREL, released.pid)
        again = new.take(3)
        self.assertEqual([(m.payload, m.pid, m.dup) for m in again[:2]], [(m.payload, m.pid, True) for m in open_])
        self.assertEqual((again[2].payload, again[2].dup), (b"later", False))

    def test_a_publish_with_qos_2_that_is_repeated_on_another_node_counts_once(self):
        a, b, c = self.three()
        stored, live = self.subscriber(a, "t", qos=2), self.subscriber(a, "t", qos=0)
        old = self.persistent(b, "sensor", False)
        for sender in (old, self.connected(c)):
            self.await_path(sender, live, "t")
        old.send(publish_packet("t", b"once", 2, 7)).acked(PUBREC, 7)
        old.vanish()
        new = self.persistent(c, "sensor", True)
        new.send(publish_packet("t", b"once", 2, 7, dup=True)).acked(PUBREC, 7)
        new.send(ack_packet(PUBREL, 7)).acked(PUBCOMP, 7)
        new.send(publish_packet("t", b"end", 2, 7)).acked(PUBREC, 7)
        for receiver in (stored, live):
            self.assertEqual([p for p in payloads(receiver.until()) if not p.startswith(b"probe")], [b"once"])

    def test_each_subscriber_gets_each_qos_once(self):
        nodes = self.three()
        sender = self.connected(nodes[1])
        receivers = []
        for n, (node, qos) in enumerate((node, qos) for node in nodes for qos in range(3)):
            receivers.append((self.subscriber(node, "t/#", f"own/{n}", qos=qos), qos))
            self.await_path(sender, receivers[-1][0], f"own/{n}")
        for sent in range(3):
            for payload in [*numbers(5), b"end"]:
                sender.publish("t/x", payload, sent)
            for receiver, qos in receivers:
                self.assertEqual(brief(receiver.until()), [("t/x", p, min(qos, sent)) for p in numbers(5)])

    def test_a_nats_client_reaches_an_absent_session_from_each_node(self):
        nodes = self.three()
        self.absent(nodes[0], "valve", "orders/#")
        for node in nodes:
            self.assertNotIn("error", self.at(node).insist("$MQTT.msgs.orders.x", node.name))
        got = self.persistent(nodes[1], "valve", True).take(3)
        self.assertEqual(brief(got), [("orders/x", node.name.encode(), 1) for node in nodes])

    def test_mqttz_shows_the_sessions_on_a_follower(self):
        leader, follower, idle = self.three()
        self.absent(follower, "away", "t", "u")
        self.connected(follower).pour("t", numbers(3), 1)
        await_session(leader.server, "away", connected=False)
        for node in (leader, follower, idle):
            with self.subTest(node=[leader, follower, idle].index(node)):
                row = account_of(node.server, "?acc=$G")
                self.assertEqual((row["store"]["served_here"], row["store"]["messages"]), (node is leader, 3))
                self.assertEqual([(s["client_id"], s["subscriptions"], s["queued"]) for s in row["sessions"]], [("away", 2, 3)])
        self.assertEqual(session_of(follower.server, "away")["queued"], 3)


@troupe_only
class Retained(MqttClusterCase):
    def test_each_node_has_the_last_value(self):
        nodes = self.three()
        senders = [self.connected(node) for node in nodes]
        for n, sender in enumerate(senders):
            sender.publish(f"r/{n}", b"own", 1, retain=True)
            sender.publish("r/all", b"%d" % n, 2, retain=True)
        senders[0].publish("r/1", b"", 1, retain=True)
        for node in nodes:
            self.assertEqual(self.retained_at(node, "r/#"), {"r/0": b"own", "r/2": b"own", "r/all": b"2"})
        got = self.subscriber(nodes[2], "r/all", qos=2).receive()
        self.assertEqual((got.payload, got.qos, got.retain), (b"2", 2, True))

    def test_a_retained_will(self):
        a, b, c = self.three()
        watcher = self.subscriber(c, "state")
        self.connected(b, will=("state", b"gone", 1), will_retain=True).vanish()
        self.assertEqual(brief(watcher.take(1)), [("state", b"gone", 1)])
        wait_until(lambda: self.retained_at(a, "state") == {"state": b"gone"}, "the retained will")


@troupe_only
class Shared(MqttClusterCase):
    GROUP = "$share/workers/jobs/#"

    def test_members_on_all_nodes_get_each_message_once(self):
        nodes = self.three()
        members = [self.subscriber(node, self.GROUP, "end") for node in nodes]
        other = self.subscriber(nodes[2], "$share/others/jobs/#")
        sender = self.connected(nodes[1])
        sender.pour("jobs/x", numbers(90), 1)
        self.assertEqual(payloads(other.take(90)), numbers(90))
        sender.publish("end", b"end", 1)
        shares = [payloads(member.until()) for member in members]
        self.assertCountEqual(sum(shares, []), numbers(90))
        self.assertTrue(all(shares), shares)

    def test_messages_wait_for_a_member_and_pass_to_another(self):
        a, b, c = self.three()
        self.absent(b, "w1", self.GROUP)
        self.absent(c, "w2", self.GROUP)
        self.connected(a).pour("jobs/x", numbers(10), 1)
        first = self.persistent(c, "w1", True)
        held = [first.receive(ack=False) for _ in range(10)]
        self.assertEqual(payloads(held), numbers(10))
        for message in held[:4]:
            first.acknowledge(message)
        second = self.persistent(b, "w2", True)
        first.fence().vanish()
        self.assertEqual(payloads(second.take(6)), numbers(6, 4))
        wait_until(lambda: account_of(a.server)["store"]["messages"] == 0, "an empty store")
