"""The statements of MQTT 3.1.1 and 5 that no other module checks, and the lists that name a test for each statement."""

import functools
import importlib
import pathlib
import re
import string
import time
import unittest

from harness import pub, wait_until
from harness.mqtt import (CONNACK, CONNECT, DISCONNECT, PINGREQ, PINGRESP, PUBACK, PUBCOMP, PUBLISH, PUBREC, PUBREL, SUBACK, SUBSCRIBE,
                          UNSUBACK, UNSUBSCRIBE, Message, MqttClient, ack_packet, connect_packet, data, packet, properties, publish_packet,
                          varint)
from harness.mqtt_store import RetainedCase, StoreCase, leave, login, numbers, payloads, user
from harness.websocket import BINARY, TEXT, WebSocketCase, WebSocketClient, frame

STATEMENTS = {"mqtt_statements_3.txt": 141, "mqtt_statements_5.txt": 251}
TEST_NAME = r"test_\w+\.\w+\.test_\w+"
NO_TEXTS = (b"a\xff", b"a\xc0\xaf", b"a\xed\xa0\x80", b"a\0b")
AUTH, MALFORMED, VIOLATION = 15, 0x81, 0x82
CLEAN, WILL, WILL_RETAIN, PASSWORD, USER = 2, 4, 32, 64, 128


class Lists(unittest.TestCase):
    def test_each_statement_has_a_verdict_and_each_test_exists(self):
        for file, count in STATEMENTS.items():
            lines = [line for line in pathlib.Path(__file__).with_name(file).read_text().splitlines() if line and line[0] != "#"]
            self.assertEqual((len(lines), len({line.split()[0] for line in lines})), (count, count), file)
            for line in lines:
                with self.subTest(line):
                    self.assertRegex(line, rf"^MQTT-\d+\.\d+\.\d+-\d+ +\| [^|]+ \| (client|not: \S.+|{TEST_NAME}(, {TEST_NAME})*)$")
                    for name in re.findall(TEST_NAME, line):
                        module, case, test = name.split(".")
                        found = getattr(importlib.import_module(module), case)
                        self.assertTrue(issubclass(found, unittest.TestCase) and hasattr(found, test), name)


def cases(levels=(4, 5), persistent=(False, True)):
    """Runs a test for each version, with clean and with persistent sessions. It gets a name for its topics and client ids."""
    def decorate(test):
        @functools.wraps(test)
        def run(self):
            for self.level in levels:
                for self.persistent in persistent:
                    with self.subTest(level=self.level, persistent=self.persistent):
                        test(self, f"{test.__name__}-{self.level}-{self.persistent}")
        return run
    return decorate


class StatementCase(RetainedCase):
    persistent = False

    @property
    def no_props(self):
        return b"\0" if self.level == 5 else b""

    def opened(self, name, **options):
        return (self.session if self.persistent else self.connected)(name, **options)

    def reader(self, name, options, **more):
        device = self.opened(name, **more)
        self.assertEqual(device.subscribe(name, options=options), [options & 3])
        return device

    def message(self, topic, payload=b"", props=(), **options):
        return publish_packet(topic, payload, props=props if self.level == 5 else None, **options)

    def filters(self, kind, *entries, pid=b"\0\1", flags=None):
        return packet(kind, pid + self.no_props + b"".join(entries), flags)

    def connect(self, flags, *fields, name="MQTT", props=None):
        return packet(CONNECT, data(name) + bytes([self.level, flags, 0, 0]) + (props or self.no_props) + b"".join(fields))


class Violations(StatementCase):
    def closes(self, name, packets, code):
        """The will tells the end for a violation from that for a DISCONNECT."""
        watcher = self.subscriber(name)
        for n, bad in enumerate(packets):
            with self.subTest(bad):
                words = self.connected(will=(name, str(n), 0)).send(bad).last_words()
                self.assertEqual(words, [(DISCONNECT, bytes([code, 0]))] if self.level == 5 else [])
                self.assertEqual(watcher.receive().payload, str(n).encode())

    @cases(persistent=[False])
    def test_strings(self, name):
        for text in NO_TEXTS:
            packets = [self.message(text), self.filters(SUBSCRIBE, data(text), b"\0"), self.filters(UNSUBSCRIBE, data(text))]
            if self.level == 5:
                props = (("content_type", text), ("response", text), ("user", (text, "v")), ("user", ("k", text)))
                packets += [self.message("t", props=[one]) for one in props]
            self.closes(name, packets, MALFORMED)

    @cases(persistent=[False])
    def test_flags(self, name):
        good = [ack_packet(kind, 1) for kind in (PUBACK, PUBREC, PUBREL, PUBCOMP)] + [packet(PINGREQ), packet(DISCONNECT), packet(AUTH)]
        good += [self.filters(SUBSCRIBE, data("t"), b"\0"), self.filters(UNSUBSCRIBE, data("t"))]
        packets = [bytes([one[0] ^ 1 << bit]) + one[1:] for one in good for bit in range(4)]
        reserved = (3, 64, 128) if self.level == 5 else (3, 4, 8, 16, 32, 64, 128)
        packets += [self.filters(SUBSCRIBE, data("t"), bytes([options])) for options in reserved]
        self.closes(name, [*packets, self.message("t", qos=3), self.message("t", dup=True)], MALFORMED)

    @cases(persistent=[False])
    def test_packets(self, name):
        self.closes(name, [connect_packet(level=self.level), packet(CONNACK, b"\0\0"), packet(AUTH), self.message(""),
                           self.message("t", qos=1, pid=0), self.message("t", qos=2, pid=0),
                           self.filters(SUBSCRIBE), self.filters(SUBSCRIBE, data(""), b"\0"),
                           self.filters(SUBSCRIBE, data("t"), b"\0", pid=b"\0\0"),
                           self.filters(UNSUBSCRIBE), self.filters(UNSUBSCRIBE, data("")),
                           self.filters(UNSUBSCRIBE, data("t"), pid=b"\0\0")], VIOLATION)
        self.closes(name, [self.message(topic) for topic in ("+", "#", "a/+/b", "a/#", "a+", "a#")], 0x90)
        if self.level == 5:
            self.closes(name, [self.message("t", props=[("alias", alias)]) for alias in (0, 65)], 0x94)
            self.closes(name, [packet(PUBLISH, data("t"))], MALFORMED)

    @cases(persistent=[False])
    def test_connects(self, _):
        c, will = data("c"), self.no_props + data("t") + data("gone")
        packets = [packet(PINGREQ), self.message("t"), self.connect(CLEAN, c, name="MQTX"), self.connect(CLEAN | 1, c), self.connect(CLEAN),
                   self.connect(CLEAN | WILL, c), self.connect(CLEAN | WILL, c, will[:-6]), self.connect(CLEAN, c, will),
                   self.connect(CLEAN | 8, c), self.connect(CLEAN | 16, c), self.connect(CLEAN | WILL_RETAIN, c),
                   self.connect(CLEAN | WILL | 24, c, will), self.connect(CLEAN, c, data("u")), self.connect(CLEAN | USER, c),
                   self.connect(CLEAN | USER, c, data("u"), data("p")), self.connect(CLEAN | USER | PASSWORD, c, data("u"))]
        packets += [connect_packet(level=self.level, will=(text, "", 0)) for text in (*NO_TEXTS, "", "a/+")]
        if self.level == 4:
            packets.append(connect_packet(password="p"))
        for bad in packets:
            with self.subTest(bad):
                words = self.device().send(bad).last_words()
                self.assertIn(words, [[]] + [[(CONNACK, bytes([0, code, 0]))] for code in (MALFORMED, VIOLATION, 0x90) if self.level == 5])

    @cases(persistent=[False])
    def test_filters(self, name):
        bad = ["#/a", "a/#/b", "a#", "a/b#", "+a", "a+", "a/+b/c", "$share//a", "$share/g", "$share/g/", "$share/+/a", "$share/g#/a"]
        self.assertEqual(self.connected(name).subscribe(*bad), [0x8F if self.level == 5 else 0x80] * len(bad))


class Connects(StatementCase):
    more = f"""no_auth_user: all, authorization {{ users: [{user("all")}] }}"""

    @cases(persistent=[False])
    def test_a_refusal_is_the_last_packet(self, name):
        """It has no Session Present though the session exists, and the message behind the CONNECT goes nowhere."""
        self.absent(name, "unused")
        watcher = self.subscriber(name)
        refusals = [({"user": "all", "password": "wrong"}, 5, 0x87), ({"client_id": "x" * 5000}, 2, 0x85)]
        refusals += [({"client_id": text}, 2, 0x85) for text in NO_TEXTS] + [({"user": text}, 4, 0x86) for text in NO_TEXTS]
        refusals += [({"props": [("method", "x")]}, None, 0x8C)] if self.level == 5 else [({"client_id": ""}, 2, None), ({"level": 6}, 1, None)]
        for options, old, new in refusals:
            with self.subTest(str(options)[:50]):
                bad = connect_packet(**{"client_id": name, "level": self.level, "clean": False} | options)
                self.assertEqual(self.device().send(bad + self.message(name)).last_words(),
                                 [(CONNACK, bytes([0, new, 0] if self.level == 5 else [0, old]))])
        self.has_no_more(watcher, name)

    @cases(persistent=[False])
    def test_connack_comes_first_and_once(self, name):
        self.absent(name, name)
        self.tell(name, b"x")
        device = self.device().send(connect_packet(name, self.level, clean=False) + packet(PINGREQ))
        self.assertEqual((device.connack(), device.present), (0, True))
        self.assertCountEqual([device.read()[0] for _ in range(2)], [PUBLISH, PINGRESP])
        device.fence()

    @cases(persistent=[False])
    def test_all_fields_and_the_usual_client_ids(self, name):
        watcher, letters = self.subscriber(name), string.digits + string.ascii_letters
        for client_id in ("0", letters[:23], letters[23:46], letters[46:]):
            self.connected(client_id, will=(name, client_id, 0), **login("all")).fence().raw.close()
            self.assertEqual(watcher.receive(), Message(name, client_id.encode()))

    @cases(levels=[5])
    def test_assigned_ids_differ(self, _):
        devices = [self.opened("") for _ in range(10)]
        self.assertEqual(len({device.fence().offered["assigned_id"] for device in devices}), 10)

    @cases(persistent=[True])
    def test_a_clean_session_neither_takes_nor_leaves_state(self, name):
        self.absent(name, name)
        self.tell(name, b"old")
        device = self.subscriber(f"{name}/clean", options=1, client_id=name)
        self.assertFalse(device.present)
        device.publish(f"{name}/kept", b"x", 1, retain=True)
        self.has_no_more(device, f"{name}/clean")
        leave(device)
        device = self.subscribed(name, f"{name}/end")
        for topic in (name, f"{name}/clean"):
            self.connected().publish(topic, qos=1)
        self.has_no_more(device, f"{name}/end")
        self.assertEqual(self.values(f"{name}/kept"), [(f"{name}/kept", b"x")])

    @cases()
    def test_a_will_has_its_qos_and_retain_flag_and_comes_once(self, name):
        watcher = self.subscriber(f"{name}/+", options=2)
        for qos in range(3):
            topic, client_id = f"{name}/{qos}", f"{name}{qos}"
            self.opened(client_id, will=(topic, "gone", qos), will_retain=qos == 1).raw.close()
            self.assertEqual(watcher.receive(), Message(topic, b"gone", qos))
            self.connected(client_id, clean=not self.persistent).raw.close()
            self.connected(client_id)
            leave(self.opened(f"{client_id}-polite", will=(topic, "withdrawn", qos)))
            self.connected(f"{client_id}-polite")
            self.has_no_more(watcher, topic)
        self.assertEqual(self.retained(f"{name}/+", options=1), [Message(f"{name}/1", b"gone", 1, retain=True)])

    @cases(levels=[5])
    def test_properties_keep_their_order(self, name):
        props = [("format", 0), ("content_type", " ü "), ("response", "/a b/v1.0/*"), ("correlation", b"")]
        props += [("user", pair) for pair in (("z", "1"), ("a b", ""), ("z", "0"), ("Nats-X", " ü "), ("A", "%41"))]
        watcher, device = self.reader(name, 1), self.opened(f"{name}-will", will=(name, "", 1, props))
        device.publish(name, qos=1, props=props)
        device.raw.close()
        self.assertEqual([watcher.receive().props for _ in range(2)], [props] * 2)


class Answers(StatementCase):
    @cases()
    def test_byte_for_byte(self, name):
        """The client of MQTT 5 wants no information on problems and responses, and no packet longer than a bare CONNACK."""
        new, p, ok = self.level == 5, self.no_props, data(name)
        limits = properties([("packet_size", 16), ("session_expiry", 60 * self.persistent)])[1:] + b"\x17\0\x19\0"
        device = self.device().send(self.connect(CLEAN * (not self.persistent), ok, props=new and varint(len(limits)) + limits))
        self.assertEqual((device.connack(), set(device.offered)), (0, {"receive_maximum", "alias_maximum", "packet_size"} if new else set()))
        device.send(self.message("nobody"))
        entries = (ok, b"\2", data("$MQTT/x"), b"\1", data(f"{name}/0"), b"\0", ok, b"\1")
        for question, kind, old_body, new_body in (
                (self.message("$MQTT/x", qos=1, pid=0x1234), PUBACK, b"\x12\x34", b"\x12\x34\x87"),
                (self.message("$MQTT/x", qos=2, pid=0x2345), PUBREC, b"\x23\x45", b"\x23\x45\x87"),
                (self.filters(SUBSCRIBE, *entries, pid=b"\xff\xff"), SUBACK, b"\xff\xff\2\x80\0\1", b"\xff\xff\0\2\x87\0\1"),
                (self.filters(UNSUBSCRIBE, data("never"), ok, ok, pid=b"\1\0"), UNSUBACK, b"\1\0", b"\1\0\0\x11\0\x11"),
                (self.filters(UNSUBSCRIBE, data("never")), UNSUBACK, b"\0\1", b"\0\1" + p + b"\x11"),
                (packet(PINGREQ), PINGRESP, b"", b"")):
            self.assertEqual(device.send(question).read(), (kind, 0, new_body if new else old_body))
        self.assertIn(device.send(ack_packet(PUBREL, 9)).read(), [(PUBCOMP, 0, b"\0\x09" + code) for code in (b"", b"\x92"[:new])])
        self.assertEqual(device.send(packet(0)).last_words(), [(DISCONNECT, b"\x82\0")] if new else [])

    @cases(persistent=[False])
    def test_a_delivery_with_qos_0_has_no_id_and_the_shortest_length(self, name):
        device, publisher = self.reader(name, 0), self.connected()
        for length in (127, 128, 16383, 16384):
            payload = b"x" * (length - len(data(name) + self.no_props))
            publisher.publish(name, payload, 1, dup=True)
            wanted = self.message(name, payload)
            self.assertTrue(device.raw.read_exact(len(wanted)) == wanted, length)


class Flows(StatementCase):
    @cases()
    def test_each_qos_is_the_lower_of_both(self, name):
        device, publisher = self.opened(name), self.opened(f"{name}-from")
        for granted in (2, 1, 0):
            self.assertEqual(device.subscribe(name, options=granted), [granted])
            for qos in range(3):
                publisher.publish(name, b"x", qos, dup=qos > 0)
                self.assertEqual(device.receive(), Message(name, b"x", min(qos, granted)))
        publisher.fence()

    @cases()
    def test_a_finished_id_begins_a_new_message(self, name):
        device, publisher = self.reader(name, 1), self.opened(f"{name}-from")
        for body in numbers(2):
            publisher.send(self.message(name, body, qos=1, pid=7, dup=True)).acked(PUBACK, 7)
        if self.level == 5:
            self.assertEqual(publisher.send(self.message("$MQTT/x", qos=2, pid=7)).acked(PUBREC, 7), 0x87)
        for body in numbers(4, 2):
            for _ in range(2):
                publisher.send(self.message(name, body, qos=2, pid=7, dup=True)).acked(PUBREC, 7)
            self.assertEqual(publisher.send(ack_packet(PUBREL, 7)).read(), (PUBCOMP, 0, b"\0\7"))
        self.assertEqual(payloads(device, 4), numbers(4))
        self.has_no_more(device, name)

    @cases()
    def test_ids_are_unused_and_all_keeps_its_order(self, name):
        device, publisher = self.reader(name, 2), self.opened(f"{name}-from")
        got = []
        for qos, answer in ((1, PUBACK), (2, PUBREC)):
            for pid in [publisher.begin_publish(name, body, qos) for body in numbers(50)]:
                publisher.acked(answer, pid)
            got += [device.receive(ack=False) for _ in range(50)]
        self.assertEqual(got, [Message(name, body, qos) for qos in (1, 2) for body in numbers(50)])
        device.send(b"".join(ack_packet(PUBREC, m.pid) for m in got[50:]))
        self.assertEqual([device.read() for _ in range(50)], [(PUBREL, 2, m.pid.to_bytes(2, "big")) for m in got[50:]])
        self.tell(name, *numbers(5))
        got += [device.receive(ack=False) for _ in range(5)]
        self.assertEqual(len({m.pid for m in got} - {0}), 105)

    @cases(persistent=[True])
    def test_a_resume_repeats_what_is_open_even_after_unsubscribe(self, name):
        device = self.reader(name, 2)
        self.tell(name, *numbers(3), qos=2)
        self.tell(name, b"3")
        released, *others = [device.receive(ack=False) for _ in range(4)]
        device.send(ack_packet(PUBREC, released.pid)).acked(PUBREL, released.pid)
        device.unsubscribe(name)
        leave(device)
        device = self.resumed(name)
        device.acked(PUBREL, released.pid)
        again = [device.receive(ack=False) for _ in others]
        self.assertEqual([(m.payload, m.pid, m.dup) for m in again], [(m.payload, m.pid, True) for m in others])
        device.acknowledge(again[0])

    @cases(levels=[5], persistent=[True])
    def test_a_refused_delivery_is_over(self, name):
        device = self.reader(name, 2, props=[("receive_maximum", 1)])
        for qos, answer in ((1, PUBACK), (2, PUBREC)):
            self.tell(name, b"x", qos=qos)
            device.send(packet(answer, device.receive(ack=False).pid.to_bytes(2, "big") + b"\x80"))
        leave(device.fence())
        self.has_no_more(self.resumed(name), name)

    @cases(levels=[5])
    def test_a_full_window_holds_only_messages_back(self, name):
        device = self.reader(name, 2, props=[("receive_maximum", 2)])
        self.tell(name, *numbers(3), qos=2)
        first, _ = device.receive(ack=False), device.receive(ack=False)
        device.subscribe(f"{name}/other", options=1)
        device.unsubscribe(f"{name}/other")
        for qos in (1, 2):
            device.publish("nobody", qos=qos)
        device.send(ack_packet(PUBREC, first.pid)).acked(PUBREL, first.pid)
        self.assertEqual(device.fence().send(ack_packet(PUBCOMP, first.pid)).receive(ack=False).payload, b"2")

    def test_expiry_ends_no_acknowledgement_of_qos_2(self):
        device, publisher = self.subscribed("expiry", "expiry", options=2), self.session("expiry-from")
        publisher.send(self.message("expiry", b"x", [("expiry", 2)], qos=2)).acked(PUBREC, 1)
        began, pid = time.time(), device.receive(ack=False).pid
        wait_until(lambda: time.time() > began + 2.1, "the expiry")
        self.assertEqual(publisher.send(ack_packet(PUBREL, 1)).acked(PUBCOMP, 1), 0)
        self.assertEqual(device.send(ack_packet(PUBREC, pid)).acked(PUBREL, pid), 0)

    @cases(levels=[5], persistent=[True])
    def test_aliases_end_with_their_connection(self, name):
        device = self.reader(name, 1, props=[("alias_maximum", 1)])
        for topic, alias in [(topic, alias) for topic in (name, "") for alias in range(1, device.offered["alias_maximum"] + 1)]:
            device.publish(topic, props=[("alias", alias)])
            self.assertEqual(device.receive().props, [("alias", 1)])
        for props, wanted in (([("alias_maximum", 1)], [("alias", 1)]), ([("alias_maximum", 0)], []), ([], [])):
            leave(device)
            device = self.resumed(name, props=props)
            device.publish(name)
            self.assertEqual(device.receive(), Message(name, b"", props=wanted))
        device.publish("", props=[("alias", 1)])
        self.assertEqual(device.disconnect_code(), VIOLATION)


class Subscriptions(StatementCase):
    more = "max_control_line: 100KB"

    @cases()
    def test_topics_are_compared_as_they_are(self, name):
        levels = ["a", "A", "\ufeffa", "a\ufeff", "a ", "a/", "/a", "\xe4", "a\u0308", "a.b", "a/b", "a//b", "a%20", "a/20"]
        topics, device = [f"{name}/{level}" for level in levels] + [f"\ufeff{name}/a"], self.opened(name)
        publisher = self.connected()
        for wanted in topics:
            device.subscribe(wanted, options=1)
            for pid in [publisher.begin_publish(topic, qos=1) for topic in topics]:
                publisher.acked(PUBACK, pid)
            self.assertEqual(device.receive().topic, wanted)
            self.has_no_more(device, wanted)
            device.unsubscribe(wanted)

    @cases()
    def test_wildcards(self, name):
        device, publisher = self.reader(name, 1), self.connected()
        topics = ["w", "w/", "w/a", "w/a/b", "/a", "$w/a"]
        for pattern, wanted in {"#": topics[:5], "w/#": topics[:4], "+/+": ["w/", "w/a", "/a"], "w/+/b": ["w/a/b"], "$w/+": ["$w/a"]}.items():
            device.subscribe(pattern, options=1)
            for topic in topics:
                publisher.publish(topic, qos=1)
            self.assertEqual([device.receive().topic for _ in wanted], wanted)
            self.has_no_more(device, name)
            device.unsubscribe(pattern)

    @cases()
    def test_unsubscribe_takes_equal_filters_only(self, name):
        device = self.reader(name, 1)
        device.subscribe(f"{name}/a", f"{name}/b/+", options=1)
        device.unsubscribe(f"{name}/#", f"{name}/+", f"{name}/A", f"{name}/b/c")
        for topic in (f"{name}/a", f"{name}/b/c"):
            self.has_no_more(device, topic)
        device.unsubscribe(f"{name}/a", f"{name}/b/+")
        for topic in (f"{name}/a", f"{name}/b/c"):
            self.connected().publish(topic, qos=1)
        self.has_no_more(device, name)

    @cases()
    def test_retained_messages_come_with_each_subscribe(self, name):
        device, topic = self.reader(name, 1), f"${name}"
        for payload, qos in ((b"old", 1), (b"new", 0)):
            self.retain(topic, payload, qos)
        self.connected().publish(topic, b"passing", 1)
        for _ in range(2):
            device.subscribe(topic, options=1)
            self.assertEqual(device.receive(), Message(topic, b"new", retain=True))
        for payload in (b"live", b""):
            self.retain(topic, payload)
            self.assertEqual(device.receive(), Message(topic, payload, 1))
        device.subscribe(topic, options=1)
        self.has_no_more(device, name)

    @cases(levels=[5])
    def test_each_copy_has_its_subscription_identifier(self, name):
        device = self.opened(name)
        for number, pattern in enumerate((name, f"$share/g/{name}", f"$share/h/{name}"), 1):
            device.subscribe(pattern, options=1, props=[("subscription", number)])
        self.tell(name, b"x")
        self.assertCountEqual([device.receive().props for _ in range(3)], [[("subscription", number)] for number in (1, 2, 3)])

    @cases(levels=[5])
    def test_a_shared_subscription_has_the_qos_of_its_member(self, name):
        device = self.opened(name)
        for asked, granted in ((2, 1), (0, 0)):
            self.assertEqual(device.subscribe(f"$share/g/{name}", options=asked), [granted])
            self.tell(name, b"x", qos=2)
            self.assertEqual(device.receive(), Message(name, b"x", granted))

    @cases(levels=[5])
    def test_a_shared_message_that_a_member_refuses_goes_to_no_other(self, name):
        first, second = self.opened(name), self.opened(f"{name}-other")
        first.subscribe(f"$share/g/{name}", options=1)
        self.tell(name, b"x")
        pid = first.receive(ack=False).pid
        second.subscribe(f"$share/g/{name}", options=1)
        first.send(packet(PUBACK, pid.to_bytes(2, "big") + b"\x80")).unsubscribe(f"$share/g/{name}")
        leave(first)
        self.has_no_more(second, name)

    @cases(persistent=[False])
    def test_a_subject_that_no_topic_can_hold_is_left_out(self, name):
        device, longest = self.subscriber(f"{name}/+"), "x" * (65534 - len(name))
        self.client().send(pub(f"{name}.{longest}x") + pub(f"{name}.{longest}"))
        self.assertTrue(device.receive().topic == f"{name}/{longest}")


class Restricted(StatementCase):
    block = 'reject_qos2_publish: true, session_expiry: "1s"'

    def test_maximum_qos(self):
        device = self.connected()
        self.assertEqual(device.offered["maximum_qos"], 1)
        for qos in range(3):
            self.assertIn(device.subscribe("t", options=qos)[0], range(qos + 1))
        self.assertEqual(self.device().begin_login(will=("t", "", 2)).last_words(), [(CONNACK, b"\0\x9b\0")])

    def test_no_session_expires_while_it_is_connected(self):
        devices = [self.subscribed(f"stays{level}", f"stays{level}", level=level) for level in (4, 5)]
        leave(self.session("brief"))
        self.ended("brief")
        for device in devices:
            self.has_no_more(device, f"stays{device.level}")


class OverWebSocket(StoreCase):
    jetstream = None
    more = "websocket { host: 127.0.0.1, port: -1, no_tls: true }"

    def browser(self):
        raw = WebSocketClient(WebSocketCase.port_of(self.server), path="/mqtt", Sec_WebSocket_Protocol="mqttv3.1, mqtt")
        self.addCleanup(raw.close)
        self.assertIn("Sec-WebSocket-Protocol: mqtt\r\n", raw.answer)
        return MqttClient(raw, self.level)

    @cases(persistent=[False])
    def test_frames_are_binary_and_cut_anywhere(self, name):
        device, both = self.browser(), connect_packet(name, self.level) + packet(PINGREQ) * 2
        self.assertEqual(device.send(both[:1]).send(both[1:-1]).send(both[-1:]).connack(), 0)
        self.assertEqual([device.read()[0] for _ in range(2)], [PINGRESP] * 2)
        self.assertEqual({opcode for opcode, *_ in device.raw.frames}, {BINARY})

    @cases(persistent=[False])
    def test_a_text_frame_closes(self, name):
        device = self.browser()
        self.assertEqual(device.login(name), 0)
        device.raw.send_bytes(frame(publish_packet("t", qos=1, props=() if self.level == 5 else None), TEXT) + frame(packet(DISCONNECT)))
        self.assertNotIn(PUBACK, dict(device.last_words()))


if __name__ == "__main__":
    unittest.main()
