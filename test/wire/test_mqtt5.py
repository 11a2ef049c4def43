"""MQTT 5, which nats-server lacks: properties as headers, the client's limits, reason codes."""

import signal
import time
import unittest

from harness import Server, hmsg, hpub, pub, wait_until
from harness.mqtt import DISCONNECT, NO_LOCAL, Message, MqttCase, mqtt_config, packet, troupe_only
from harness.status_case import metric


@troupe_only
class Mqtt5Case(MqttCase):
    level = 5
    more = "reactors: 2"


class Properties(Mqtt5Case):
    def test_connack_states_the_limits(self):
        device = self.connected("", clean=False, props=[("session_expiry", 60)])
        self.assertEqual(len(device.offered.pop("assigned_id")), 22)
        self.assertEqual(device.offered, {"receive_maximum": 1024, "alias_maximum": 64, "packet_size": 1024 * 1024 - 25,
                                          "session_expiry": 0})

    def test_properties_arrive_as_sent_and_as_headers(self):
        props = [("format", 1), ("content_type", "text/plain"), ("response", "back/here"), ("correlation", b"\0\xff"),
                 ("user", ("k", "1")), ("user", ("k", "2")), ("user", ("Nats-Msg-Id", "7"))]
        nats = self.client(headers=True).send("SUB p 1\r\n").fence()
        new, old = self.subscriber("p", options=1), self.subscriber("p", level=4)
        self.connected().publish("p", b"x", 1, props=props)
        self.assertEqual(new.receive(), Message("p", b"x", 1, props=props))
        self.assertEqual(old.receive(), Message("p", b"x"))
        lines = ["NATS/1.0", "Nmqtt-Pub:1", "Nmqtt-Format:1", "Content-Type: text/plain", "Nmqtt-Response:back.here",
                 "Nmqtt-Correlation:AP8=", "k: 1", "k: 2", "Nats-Msg-Id: 7"]
        got = nats.read_op()
        inbox = got.split()[3].decode()
        self.assertRegex(inbox, r"^_INBOX\.")
        self.assertEqual(got, hmsg("p", "1", "\r\n".join(lines) + "\r\n\r\n", "x", reply=inbox))

    def test_without_correlation_data_the_response_topic_is_the_reply_subject(self):
        nats = self.client(headers=True).send("SUB q 1\r\n").fence()
        self.connected().publish("q", b"x", props=[("response", "back/here")])
        nats.expect(hmsg("q", "1", "NATS/1.0\r\nNmqtt-Pub:0\r\nNmqtt-Response:back.here\r\n\r\n", "x", reply="back.here"))

    def test_no_property_writes_a_header_of_its_choice(self):
        nats = self.client(headers=True).send("SUB sly 1\r\n").fence()
        subscriber, publisher = self.subscriber("sly"), self.connected()
        props = [("content_type", "a\r\nNats-Rollup: all")] + [("user", pair) for pair in (
            ("a", "b\r\n\r\nPING"), ("a: b\r\nc", "d"), ("Nats-Rollup", "all"), ("nats-trace-dest", "x"), ("Nmqtt-Pub", "2"),
            ("Content-Type", "x"), ("", ""), ("a=b", "%41"), ("pad", " x "), ("Troupe-Dead-Subject", "pay"))]
        publisher.publish("sly", props=props)
        self.assertEqual(subscriber.receive().props, props[3:])  # without those that have control characters
        names = [line.split(b":")[0] for line in nats.read_op().split(b"\r\n")[2:] if line]
        self.assertEqual(names, [b"Nmqtt-Pub", b"Nmqtt-Content-Type"] + [b"Nmqtt-User"] * 10)

    def test_a_nats_request_is_answered_by_a_device(self):
        device = self.subscriber("ask")
        nats = self.client(headers=True).send(b"SUB _INBOX.a.1 1\r\n" + hpub("ask", "NATS/1.0\r\nUnit: kWh\r\n\r\n", "?", "_INBOX.a.1"))
        self.assertEqual(device.receive().props, [("user", ("Unit", "kWh")), ("response", "_INBOX/a/1")])
        device.publish("_INBOX/a/1", b"42")
        self.assertTrue(nats.read_op().endswith(b"42\r\n"))

    def test_a_header_that_is_no_text_is_left_out(self):
        device = self.subscriber("odd")
        self.client(headers=True).send(hpub("odd", b"NATS/1.0\r\nA: \xff\r\nB: 1\r\nC: a\tb\r\n\r\n", "x"))
        self.assertEqual(device.receive(), Message("odd", b"x", props=[("user", ("B", "1"))]))
        self.assertGreater(metric(self.server, "troupe_mqtt_left_out", cause="header"), 0)

    def test_expiry_counts_down_and_drops_what_waits(self):
        subscriber, publisher = self.subscriber("e", options=1, props=[("receive_maximum", 1)]), self.connected()
        for payload, seconds in ((b"first", 100), (b"brief", 1), (b"last", 100)):
            publisher.publish("e", payload, 1, props=[("expiry", seconds)])
        began, first = time.time(), subscriber.receive(ack=False)
        wait_until(lambda: time.time() > began + 1.1, "the expiry")
        subscriber.acknowledge(first)
        last = subscriber.receive()
        self.assertEqual(last.payload, b"last")
        self.assertIn(dict(last.props)["expiry"], range(80, 100))


class Subscriptions(Mqtt5Case):
    def test_identifiers_of_all_that_match(self):
        device = self.connected()
        for number, pattern in enumerate(("i/a", "i/+", "i/#", "i/b"), 1):
            device.subscribe(pattern, props=[("subscription", number * 1000)])
        device.publish("i/a")
        self.assertEqual(sorted(value for _, value in device.receive().props), [1000, 2000, 3000])
        device.fence()

    def test_no_local(self):
        device, other = self.subscriber("n/a", options=NO_LOCAL), self.connected()
        self.assertEqual(device.publish("n/a", b"own", 1), 0x10)
        other.publish("n/a", b"other")
        self.assertEqual(device.receive().payload, b"other")
        device.subscribe("n/#")
        device.publish("n/a", b"by the wildcard")
        self.assertEqual(device.receive().payload, b"by the wildcard")

    def test_reason_codes(self):
        device = self.connected()
        self.assertEqual(device.subscribe("ok", "a/#/b", "$MQTT/msgs/#", "$share/g/x", "$share/g", options=2), [2, 0x8F, 0x87, 1, 0x8F])
        self.assertEqual(device.unsubscribe("ok", "ok", "$share/g/x"), [0, 0x11, 0])
        self.assertEqual([device.publish(topic, qos=qos) for topic in ("nobody", "$MQTT/x") for qos in (1, 2)], [0x10, 0x10, 0x87, 0x87])

    def test_a_star_is_no_wildcard(self):
        device = self.subscriber("s/*")
        self.assertEqual(device.publish("s/a", qos=1), 0x10)
        device.publish("s/*")
        self.assertEqual(device.receive().topic, "s/*")


class Limits(Mqtt5Case):
    def test_topic_aliases_both_ways(self):
        subscriber, publisher = self.subscriber("a/#", props=[("alias_maximum", 1)]), self.connected()
        for topic, alias in (("a/1", 64), ("", 64), ("a/2", 64), ("", 64)):
            publisher.publish(topic, props=[("alias", alias)])
        self.assertEqual([(m.topic, m.props) for m in (subscriber.receive() for _ in range(4))],
                         [("a/1", [("alias", 1)]), ("", [("alias", 1)]), ("a/2", []), ("a/2", [])])

    def test_receive_maximum_counts_qos_2_until_pubcomp(self):
        subscriber, publisher = self.subscriber("r", options=2, props=[("receive_maximum", 1)]), self.connected()
        for payload in (b"1", b"2"):
            publisher.publish("r", payload, 2)
        first = subscriber.receive(ack=False)
        subscriber.fence().acknowledge(first)
        self.assertEqual(subscriber.receive().payload, b"2")

    def test_maximum_packet_size(self):
        subscriber = self.subscriber("big", props=[("packet_size", 100)])
        self.client().send(pub("big", "x" * 93) + pub("big", "x" * 92))
        self.assertEqual(len(subscriber.receive().payload), 92)
        self.assertEqual(metric(self.server, "troupe_mqtt_left_out", cause="too large"), 1)


class Ends(Mqtt5Case):
    def test_disconnect_with_a_will(self):
        subscriber = self.subscriber("w")
        props = [("content_type", "t"), ("user", ("a", "b"))]
        self.connected(will=("w", "kept", 0)).send(packet(DISCONNECT, b"\0")).last_words()
        self.connected(will=("w", "sent", 0, [("will_delay", 60), *props])).send(packet(DISCONNECT, b"\4"))
        self.assertEqual(subscriber.receive(), Message("w", b"sent", props=props))

    def test_the_client_hears_why(self):
        first = self.connected("twin")
        self.connected("twin")
        self.assertEqual(first.disconnect_code(), 0x8E)
        self.assertEqual(self.connected(keep_alive=1).disconnect_code(), 0x8D)
        self.assertEqual(self.device().login(props=[("method", "SCRAM-SHA-1")]), 0x8C)

    def test_lame_duck_mode_sends_clients_elsewhere(self):
        server = Server(config=mqtt_config(more='lame_duck_duration: "30s", lame_duck_grace_period: "10ms"'))
        self.addCleanup(server.kill)
        device = self.connected(server=server)
        server.signal(signal.SIGUSR2)
        self.assertEqual(device.disconnect_code(), 0x9C)
        self.assertEqual(server.wait_exit(), 0)


if __name__ == "__main__":
    unittest.main()
