"""MQTT 3.1.1 with clean sessions, and its meeting with NATS clients. What is not `troupe_only` holds for nats-server too."""

import json
import select
import signal
import time
import unittest

from harness import Server, hmsg, msg, pub, wait_until
from harness.mqtt import (DISCONNECT, IS_TROUPE, PUBCOMP, PUBREC, PUBREL, Message, MqttCase, ack_packet, connect_packet, mqtt_config, packet,
                          publish_packet, troupe_only)
from harness.status_case import metric, problems

TOPICS = {"t/a/b": "t.a.b", "t//b": "t./.b", "t/": "t./", "t/a.b/c": "t.a//b.c", "t/./": "t.//./", "t/größe": "t.größe"}
ESCAPED = {"t/living room": "t.living/20room", "t/*": "t./2A", "t/>/x": "t./3E.x", "t/.20": "t.//20"}


def block(qos):
    return f"NATS/1.0\r\nNmqtt-Pub:{qos}\r\n\r\n"


class Messages(MqttCase):
    more = "reactors: 3" if IS_TROUPE else ""

    def test_each_qos_is_the_lower_of_both(self):
        publisher = self.connected()
        for granted in range(3):
            subscriber = self.subscriber(f"qos/{granted}", options=granted)
            for qos in range(3):
                publisher.publish(f"qos/{granted}", b"x", qos)
                self.assertEqual(subscriber.receive(), Message(f"qos/{granted}", b"x", min(qos, granted)))
            subscriber.fence()

    def test_wildcards(self):
        publisher = self.connected()
        topics = ["w", "w/", "w/a", "w/a/b", "$w/a", "x/a"]
        for pattern, wanted in {"w/#": topics[:4], "w/+": ["w/", "w/a"], "+/a": ["w/a", "x/a"], "$w/#": ["$w/a"],
                                "w/*/b": ["w/a/b"]}.items():
            subscriber = self.subscriber(pattern, "end")
            for topic in (*topics, "end"):
                publisher.publish(topic)
            self.assertEqual([subscriber.receive().topic for _ in range(len(wanted) + 1)], [*wanted, "end"])

    def crosses(self, table):
        nats = self.client(headers=True, echo=False).send("SUB t.> 1\r\n").fence()
        device, publisher = self.subscriber("t/#"), self.connected()
        for topic, subject in table.items():
            with self.subTest(topic=topic):
                publisher.publish(topic, b"up")
                nats.expect(hmsg(subject, "1", block(0), "up"))
                self.assertEqual(device.receive(), Message(topic, b"up"))
                nats.send(pub(subject, "down"))
                self.assertEqual(device.receive(), Message(topic, b"down"))

    def test_topics_are_subjects(self):
        self.crosses(TOPICS)

    @troupe_only
    def test_topics_with_what_a_subject_cannot_hold(self):
        self.crosses(ESCAPED)

    def test_a_nats_client_without_headers_gets_the_payload(self):
        nats = self.client().send("SUB plain 1\r\n").fence()
        self.connected().publish("plain", b"x", 1)
        nats.expect(msg("plain", "1", "x"))

    def test_large_messages_and_packets_in_pieces(self):
        subscriber, publisher = self.subscriber("large", options=1), self.connected()
        for size in (0, 127, 4095, 4096, 70_000, 1_000_000):
            payload = bytes(range(256)) * (size // 256) + b"x" * (size % 256)
            publisher.publish("large", payload, 1)
            self.assertEqual(subscriber.receive(), Message("large", payload, 1))
        for byte in publish_packet("large", b"y" * 200):
            publisher.send(bytes([byte]))
        self.assertEqual(subscriber.receive().payload, b"y" * 200)

    def test_packets_behind_connect_wait_for_it(self):
        subscriber = self.subscriber("eager")
        self.device().send(connect_packet("eager") + publish_packet("eager", b"1") + packet(DISCONNECT))
        self.assertEqual(subscriber.receive().payload, b"1")

    def test_qos_2_is_routed_once(self):
        subscriber, publisher = self.subscriber("once"), self.connected()
        for payload in (b"first", b"second"):
            for dup in (False, True):
                publisher.send(publish_packet("once", payload, 2, 7, dup=dup)).acked(PUBREC, 7)
            publisher.send(ack_packet(PUBREL, 7)).acked(PUBCOMP, 7)
            self.assertEqual(subscriber.receive().payload, payload)
        subscriber.fence()

    @troupe_only
    def test_unsubscribe_and_another_qos(self):
        subscriber, publisher = self.subscriber("u/#", "end", options=1), self.connected()
        self.assertEqual(subscriber.subscribe("u/#"), [0])
        publisher.publish("u", qos=1)
        self.assertEqual(subscriber.receive(), Message("u", b""))
        subscriber.unsubscribe("u/#", "never")
        for topic in ("u", "u/a", "end"):
            publisher.publish(topic)
        self.assertEqual(subscriber.receive().topic, "end")

    @troupe_only
    def test_overlapping_subscriptions_give_one_copy(self):
        subscriber = self.subscriber("o/+", "o/a", "+/a")
        subscriber.subscribe("o/#", options=1)
        publisher = self.connected()
        for topic, qos in (("o/a", 1), ("p/a", 0), ("o/b", 1), ("o", 1)):
            publisher.publish(topic, qos=2)
            self.assertEqual(subscriber.receive(), Message(topic, b"", qos))
        subscriber.fence()

    @troupe_only
    def test_shared_subscriptions_divide_the_messages(self):
        members = [self.subscriber("$share/g/jobs/#", "end") for _ in range(2)]
        other = self.subscriber("$share/g/jobs/+")
        worker = self.client().send("SUB jobs.> $share/g/jobs/# 1\r\n").fence()
        publisher = self.connected()
        for n in range(200):
            publisher.publish("jobs/x", str(n), 1)
        publisher.publish("end", qos=1)
        self.assertEqual([int(other.receive().payload) for _ in range(200)], list(range(200)))
        shares = [[int(m.payload) for m in iter(member.receive, Message("end", b""))] for member in members]
        shares.append([int(op.split()[-1]) for op in worker.read_to_fence()])
        self.assertEqual(sorted(sum(shares, [])), list(range(200)))
        self.assertTrue(all(shares))


class Ends(MqttCase):
    more = Messages.more

    def test_a_will_follows_each_end_but_disconnect(self):
        subscriber = self.subscriber("will/#", options=1)
        polite = self.connected(will=("will/polite", "gone", 1))
        self.assertEqual(polite.send(packet(DISCONNECT)).last_words(), [])
        self.connected(will=("will/lost", "gone", 1)).raw.close()
        self.assertEqual(subscriber.receive(), Message("will/lost", b"gone", 1))
        self.connected(will=("will/rude", "gone", 0)).send(connect_packet())
        self.assertEqual(subscriber.receive(), Message("will/rude", b"gone"))

    def test_keep_alive(self):
        subscriber = self.subscriber("silent")
        began = time.monotonic()
        self.connected("silent", keep_alive=2, will=("silent", "gone", 0))
        subscriber.receive()
        self.assertGreaterEqual(time.monotonic() - began, 2.99)
        self.assertEqual(self.closed_reason("silent"), "Read Error")

    def test_takeover(self):
        first = self.connected("twin")
        self.connected("twin").fence()
        self.assertEqual(first.last_words(), [])
        self.assertEqual(self.closed_reason("twin"), "Duplicate Client ID")

    @troupe_only
    def test_the_old_will_comes_before_what_the_successor_says(self):
        subscriber = self.subscriber("state/#")
        for n in range(60):
            self.connected(f"d{n}", will=(f"state/{n}", "offline", 0))
            for _ in range(n % 3):  # so that the two meet on any pair of reactors
                self.device()
            successor = self.device().send(connect_packet(f"d{n}") + publish_packet(f"state/{n}", "online"))
            self.assertEqual([subscriber.receive().payload for _ in range(2)], [b"offline", b"online"])
            self.assertEqual(successor.connack(), 0)

    def flap(self, client_id):
        """Takes the id over until a CONNECT has to wait: the holder, that client, and when it was sent."""
        def waits():
            return f'"{client_id}" - The client id changes hands' in self.server.log()

        holder = self.connected(client_id)
        while True:
            began, newcomer = time.monotonic(), self.device().begin_login(client_id)
            wait_until(lambda c=newcomer: select.select([c.raw.sock], [], [], 0)[0] or waits(), "a CONNACK or the log line")
            if waits():
                return holder, newcomer, began
            self.assertEqual(newcomer.connack(), 0)
            holder = newcomer

    @troupe_only
    def test_two_devices_with_one_id_are_slowed_down(self):
        holder, waiting, began = self.flap("flap")
        self.assertEqual(waiting.connack(), 0)
        self.assertGreaterEqual(time.monotonic() - began, 0.9)
        self.assertEqual(holder.last_words(), [])

    @troupe_only
    def test_a_connect_that_has_waited_ends_no_later_connection(self):
        holder, waiting, _ = self.flap("late")
        holder.raw.close()
        wait_until(lambda: len(self.server.json("/connz?mqtt_client=late")["connections"]) == 1, "the end of the holder")
        latest = self.connected("late")
        waiting.last_words()
        latest.fence()

    def leaves_in_a_hurry(self, busy):
        """Publishes, says goodbye and comes again at once; the subscriber has to get all, and no will."""
        subscriber, nats = self.subscriber("hurry/#"), self.client()
        for n in range(30):
            device = self.subscriber("busy", client_id=f"h{n}", will=("hurry/will", "", 0))
            nats.send(pub("busy", "x" * 100) * busy)
            device.send(publish_packet("hurry/last") * 200 + packet(DISCONNECT)).raw.close()
            self.connected(f"h{n}").publish("hurry/back")
            self.assertEqual([subscriber.receive().topic for _ in range(201)], ["hurry/last"] * 200 + ["hurry/back"])

    @troupe_only
    def test_last_packets_count_before_a_takeover(self):
        self.leaves_in_a_hurry(0)

    @troupe_only
    def test_last_packets_count_after_a_failed_write(self):
        self.leaves_in_a_hurry(3000)

    def test_an_empty_id_is_no_takeover(self):
        first, second = self.connected(""), self.connected("")
        first.fence()
        second.fence()

    def test_refused_connects(self):
        self.assertEqual(self.device().login("", clean=False), 2)
        self.assertEqual(self.device().login(b"\xff"), 2)
        self.assertEqual(self.device().login(user=""), 0 if IS_TROUPE else 4)
        self.assertEqual(self.device().send(connect_packet(level=6)).connack(), 1)

    @troupe_only
    def test_a_stop_with_clients_of_every_state(self):
        server = Server(config=mqtt_config())
        self.addCleanup(server.kill)
        self.device(server)
        self.connected("a", server, will=("w", "gone", 1)).subscribe("#", options=1)
        self.connected("b", server)
        self.connected("b", server)
        self.device(server).begin_login("b")
        watcher = self.connected(server=server, level=5)
        server.signal(signal.SIGINT)
        self.assertEqual(watcher.disconnect_code(), 0x8B)
        self.assertEqual(server.wait_exit(), 0)


class Window(MqttCase):
    block = 'max_ack_pending: 3, ack_wait: "300ms"'

    def test_an_unacknowledged_message_is_repeated(self):
        subscriber = self.subscriber("again", options=1)
        self.connected().publish("again", b"x", 1)
        first, second = subscriber.receive(ack=False), subscriber.receive()
        self.assertEqual((first.dup, second.dup, second.pid, second.payload), (False, True, first.pid, b"x"))

    @troupe_only
    def test_messages_beyond_the_window_wait_in_order(self):
        subscriber, publisher = self.subscriber("window", options=1), self.connected()
        for n in range(50):
            publisher.publish("window", str(n), 1)
        window = [subscriber.receive(ack=False) for _ in range(3)]
        self.assertTrue(subscriber.receive(ack=False).dup)
        got = [int(m.payload) for m in window]
        for message in window:
            subscriber.acknowledge(message)
        while len(got) < 50:
            if not (message := subscriber.receive()).dup:
                got.append(int(message.payload))
        self.assertEqual(got, list(range(50)))


class Monitoring(MqttCase):
    more = """accounts { SYS { users: [{user: sys, password: s3cret-sys}] }
                         A { users: [{user: dev, password: s3cret-dev}], jetstream: enabled } }
              system_account: SYS"""
    login = {"user": "dev", "password": "s3cret-dev"}

    def test_connz_varz_and_events(self):
        events = self.client(user="sys", **{"pass": "s3cret-sys"}).send("SUB $SYS.ACCOUNT.A.* 1\r\n").fence()
        device = self.connected("meter-7", **self.login)
        device.subscribe("m/#")
        device.publish("m/1", b"12345")
        device.receive()
        (shown,) = self.server.json("/connz?mqtt_client=meter-7&subs=1&auth=1")["connections"]
        self.assertEqual([shown[k] for k in ("kind", "type", "mqtt_client", "authorized_user", "account")],
                         ["Client", "mqtt", "meter-7", "dev", "A"])
        self.assertEqual(shown["out_msgs"], 1 if IS_TROUPE else 0)
        self.assertEqual(sorted(shown["subscriptions_list"]), ["m", "m.>"])
        self.assertEqual(self.server.json("/varz")["mqtt"]["port"], device.raw.sock.getpeername()[1])
        device.send(packet(DISCONNECT))
        for _ in ("connect", "disconnect"):
            client = json.loads(events.read_op().split(b"\r\n")[1])["client"]
            self.assertEqual((client["client_type"], client["client_id"]), ("mqtt", "meter-7"))

    @troupe_only
    def test_the_trace_names_packets_and_hides_the_password(self):
        server = self.start("-DV", config=self.config)
        device = self.connected("a\nb", server, **self.login)
        device.subscribe("t", options=1)
        device.publish("t")
        device.receive()
        for line in (' - mid:', '<<- [CONNECT clientID="a\\nb" version=3.1.1 keepAlive=0s username="dev" password=****]',
                     ' - "a\\nb" - "A/user:dev" - ->> [CONNACK rc=0]', '<<- [SUBSCRIBE "t" QoS=1 pi=1]', '->> [PUBLISH "t" QoS=0'):
            server.wait_log(line)


@troupe_only
class LeftOut(MqttCase):
    def shows(self, cause, words):
        wait_until(lambda: any(words in p["reason"] for p in problems(self.server, "mqtt_left_out")), words)
        self.assertEqual(metric(self.server, "troupe_mqtt_left_out", cause=cause), 1)

    def test_a_subject_without_a_topic(self):
        subscriber = self.subscriber("odd/#")
        self.client().send(pub("odd.a+b") + pub("odd.end"))
        self.assertEqual(subscriber.receive().topic, "odd/end")
        self.shows("no topic", '"odd.a+b"')
        self.server.wait_log("its subject is no valid topic")

    def test_a_persistent_session(self):
        self.assertEqual(self.device().login("keeper", clean=False), 3)
        self.shows("session", '"keeper"')
        self.server.wait_log("A persistent session needs JetStream, and JetStream is off: start with -js")


if __name__ == "__main__":
    unittest.main()
