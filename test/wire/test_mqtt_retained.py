"""Retained MQTT messages on one server, in memory and in the stream $MQTT_rmsgs, and Sparkplug B."""

import base64
import json
import time
import unittest

from harness import wait_until
from harness.jetstream import header
from harness.mqtt import (DISCONNECT, NO_RETAINED, PUBCOMP, PUBREC, PUBREL, RETAIN_AS_PUBLISHED, RETAINED_IF_NEW, SUBSCRIBE,
                          Fields, Message, ack_packet, data, packet, publish_packet)
from harness.mqtt_store import RETAINED, RetainedCase, leave, login, payloads, user
from harness.status_case import metric, problems


class Anywhere:
    """What holds with and without JetStream."""

    more = f"""no_auth_user: all, mappings {{ "old.>": "new.>" }}
               authorization {{ users: [{user("all")}
                                        {user("some", 'permissions { publish: "up.>", subscribe { deny: deny.secret } }')}] }}"""

    def test_the_last_value_with_the_lower_qos(self):
        for qos in range(3):
            self.retain(f"last/{qos}", b"old")
            self.retain(f"last/{qos}", b"new", qos)
        for level, granted in ((4, 0), (5, 1), (4, 2)):
            self.assertEqual(self.retained("last/+", options=granted, level=level),
                             [Message(f"last/{qos}", b"new", min(qos, granted), retain=True) for qos in range(3)])

    def test_filters(self):
        topics = ["$f/x9", "f", "f/", "f/a b", "f/v1.0/x", "f/x9"]
        for topic in topics:
            self.retain(topic, b"x")
        for pattern, wanted in {"f/#": topics[1:], "f/+": ["f/", "f/a b", "f/x9"], "+/x9": ["f/x9"], "$f/#": ["$f/x9"], "f": ["f"],
                                "f/v1.0/x": ["f/v1.0/x"], "f/none": [], "$share/g/f/#": []}.items():
            with self.subTest(pattern):
                self.assertEqual([topic for topic, _ in self.values(pattern)], wanted)

    def test_an_empty_payload_deletes_and_is_delivered(self):
        watcher = self.watcher("gone/+")
        for topic, payload in (("gone/a", b"x"), ("gone/b", b"x"), ("gone/a", b""), ("gone/never", b"")):
            self.retain(topic, payload)
            self.assertEqual(watcher.receive(), Message(topic, payload))
        self.assertEqual(self.values("gone/+"), [("gone/b", b"x")])

    def test_a_message_without_the_flag_changes_nothing(self):
        self.retain("stays", b"kept")
        self.connected().publish("stays", b"passing", 1)
        self.assertEqual(self.values("stays"), [("stays", b"kept")])

    def test_retain_handling(self):
        self.retain("handling", b"x")
        for options, counts in ((0, [1, 1]), (RETAINED_IF_NEW, [1, 0]), (NO_RETAINED, [0, 0])):
            device = self.subscriber("end", options=1)
            for count in counts:
                device.subscribe("handling", options=options)
                self.assertEqual(len(self.until_end(device)), count, options)

    def test_retain_as_published(self):
        plain, exact = self.watcher("rap"), self.watcher("rap", options=RETAIN_AS_PUBLISHED)
        for qos in range(3):
            self.retain("rap", b"x", qos)
            self.connected().publish("rap", b"y", 1)
            self.assertEqual([device.receive().retain for device in (plain, plain, exact, exact)], [False, False, True, False])

    def test_properties_and_the_subscription_identifier(self):
        props = [("format", 1), ("content_type", "t"), ("response", "back"), ("correlation", b"\0"), ("user", ("k", "v"))]
        self.retain("props", b"x", props=props)
        device = self.connected()
        device.subscribe("props", props=[("subscription", 7)])
        self.assertCountEqual(device.receive().props, [*props, ("subscription", 7)])

    def test_a_message_id_is_no_reason_to_keep_the_old_value(self):
        for payload in (b"old", b"new"):
            self.retain("dedup", payload, props=[("user", ("Nats-Msg-Id", "1"))])
        self.assertEqual(self.values("dedup"), [("dedup", b"new")])

    def test_expiry(self):
        self.retain("expiry/long", b"x", props=[("expiry", 100)])
        self.retain("expiry/short", b"old")
        self.retain("expiry/short", b"x", props=[("expiry", 1)])
        (last,) = wait_until(lambda: len(got := self.retained("expiry/+")) < 2 and got, "the expiry")
        self.assertEqual(last.topic, "expiry/long")
        self.assertIn(dict(last.props)["expiry"], range(50, 100))

    def test_permissions_and_mappings(self):
        """Attack case 22."""
        for topic in ("deny/secret", "deny/open", "old/a"):
            self.retain(topic, b"x")
        self.assertEqual(self.connected(**login("some")).publish("deny/mine", b"x", 1, retain=True), 0x87)
        self.assertEqual(self.values("deny/+", "old/+", "new/+", **login("some")), [("deny/open", b"x"), ("new/a", b"x")])

    def test_a_publisher_that_closes_right_behind_it(self):
        watcher = self.watcher("hasty/+")
        for n in range(30):
            goodbye = packet(DISCONNECT) if n % 2 else b""
            self.connected(level=4).send(publish_packet(f"hasty/{n}", b"x", n % 3, retain=True) + goodbye).raw.close()
            self.assertEqual(watcher.receive().topic, f"hasty/{n}")
        self.assertEqual(len(self.values("hasty/+")), 30)

    def test_later_messages_do_not_overtake_it(self):
        watcher = self.watcher("order")
        self.connected(level=4).send(b"".join(publish_packet("order", str(n), retain=n % 3 == 0) for n in range(300)))
        self.assertEqual([int(watcher.receive().payload) for _ in range(300)], list(range(300)))
        self.assertEqual(self.values("order"), [("order", b"297")])

    def test_a_subscriber_at_the_same_moment_gets_it(self):
        publisher, device = self.connected(), self.connected()
        for n in range(100):
            publisher.begin_publish(f"race/{n}", b"x", retain=True)
            device.send(packet(SUBSCRIBE, b"\0\1\0" + data(f"race/{n}") + b"\0"))
            while f"race/{n}".encode() + b"\0x" not in device.read()[2]:
                pass

    def test_a_will(self):
        watcher = self.watcher("will")
        self.connected(will=("will", "gone", 1), will_retain=True).raw.close()
        self.assertEqual(watcher.receive(), Message("will", b"gone"))
        self.assertEqual(self.retained("will", options=1), [Message("will", b"gone", 1, retain=True)])

    def test_the_old_will_comes_before_what_the_successor_says(self):
        watcher = self.watcher("twin/+")
        for n in range(60):
            self.connected(f"twin{n}", will=(f"twin/{n}", "offline", 0), will_retain=True)
            for _ in range(n % 2):  # so that the two meet on any pair of reactors
                self.device()
            self.device(level=4).begin_login(f"twin{n}").publish(f"twin/{n}", b"online", retain=n % 3 > 0)
            self.assertEqual(payloads(watcher, 2), [b"offline", b"online"])

    def test_payloads_near_max_payload(self):
        """The record's own headers do not count."""
        payload = bytes(range(256)) * 4095 + b"x" * 230
        for n in range(3):
            self.retain(f"large/{n}", payload)
        self.assertTrue(self.values("large/+") == [(f"large/{n}", payload) for n in range(3)])
        publisher = self.connected()
        publisher.begin_publish("large/0", payload + b"x", 1, retain=True)
        self.assertEqual(publisher.disconnect_code(), 0x95)

    def test_a_sparkplug_birth_leaves_a_certificate(self):
        watcher = self.watcher("spBv1.0/g/#", "$sparkplug/#")
        publisher, births = self.connected(), ["spBv1.0/g/DBIRTH/n/d", "spBv1.0/g/NBIRTH/n"]
        for qos, topic in enumerate(births):
            publisher.publish(topic, b"born", qos)
            self.assertEqual([watcher.receive().topic for _ in range(2)], [topic, f"$sparkplug/certificates/{topic}"])
        for topic in ("spBv1.0/g/NDATA/n", "spBv1.0/g/NBIRTH", "spBv2.0/g/NBIRTH/n"):
            publisher.publish(topic, b"x", 1)
        self.assertEqual(self.values("$sparkplug/#", "spBv1.0/g/#"), [(f"$sparkplug/certificates/{topic}", b"born") for topic in births])

    def test_a_sparkplug_death_gets_the_time(self):
        topic, rest = "spBv1.0/h/NDEATH/n", b"\x12\x03abc"
        watcher, nats = self.watcher(topic), self.client().send("SUB spBv1//0.h.> 1\r\n").fence()
        began = int(time.time() * 1000)
        self.connected(will=(topic, b"\x08\x01" + rest, 1)).raw.close()
        fields = Fields(watcher.receive().payload)
        self.assertEqual(fields.take(1), b"\x08")
        self.assertTrue(began <= fields.varint() <= time.time() * 1000)
        self.assertEqual(fields.rest, rest)
        self.assertTrue(nats.read_op().endswith(b"\r\n\x08\x01" + rest + b"\r\n"))
        self.connected().publish(topic, b"\x12\x7fcut")
        self.assertEqual(watcher.receive().payload, b"\x12\x7fcut")


class InMemory(Anywhere, RetainedCase):
    jetstream = None


class InAStream(Anywhere, RetainedCase):
    def record(self, subject):
        return self.asker().api(f"STREAM.MSG.GET.{RETAINED}", {"last_by_subj": f"$MQTT.rmsgs.{subject}"}).get("message")

    def headers(self, subject):
        lines = base64.b64decode(self.record(subject)["hdrs"]).decode().split("\r\n")[1:-2]
        return dict(line.split(":", 1) for line in lines)

    def test_records_are_those_of_nats_server(self):
        self.retain("go/v1.0", b"x", 2)
        self.assertEqual(self.record("go.v1//0")["data"], "eA==")
        headers = self.headers("go.v1//0")
        self.assertEqual([headers[f"Nmqtt-R{name}"] for name in ("Topic", "Flags", "Source")], ["go/v1.0", "5", "all"])
        self.assertRegex(headers["Nmqtt-ROrigin"], r"^[0-9A-Za-z]{8}$")
        self.retain("go/v1.0", b"")
        self.assertEqual(self.headers("go.v1//0")["Nmqtt-RFlags"], "-3")

    def test_records_of_nats_server_are_read(self):
        self.retain("create", b"x")
        old = {"origin": "abcdefgh", "subject": "from.old", "topic": "from/old", "msg": "b2xk", "flags": 5, "source": "u"}
        go = "NATS/1.0\r\nNmqtt-RTopic:from/{}\r\nNmqtt-RFlags:{}\r\nNmqtt-ROrigin:abcdefgh\r\n\r\n".format
        nats = self.asker()
        for name, body, headers in (("new", "{new}", go("new", "3")), ("old", json.dumps(old), None), ("deleted", "", go("deleted", "-1")),
                                    ("plain", "null", None), ("a+b", "x", go("a+b", "1"))):
            self.assertIn("seq", nats.publish(f"$MQTT.rmsgs.from.{name}", body, headers))
        self.assertEqual(self.retained("from/+", options=2), [Message("from/new", b"{new}", 1, retain=True),
                                                              Message("from/old", b"old", 2, retain=True),
                                                              Message("from/plain", b"null", retain=True)])

    def test_an_expired_record_is_removed(self):
        self.retain("removed", b"x", props=[("expiry", 100)])
        self.assertTrue(self.record("removed"))
        self.asker().publish("$MQTT.rmsgs.removed", "x", header(Nmqtt_RFlags=1, Nmqtt_Expires=int(time.time() * 1000) + 100))
        wait_until(lambda: not self.record("removed"), "the removal")

    def test_a_persistent_session_gets_them_after_a_reconnect(self):
        for n in range(5):
            self.retain(f"owed/{n}", b"x")
        device = self.subscribed("owed", "owed/+", props=[("receive_maximum", 1)])
        first = device.receive(ack=False)
        leave(device)
        device = self.resumed("owed")
        got = [device.receive() for _ in range(5)]
        self.assertEqual((got[0].topic, got[0].pid, got[0].dup), (first.topic, first.pid, True))
        self.assertEqual(sorted((m.topic, m.retain) for m in got), [(f"owed/{n}", True) for n in range(5)])
        self.connected().publish("owed/0", b"new", 1)
        self.assertEqual(device.receive(), Message("owed/0", b"new", 1))

    def test_they_come_after_a_resume_whose_last_message_in_flight_has_expired(self):
        self.retain("after", b"x")
        device, publisher = self.subscribed("after", "flights"), self.connected()
        for seconds in (100, 1):
            publisher.publish("flights", qos=1, props=[("expiry", seconds)])
            device.receive(ack=False)
        began = time.time()
        leave(device)
        wait_until(lambda: time.time() > began + 1.1, "the expiry")
        device = self.resumed("after")
        self.assertTrue(device.receive().dup)
        device.send(packet(SUBSCRIBE, b"\0\1\0" + data("after") + b"\0"))
        while not device.read()[2].endswith(b"after\0x"):
            pass

    def test_a_repeated_qos_2_message_does_not_bring_an_old_value_back(self):
        device = self.session("repeater", level=4)
        device.send(publish_packet("twice", b"old", 2, 7, retain=True)).acked(PUBREC, 7)
        self.retain("twice", b"new")
        leave(device)
        device = self.resumed("repeater", level=4)
        device.send(publish_packet("twice", b"old", 2, 7, retain=True, dup=True)).acked(PUBREC, 7)
        device.send(ack_packet(PUBREL, 7)).acked(PUBCOMP, 7)
        self.assertEqual(self.values("twice"), [("twice", b"new")])


class OwnStream(RetainedCase):
    serve = False

    def test_an_acknowledged_value_survives_a_crash(self):
        for topic, payload in (("a", b"x"), ("b", b"x"), ("b", b"")):
            self.retain(topic, payload)
        self.crash()
        self.assertEqual(self.values("+"), [("a", b"x")])

    def test_wills_are_retained_at_shutdown(self):
        self.connected(will=("state/clean", "gone", 0), will_retain=True)
        self.session("kept", will=("state/kept", "gone", 1), will_retain=True)
        self.restart()
        self.assertEqual(self.values("state/+"), [("state/clean", b"gone"), ("state/kept", b"gone")])

    def test_a_full_stream(self):
        self.retain("full/a", b"x")
        self.assertNotIn("error", self.edit(RETAINED, max_msgs=1, discard="new"))
        watcher, device = self.watcher("full/+"), self.connected()
        self.assertEqual([device.publish("full/b", b"refused", qos, retain=True) for qos in (1, 2)], [0x97, 0x97])
        self.assertEqual(self.connected("old", level=4).send(publish_packet("full/b", b"refused", 1, retain=True)).last_words(), [])
        device.publish("full/b", b"routed", retain=True)
        self.assertEqual(watcher.receive().payload, b"routed")
        self.assertIn(RETAINED, wait_until(lambda: problems(self.server, "mqtt_store"), "the problem")[0]["reason"])
        self.assertEqual(metric(self.server, "troupe_mqtt_store_troubles", cause="retained"), 4)
        self.assertEqual(self.values("full/+"), [("full/a", b"x")])


class NoAnswer(RetainedCase):
    jetstream = None
    block = 'js_domain: nowhere, js_api_timeout: "200ms"'

    def test_live_messages_go_on_without_them(self):
        watcher, publisher = self.device().begin_login(), self.device().begin_login()
        self.assertEqual((watcher.connack(), publisher.connack(), watcher.subscribe("a")), (0, 0, [0]))
        publisher.publish("a", b"x", retain=True)
        self.assertEqual(watcher.receive(), Message("a", b"x"))
        self.assertEqual(metric(self.server, "troupe_mqtt_left_out", cause="retained"), 1)
        self.assertEqual(metric(self.server, "troupe_mqtt_store_troubles", cause="retained"), 1)


if __name__ == "__main__":
    unittest.main()
