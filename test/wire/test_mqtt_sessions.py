"""Persistent MQTT sessions on one server, as clients see them: resumes, subscriptions, accounts."""

import select
import unittest

from harness import hpub, pub, wait_until
from harness.jetstream import header
from harness.mqtt import NO_LOCAL, NO_RETAINED, PUBLISH, PUBREC, PUBREL, RETAIN_AS_PUBLISHED, Message, ack_packet
from harness.mqtt_store import StoreCase, leave, login, nats_login, numbers, payloads, publish_all, troubles, user
from harness.status_case import metric


class Resume(StoreCase):
    def test_subscriptions_and_messages_wait(self):
        for level in (4, 5):
            name = f"wait{level}"
            self.absent(name, f"{name}/#", options=2, level=level)
            for qos in range(3):
                self.tell(name, str(qos), qos=qos)
            self.client().send(pub(name, "of NATS")).fence()
            self.tell(f"{name}/a b", b"")
            device = self.resumed(name, level=level)
            self.assertEqual([device.receive(ack=False) for _ in range(3)],
                             [Message(name, b"1", 1), Message(name, b"2", 2), Message(f"{name}/a b", b"", 1)])
            self.tell(name, b"live", qos=0)
            self.assertEqual(device.receive(), Message(name, b"live"))
            self.client().send(pub(name, "of NATS"))
            self.assertEqual(device.receive(), Message(name, b"of NATS"))
            self.has_no_more(device, name)

    def test_a_subscription_with_qos_0_is_kept_without_messages(self):
        self.absent("zero", "zero", options=0)
        self.tell("zero", b"missed")
        self.has_no_more(self.resumed("zero"), "zero")

    def test_a_long_queue_keeps_its_order_over_filters(self):
        self.absent("long", "long/0", "long/1/#", "+/2")
        publish_all(self.connected(), ((f"long/{n % 3}", str(n)) for n in range(3000)))
        self.assertEqual(payloads(self.resumed("long"), 3000), numbers(3000))
        self.shown("long", queued=0, in_flight=0)

    def test_messages_in_flight_come_first_with_their_ids(self):
        for level in (4, 5):
            name = f"flight{level}"
            device = self.subscribed(name, name, level=level)
            self.tell(name, *numbers(4))
            first = [device.receive(ack=False) for _ in range(4)]
            device.acknowledge(first.pop(1))
            device.fence().raw.reset()
            self.shown(name, connected=False, in_flight=3)
            self.tell(name, b"new")
            device = self.resumed(name, level=level)
            again = [device.receive() for _ in range(4)]
            self.assertEqual([(m.payload, m.pid, m.dup) for m in again[:3]], [(m.payload, m.pid, True) for m in first])
            self.assertEqual((again[3].payload, again[3].dup, first[0].dup), (b"new", False, False))

    def test_a_clean_start_ends_the_session(self):
        for name, props in (("clean", []), ("anew", [("session_expiry", 60)])):
            self.absent(name, name)
            self.tell(name, b"old")
            device = self.connected(name, props=props)
            self.assertFalse(device.present)
            self.tell(name, b"not subscribed")
            device.subscribe(name, options=1)
            self.has_no_more(device, name)
            leave(device)
            self.session(name, present=bool(props))

    def test_client_ids_are_compared_whole(self):
        """Attack case 23."""
        ids = ["a.b", "a*b", "a b", "a\r\nb", ">", "ä", "a" * 4000, "a" * 4001]
        for n, one in enumerate(ids):
            leave(self.subscribed(one, f"whole/{n}"))
            self.tell(f"whole/{n}", b"x")
        self.assertEqual([self.resumed(one).receive().topic for one in ids], [f"whole/{n}" for n in range(len(ids))])

    def test_an_assigned_id_resumes(self):
        device = self.session("")
        leave(device)
        self.resumed(device.offered["assigned_id"])

    def test_properties_and_the_retain_flag(self):
        props = [("format", 1), ("content_type", "t"), ("response", "back"), ("correlation", b"\0"), ("user", ("Nats-Msg-Id", "1"))]
        self.absent("props", "props", options=1 | RETAIN_AS_PUBLISHED)
        for retain in (True, False):
            self.connected().publish("props", b"x", 1, props=props, retain=retain)
        device = self.resumed("props")
        self.assertEqual([device.receive() for _ in range(2)], [Message("props", b"x", 1, props=props, retain=r) for r in (True, False)])

    def test_payloads_near_max_payload(self):
        self.absent("large", "large")
        bodies = [bytes([n]) * (1024 * 1024 - 25) for n in range(6)]
        self.tell("large", *bodies)
        self.assertTrue(payloads(self.resumed("large"), 6) == bodies)

    def test_a_message_beyond_the_maximum_packet_size_blocks_nothing(self):
        self.absent("small", "small")
        self.tell("small", b"x" * 200, b"fits")
        self.assertEqual(self.resumed("small", props=[("packet_size", 100), ("receive_maximum", 1)]).receive().payload, b"fits")
        self.shown("small", queued=0, in_flight=0)

    def test_receive_maximum_is_that_of_the_new_connection(self):
        device = self.subscribed("window", "window", props=[("receive_maximum", 3)])
        self.tell("window", *numbers(6))
        self.assertEqual([device.receive(ack=False).payload for _ in range(3)], numbers(3))
        self.shown("window", queued=3, in_flight=3)
        leave(device.fence())
        device = self.resumed("window", props=[("receive_maximum", 1)])
        for body in numbers(6):
            message = device.receive(ack=False)
            self.assertEqual(message.payload, body)
            self.shown("window")  # a round trip to the store
            device.fence().acknowledge(message)

    def test_a_takeover_hands_over_what_is_in_flight(self):
        watcher = self.subscriber("twin/will")
        first = self.subscribed("twin", "twin", will=("twin/will", "gone", 1))
        self.tell("twin", b"x")
        pid = first.receive(ack=False).pid
        second = self.resumed("twin")
        second.publish("twin/will", b"back")
        self.assertEqual(first.disconnect_code(), 0x8E)
        again = second.receive()
        self.assertEqual((again.pid, again.dup), (pid, True))
        self.assertEqual(payloads(watcher, 2), [b"gone", b"back"])

    def test_reconnects_under_load_lose_nothing(self):
        device, publisher, got = self.subscribed("flaky", "flaky", props=[("receive_maximum", 20)]), self.connected(), []
        for start in range(0, 1000, 100):
            for body in numbers(start + 100, start):
                publisher.begin_publish("flaky", body, 1)
            while len(got) < start + 50:
                message = device.receive()
                if message.payload in got:
                    self.assertTrue(message.dup)
                else:
                    got.append(message.payload)
            device.raw.reset()
            self.shown("flaky", connected=False)
            device = self.resumed("flaky", props=[("receive_maximum", 20)])
        self.assertEqual(got, numbers(950))


class Subscriptions(StoreCase):
    def test_no_local(self):
        device = self.subscribed("local", "local", options=1 | NO_LOCAL)
        device.publish("local", b"own", 1)
        device.publish("local", b"own", 2)
        leave(device)
        device = self.resumed("local")
        for qos in (0, 1):
            device.publish("local", b"own", qos)
        self.has_no_more(device, "local")

    def test_overlapping_filters_give_one_copy_with_all_identifiers(self):
        device = self.session("overlap")
        for number, (pattern, qos) in enumerate((("o/a", 1), ("o/+", 2), ("o/#", 0), ("o/b", 1)), 1):
            device.subscribe(pattern, options=qos, props=[("subscription", number)])
        for is_away in (False, True):
            if is_away:
                leave(device)
            self.tell("o/a", b"x", qos=2)
            if is_away:
                device = self.resumed("overlap")
            message = device.receive()
            self.assertEqual((message.qos, sorted(value for _, value in message.props)), (2, [1, 2, 3]))
            self.has_no_more(device, "o/b")

    def test_a_subscription_gets_nothing_from_before_it(self):
        self.absent("early", "since")
        device = self.session("late")
        self.tell("since", b"before")
        device.subscribe("since", options=1)
        self.has_no_more(device, "since")

    def test_subscribing_again_keeps_the_queue_and_changes_the_qos(self):
        device = self.subscribed("again", "again", props=[("receive_maximum", 1)])
        self.tell("again", *numbers(3), qos=2)
        first = device.receive(ack=False)
        self.assertEqual(device.subscribe("again", options=2), [2])
        device.acknowledge(first)
        self.assertEqual(payloads(device, 2), numbers(3, 1))
        self.tell("again", b"x", qos=2)
        self.assertEqual((first.qos, device.receive().qos), (1, 2))
        device.subscribe("again", options=0)
        self.tell("again", b"x", qos=2)
        self.assertEqual(device.receive().qos, 0)

    def test_subscribing_again_with_qos_0_keeps_the_queue(self):
        device = self.subscribed("lower", "lower", props=[("receive_maximum", 1)])
        self.tell("lower", *numbers(3))
        first = device.receive(ack=False)
        self.assertEqual(device.subscribe("lower"), [0])
        device.acknowledge(first)
        self.assertEqual(payloads(device, 2), numbers(3, 1))
        self.shown("lower", queued=0, in_flight=0)
        self.has_no_more(device, "lower")

    def test_unsubscribe_drops_the_queue_and_lasts(self):
        device = self.subscribed("less", "less/a/#", "less/b", props=[("receive_maximum", 1)])
        self.tell("less/a", *numbers(3))
        first = device.receive(ack=False)
        self.assertEqual(device.unsubscribe("less/a/#", "never"), [0, 0x11])
        device.acknowledge(first)
        leave(device)
        self.shown("less", connected=False, subscriptions=1, queued=0, in_flight=0)
        self.tell("less/a/x", b"x")
        self.has_no_more(self.resumed("less"), "less/b")

    def test_a_wildcard_matches_no_dollar_topic(self):
        self.absent("dollar", "+/dollar")
        self.tell("$x/dollar", b"x")
        self.has_no_more(self.resumed("dollar"), "x/dollar")

    def test_the_most_subscriptions(self):
        """By their text; test_mqtt_long.py reaches their number."""
        device, most, codes = self.session("greedy"), (16 << 20) // 4000, []
        topics = [f"g/{n}".ljust(4000, "x") for n in range(most + 1)]
        for start in range(0, len(topics), 200):
            codes += device.subscribe(*topics[start:start + 200], options=1 | NO_RETAINED)
        self.assertEqual(codes, [1] * most + [0x97])
        self.tell(topics[-1], b"refused")
        self.has_no_more(device, topics[-2])

    def test_nats_clients_reach_sessions_by_a_request(self):
        self.absent("msgs", "msgs/+", options=2)
        nats = self.asker()
        for body, headers in ((b"plain", None), (b"two", header(Nmqtt_Pub=2, Unit="kWh"))):
            answer = nats.publish("$MQTT.msgs.msgs.a", body, headers)
            self.assertNotIn("error", answer)
            self.assertIn("stream", answer)
        device = self.resumed("msgs")
        self.assertEqual([device.receive() for _ in range(2)],
                         [Message("msgs/a", b"plain", 1), Message("msgs/a", b"two", 2, props=[("user", ("Unit", "kWh"))])])
        nats.c.send(hpub("msgs.a", header(Nmqtt_Pub=1), "not stored")).fence()
        self.assertEqual(device.receive(), Message("msgs/a", b"not stored", 1))
        self.has_no_more(device, "msgs/a")


class Repeats(StoreCase):
    block = 'ack_wait: "100ms", max_ack_pending: 2'

    def test_only_3_1_1_gets_a_delivery_again(self):
        new, old = self.subscribed("new", "t"), self.subscribed("old", "t", level=4)
        self.tell("t", *numbers(3))
        got = [old.receive(ack=False) for _ in range(6)]
        self.assertEqual([(m.payload, m.pid, m.dup) for m in got[2:]], [(m.payload, m.pid, True) for m in got[:2]] * 2)
        self.assertEqual([new.receive(ack=False).payload for _ in range(2)], numbers(2))
        new.fence()

    def test_pubrel_is_repeated(self):
        device = self.subscribed("rel", "rel", options=2, level=4)
        self.tell("rel", b"x", qos=2)
        pid = device.receive(ack=False).pid
        device.send(ack_packet(PUBREC, pid))
        while device.read()[0] == PUBLISH:
            pass
        device.acked(PUBREL, pid)


class Shared(StoreCase):
    def drain(self, members, count):
        """What each one gets, until there are so many."""
        shares = [[] for _ in members]

        def read():
            for member, share in zip(members, shares, strict=True):
                while member.raw.buffer or select.select([member.raw.sock], [], [], 0)[0]:
                    share.append(member.receive().payload)
            return sum(map(len, shares)) >= count

        wait_until(read, f"{count} messages")
        return shares

    def test_members_divide_and_groups_do_not(self):
        members = [self.subscribed(f"m{n}", "$share/g/jobs/#", level=4 + n % 2) for n in range(3)]
        others = [self.subscribed("group", "$share/h/jobs/#"), self.subscribed("filter", "$share/g/jobs/+")]
        self.tell("jobs/x", *numbers(90))
        shares = self.drain(members, 90)
        self.assertCountEqual(sum(shares, []), numbers(90))
        self.assertTrue(all(shares))
        for other in others:
            self.assertEqual(payloads(other, 90), numbers(90))

    def test_messages_wait_while_all_are_away(self):
        for name in ("away1", "away2"):
            self.absent(name, "$share/g/away")
        self.tell("away", *numbers(20))
        device = self.resumed("away2")
        self.assertEqual(payloads(device, 20), numbers(20))
        leave(device)
        self.has_no_more(self.resumed("away1"), "away")

    def test_messages_of_a_member_that_leaves_are_dealt_again(self):
        for way, goes in {"closes": lambda d: d.raw.close(), "cleans": lambda _: self.connected("cleans")}.items():
            with self.subTest(way):
                first = self.subscribed(way, f"$share/g/{way}")
                self.tell(way, *numbers(5))
                for _ in range(5):
                    first.receive(ack=False)
                second = self.subscribed(f"{way}-heir", f"$share/g/{way}")
                goes(first)
                self.assertEqual(payloads(second, 5), numbers(5))

    def test_the_group_ends_with_its_last_member(self):
        device = self.subscribed("only", "$share/g/ends", props=[("receive_maximum", 1)])
        self.tell("ends", *numbers(3))
        first = device.receive(ack=False)
        self.assertEqual(device.unsubscribe("$share/g/ends"), [0])
        device.acknowledge(first)
        self.has_no_more(self.subscribed("next", "$share/g/ends"), "ends")

    def test_members_come_and_go_under_load(self):
        window, got = [("receive_maximum", 5)], set()
        members = [self.subscribed(f"w{n}", "$share/g/work", props=window) for n in range(3)]
        publisher = self.connected()
        for turn in range(12):
            publish_all(publisher, (("work", body) for body in numbers(turn * 50 + 50, turn * 50)))
            members[turn % 3].raw.reset()
            self.shown(f"w{turn % 3}", connected=False)
            members[turn % 3] = self.resumed(f"w{turn % 3}", props=window)
            got.update(*self.drain(members, 30))
        while len(got) < 600:
            got.update(*self.drain(members, 1))
        self.assertEqual(got, set(numbers(600)))


class Accounts(StoreCase):
    more = f"""accounts {{
      A {{ jetstream: enabled, users: [{user("a")}, {user("less", 'permissions { subscribe { allow: "p.*", deny: p.secret } }')}]
           mappings {{ old: new }}, exports [{{stream: "news.>"}}, {{service: help}}] }}
      B {{ jetstream: enabled, users: [{user("b")}]
           imports [{{stream: {{account: A, subject: "news.>"}}, prefix: a}}, {{service: {{account: A, subject: help}}, to: a.help}}] }}
      C {{ users: [{user("c")}] }} }}"""

    def test_each_has_its_own_sessions(self):
        self.absent("same", "own", **login("a"))
        device = self.subscribed("same", "own", **login("b"))
        self.tell("own", b"of A", **login("a"))
        self.has_no_more(device, "own", **login("b"))
        self.assertEqual(self.resumed("same", **login("a")).receive().payload, b"of A")

    def test_one_without_jetstream_has_none(self):
        self.assertEqual(self.device(level=4).login("c", clean=False, **login("c")), 3)
        self.assertEqual(self.session("c", **login("c")).offered["session_expiry"], 0)
        self.server.wait_log("the account has no JetStream")

    def test_a_resume_has_the_permissions_of_its_login(self):
        """Attack case 22."""
        self.absent("p", "p/+", "q", **login("a"))
        for topic in ("q", "p/secret", "p/open"):
            self.tell(topic, b"x", **login("a"))
        device = self.resumed("p", **login("less"))
        self.assertEqual(device.receive().topic, "p/open")
        self.shown("p", user="a", subscriptions=2, queued=2, in_flight=0)
        self.assertEqual(metric(self.server, "troupe_mqtt_left_out", cause="subscription"), 1)
        leave(device)
        self.tell("q", b"x", **login("a"))
        device = self.resumed("p", **login("a"))
        self.assertEqual([device.receive().topic for _ in range(3)], ["q", "p/secret", "q"])
        self.has_no_more(device, "p/open", **login("a"))

    def test_a_message_in_flight_is_checked_again(self):
        device = self.subscribed("flying", "p/+", **login("a"))
        self.tell("p/secret", b"x", **login("a"))
        device.receive(ack=False)
        leave(device)
        self.has_no_more(self.resumed("flying", **login("less")), "p/open", **login("a"))

    def test_a_shared_message_that_its_member_may_not_see_is_counted(self):
        device = self.subscribed("member", "$share/g/p/+", **login("less"))
        before = troubles(self.server, "withheld")
        self.tell("p/secret", b"x", **login("a"))
        self.has_no_more(device, "p/open", **login("a"))
        self.shown("member", queued=0, in_flight=0)
        self.assertEqual(troubles(self.server, "withheld"), before + 1)

    def test_a_mapping_comes_before_the_store(self):
        self.absent("mapped", "old", "new", **login("a"))
        self.tell("old", b"x", **login("a"))
        self.assertEqual(self.resumed("mapped", **login("a")).receive(), Message("new", b"x", 1))

    def test_a_stream_import_reaches_connected_clients(self):
        self.absent("importer", "a/news/+", options=2, **login("b"))
        self.tell("news/1", b"missed", **login("a"))
        device = self.resumed("importer", **login("b"))
        self.tell("news/1", b"x", qos=2, **login("a"))
        self.assertEqual(device.receive(), Message("a/news/1", b"x", 1))
        self.has_no_more(device, "a/news/1", **login("b"))

    def test_a_service_import_feeds_the_sessions_of_the_exporter(self):
        self.absent("exporter", "help", **login("a"))
        self.tell("a/help", b"away", **login("b"))
        self.shown("exporter", queued=1)
        device = self.resumed("exporter", **login("a"))
        self.tell("a/help", b"there", **login("b"))
        origin = [("user", ("Nats-Request-Info", '{"acc":"B"}'))]
        self.assertEqual([device.receive() for _ in range(2)], [Message("help", body, 1, props=origin) for body in (b"away", b"there")])
        self.client(**nats_login("b")).send(pub("a.help", "of NATS"))
        self.assertEqual(device.receive().payload, b"of NATS")


if __name__ == "__main__":
    unittest.main()
