"""MQTT's session store on one server, as its operator sees it: limits, guards, encryption, pages and the command."""

import datetime
import json
import pathlib
import time
import unittest

from harness import pub, run_binary, wait_until
from harness.mqtt import PUBREC, Message, publish_packet
from harness.mqtt_store import HOUR, RETAINED, STORE, StoreCase, login, nats_login, numbers, payloads, publish_all, user
from harness.status_case import metric, problems


class Limits(StoreCase):
    serve = False
    block = "max_session_bytes: -1"

    def fill(self):
        """Until the session "away" gets no more; returns how many it has."""
        publisher, count = self.connected(), 0
        for size in (5000, 100, 0):
            while publisher.publish("full", str(count).ljust(size), 1) == 0:
                count += 1
                self.assertLess(count, 500, "no limit")
        return count

    def refuses_and_recovers(self):
        member, watcher = self.session("member"), self.subscriber("other", options=1)
        count = self.fill()
        self.assertGreater(count, 5)
        self.assertEqual([member.publish("full", b"x" * 500, qos) for qos in (1, 2)], [0x97, 0x97])
        self.assertEqual(self.connected(level=4).send(publish_packet("full", b"x" * 500, 1)).last_words(), [])
        self.assertEqual(member.subscribe("n" * 500, options=1), [0x97])
        self.assertEqual(self.device().login("n" * 500, clean=False, props=[HOUR]), 0x97)
        self.assertEqual(self.device(level=4).login("o" * 500, clean=False), 3)
        self.has_no_more(watcher, "other")
        problem = wait_until(lambda: problems(self.server, "mqtt_store"), "the problem")[0]
        self.assertIn("at a limit", problem["reason"])
        self.assertGreater(metric(self.server, "troupe_mqtt_store_troubles", cause="full"), 5)
        device = self.resumed("away")
        self.assertEqual([int(body) for body in payloads(device, count)], list(range(count)))
        wait_until(lambda: member.publish("full", b"x" * 500, 2) == 0, "room")
        self.assertEqual(device.receive().payload, b"x" * 500)

    def test_of_the_stream(self):
        self.absent("away", "full")
        self.assertNotIn("error", self.edit(STORE, max_bytes=100_000))
        self.refuses_and_recovers()

    def test_a_will_that_does_not_fit_reaches_those_who_are_there(self):
        self.absent("away", "full")
        self.edit(STORE, max_bytes=100_000)
        self.fill()
        watcher = self.subscriber("full")
        self.connected(will=("full", "w" * 500, 2)).raw.reset()
        self.assertEqual(watcher.receive().payload, b"w" * 500)

    def test_of_the_account(self):
        self.server.stop()
        self.config += f'no_auth_user: a, accounts {{ A {{ jetstream {{ max_file: 100000 }}, users: [{user("a")}] }} }}'
        self.launch()
        self.absent("away", "full")
        self.refuses_and_recovers()

    def test_a_refused_qos_2_message_may_come_again(self):
        self.absent("away", "full")
        device = self.session("writer")
        self.edit(STORE, max_bytes=10_000)
        self.assertEqual(device.send(publish_packet("full", b"x" * 20_000, 2, 7, props=())).acked(PUBREC, 7), 0x97)
        self.assertEqual(device.send(publish_packet("full", b"fits", 2, 7, props=())).acked(PUBREC, 7), 0)
        self.assertEqual(self.resumed("away").receive().payload, b"fits")

    def test_a_refused_qos_2_message_is_not_routed(self):
        self.absent("away", "full")
        self.edit(STORE, max_bytes=10_000)
        watcher = self.subscriber("full")
        self.assertEqual(self.connected().publish("full", b"x" * 20_000, 2), 0x97)
        self.tell("full", b"end")
        self.assertEqual(len(watcher.receive().payload), 3)

    def test_retained_messages_that_do_not_fit_are_counted(self):
        self.connected().publish("kept", b"x" * 20_000, 2, retain=True)
        self.edit(STORE, max_bytes=10_000)
        device = self.subscribed("a", "kept", options=2)
        self.assertEqual(device.receive(), Message("kept", b"x" * 20_000, 1, retain=True))
        wait_until(lambda: problems(self.server, "mqtt_store"), "the problem")
        self.has_no_more(device, "kept")

    def test_a_message_is_written_once_or_not_at_all_and_removed_in_the_end(self):
        def stored_bytes():
            return api(f"STREAM.INFO.{STORE}")["state"]["bytes"]

        api = self.asker().api
        for n in range(5):
            self.absent(f"s{n}", "wanted", "+")
        self.tell("not/wanted", b"x" * 100_000)
        self.tell("wanted", b"x" * 100_000)
        self.assertEqual(stored_bytes() // 100_000, 1)
        for n in range(5):
            self.assertEqual(self.figures()["messages"], 1)
            self.resumed(f"s{n}").receive()
        wait_until(lambda: stored_bytes() < 100_000, "the removal")

    def test_an_account_that_requires_max_bytes(self):
        self.server.stop()
        self.config += f'no_auth_user: a, accounts {{ A {{ jetstream {{ max_bytes_required: true }}, users: [{user("a")}] }} }}'
        self.launch()
        self.assertEqual(self.device(level=4).login(clean=False), 3)
        self.server.wait_log("cannot be created")
        nats = self.asker()
        nats.create(STORE, subjects=["$MQTT.store"], max_bytes=1 << 20)
        nats.create(RETAINED, subjects=["$MQTT.rmsgs.>"], max_bytes=1 << 20, max_msgs_per_subject=1)
        wait_until(lambda: self.device(level=4).login(clean=False) == 0, "a session")


class StuckDevice(StoreCase):
    more = "max_pending: 2MB"

    def test_harms_nobody_and_loses_nothing(self):
        stuck, reader = self.subscribed("stuck", "a"), self.subscribed("reader", "a")
        publisher = self.connected()
        for start in range(0, 600, 50):
            bodies = [body.ljust(10_000) for body in numbers(start + 50, start)]
            publish_all(publisher, (("a", body) for body in bodies))
            self.assertTrue(payloads(reader, 50) == bodies)
        self.assertIn(self.shown("stuck", connected=True)["in_flight"], range(1, 107))  # 1 MiB at most
        self.assertEqual([int(body) for body in payloads(stuck, 600)], list(range(600)))


class Guards(StoreCase):
    """After each test a session still has its message, and gets new ones."""

    def setUp(self):
        self.name = self._testMethodName
        self.absent(self.name, self.name)
        self.tell(self.name, b"kept")

    def tearDown(self):
        device = self.resumed(self.name)
        self.assertEqual(device.receive().payload, b"kept")
        self.has_no_more(device, self.name)
        super().tearDown()

    def test_the_api_removes_no_record(self):
        api = self.asker().api
        last = api(f"STREAM.INFO.{STORE}")["state"]["last_seq"]
        for what, body in (("PURGE", ""), ("PURGE", {"keep": 1}), ("MSG.DELETE", {"seq": last})):
            self.assertIn("not permitted", api(f"STREAM.{what}.{STORE}", body)["error"]["description"])

    def test_no_update_lets_the_stream_remove_one(self):
        for change in ({"max_age": 10**9, "duplicate_window": 0}, {"max_msgs_per_subject": 1}, {"retention": "interest"}, {"sealed": True},
                       {"allow_msg_ttl": True}, {"sources": [{"name": RETAINED}]}, {"subjects": ["other"]},
                       {"subjects": ["$MQTT.store", "other"]}, {"subject_transform": {"src": "$MQTT.store", "dest": "x"}}):
            with self.subTest(change):
                self.assertIn("error", self.edit(STORE, **change))
        config = self.edit(STORE, deny_purge=False, deny_delete=False, discard="old", allow_rollup_hdrs=True)["config"]
        self.assertEqual([config[k] for k in ("deny_purge", "deny_delete", "discard", "allow_rollup_hdrs")], [True, True, "new", False])

    def test_a_lower_limit_removes_none(self):
        for limit in ("max_msgs", "max_bytes"):
            self.edit(STORE, **{limit: 1})
            self.assertNotIn("error", self.edit(STORE, **{limit: -1}))

    def test_the_stream_takes_no_publish(self):
        nats = self.asker()
        head, body = nats.ask("$MQTT.store", "forged")
        self.assertTrue(b"503" in head or b"error" in body, (head, body))
        self.assertNotIn("message", nats.api(f"STREAM.MSG.GET.{STORE}", {"last_by_subj": "$MQTT.store"}))

    def test_clients_do_not_publish_to_the_subjects_of_channels(self):
        for subject in ("$MQTT.store._.0", "$MQTT.store._.sessions", "$MQTT.node.1", "$MQTT.node.1.p.1.0"):
            with self.subTest(subject):
                self.assertIn(b"Permissions Violation for Publish to", self.client().send(pub(subject, "x")).read_op())
                self.assertIn(b"Permissions Violation for Publish with Reply", self.client().send(pub("a", "x", subject)).read_op())
                device, topic = self.connected(), subject.replace(".", "/")
                self.assertEqual([device.publish(topic, qos=1), device.publish("a", qos=1, props=[("response", topic)])], [0x87, 0x87])
                self.assertEqual(device.subscribe(topic), [0x87])
                self.connected(will=(topic, "x", 1)).raw.close()
        self.assertEqual(metric(self.server, "troupe_mqtt_left_out", cause="will"), 4)

    def test_consumers_do_not_deliver_there(self):
        nats = self.asker()
        nats.create("push")
        for subject in ("$MQTT.store._.forged", "$MQTT.node.1", "$MQTT.open"):
            consumer = nats.api("CONSUMER.CREATE.push", {"stream_name": "push", "config": {"deliver_subject": subject}})
            self.assertEqual("error" not in consumer, subject == "$MQTT.open", subject)

    def test_subscribers_and_streams_get_nothing_of_a_channel(self):
        nats = self.asker()
        self.assertNotIn("error", nats.api("STREAM.CREATE.spy", {"name": "spy", "subjects": ["$MQTT.node.>"], "no_ack": True}))
        watcher = self.client().send("SUB $MQTT.> 1\r\nSUB $MQTT.> q 2\r\n").fence()
        self.tell("elsewhere", b"x")
        watcher.fence()
        self.assertEqual(nats.api("STREAM.INFO.spy")["state"]["messages"], 0)


class Imports(StoreCase):
    more = f"""accounts {{
      A {{ jetstream: enabled, users: [{user("a")}], exports [{{stream: ">"}}, {{service: "$MQTT.store.>"}}] }}
      B {{ users: [{user("b")}]
           imports [{{stream: {{account: A, subject: ">"}}, prefix: a}}, {{service: {{account: A, subject: "$MQTT.store.>"}}, to: "in.>"}}] }} }}"""

    def test_carry_nothing_of_a_channel(self):
        importer = self.client(**nats_login("b")).send("SUB a.$MQTT.store.> 1\r\nSUB a.$MQTT.node.> 2\r\nSUB a.t 3\r\n").fence()
        self.absent("s", "t", **login("a"))
        self.tell("t", b"x", **login("a"))
        self.assertEqual(importer.read_op().split()[1], b"a.t")
        asking = self.client(headers=True, no_responders=True, **nats_login("b")).send("SUB answer 1\r\n")
        self.assertIn(b"NATS/1.0 503", asking.send(pub("in._.sessions", "\1\0\1\0", "answer")).read_op())


class Deletion(StoreCase):
    serve = False

    def delete(self, *words):
        done = run_binary("mqtt", "delete", *words, str(self.server.pid))
        return done.returncode, (done.stdout + done.stderr).decode()

    def test_of_an_absent_session(self):
        self.absent("-valve 7", "t")
        self.absent("other", "u")
        self.tell("t", *numbers(3))
        self.assertEqual(self.delete("--", "-valve 7"), (0, 'Deleted the MQTT session "-valve 7" of account "$G", with 3 messages\n'))
        self.assertEqual([self.figures()[k] for k in ("sessions", "messages")], [1, 0])
        self.server.wait_log("The operator has deleted")
        self.crash()
        self.session("-valve 7")
        self.resumed("other")

    def test_of_a_connected_one(self):
        watcher, device = self.subscriber("will"), self.subscribed("there", "t", will=("will", "gone", 1, [("will_delay", 1000)]))
        code, said = self.delete("--json", "there")
        self.assertEqual(code, 0)
        self.assertIsInstance(json.loads(said), dict)
        device.disconnect_code()
        self.assertEqual(watcher.receive(), Message("will", b"gone"))
        self.session("there")

    def test_refusals(self):
        self.absent("kept", "t")
        for words, why in ((["none"], 'has no session "none"'), (["--account", "X", "kept"], 'there is no account "X"')):
            code, said = self.delete(*words)
            self.assertEqual(code, 1)
            self.assertIn(why, said)
        self.assertEqual(self.delete("")[0], 2)
        self.resumed("kept")


class Encrypted(StoreCase):
    serve = False
    jetstream = "key: a-s3cret-of-some-length"

    def files_hold(self, text):
        return any(text in path.read_bytes() for path in pathlib.Path(self.folder).rglob("*") if path.is_file())

    def test_sessions_and_retained_messages_are_not_readable_on_disk(self):
        self.absent("telltale-id", "telltale/#")
        self.connected().publish("telltale/topic", b"telltale-payload", 1, retain=True)
        self.crash()
        self.assertEqual(self.files_hold(b"telltale"), not self.jetstream)
        self.assertEqual(self.resumed("telltale-id").receive().payload, b"telltale-payload")
        self.assertTrue(self.subscriber("telltale/+").receive().retain)


class NotEncrypted(Encrypted):
    """Shows that the search finds what is there."""

    jetstream = ""


class Pages(StoreCase):
    serve = False
    block = 'session_expiry: "10m"'
    more = f"""no_auth_user: a
               accounts {{ A {{ jetstream: enabled, users: [{user("a")}] }}, B {{ jetstream: enabled, users: [{user("b")}] }} }}"""

    def populate(self):
        self.absent("few", "t/1", "$share/g/jobs")
        device = self.subscribed("many", "t/+", props=[("receive_maximum", 2)])
        self.assertEqual(device.offered["session_expiry"], 600)
        self.absent("other", "t/+", level=4, **login("b"))
        self.tell("t/1", b"x")
        self.tell("t/2", *numbers(4))

    def test_mqttz(self):
        self.assertEqual(self.server.json("/mqttz")["accounts"], [])
        self.populate()
        self.assertEqual(self.figures("A"),
                         {"served_here": True, "sessions": 2, "connected": 1, "subscriptions": 3, "shared_subscriptions": 1, "messages": 5})
        many, few = self.sessions("acc=A")
        self.assertEqual(many, {"client_id": "many", "user": "a", "connected": True, "subscriptions": 1, "queued": 3, "in_flight": 2})
        left, expires = (datetime.datetime.fromisoformat(few.pop(k)).timestamp() for k in ("left", "expires"))
        self.assertAlmostEqual(left, time.time(), delta=100)
        self.assertAlmostEqual(expires - left, 600, delta=0.01)
        self.assertEqual(few, {"client_id": "few", "user": "a", "connected": False, "subscriptions": 2, "queued": 1, "in_flight": 0})
        for query, wanted in {"acc=A&limit=1": ["many"], "acc=B": ["other"], "client_id=few": ["few"], "acc=X": []}.items():
            self.assertEqual([one["client_id"] for one in self.sessions(query)], wanted, query)
        self.assertEqual(self.server.http("/mqttz?limit=x")[0], 400)

    def test_an_expired_message_is_not_queued(self):
        self.absent("away", "t")
        for seconds in (100, 1):
            self.connected().publish("t", b"x", 1, props=[("expiry", seconds)])
        wait_until(lambda: self.figures("A")["messages"] == 1, "the removal")
        self.assertEqual(self.shown("away")["queued"], 1)

    def test_metrics(self):
        self.populate()
        wanted = {"connections": 1, "sessions": 2, "sessions_connected": 1, "stored_messages": 5}
        wait_until(lambda: {name: metric(self.server, f"troupe_mqtt_{name}", account="A") for name in wanted} == wanted, "the figures")
        wait_until(lambda: metric(self.server, "troupe_mqtt_sessions", account="B") == 1, "the figures of the other account's store")
        self.assertEqual(problems(self.server, "mqtt_store"), [])

    def test_the_command_takes_an_account(self):
        self.populate()
        self.assertEqual(run_binary("mqtt", "delete", "--account", "B", "other", str(self.server.pid)).returncode, 0)
        self.assertEqual([one["client_id"] for one in self.sessions()], ["many", "few"])


class NoAnswer(StoreCase):
    jetstream = None
    block = 'js_domain: nowhere, js_api_timeout: "200ms"'

    def test_is_shown_and_clean_clients_go_on(self):
        self.assertEqual(self.device(level=4).login(clean=False), 3)
        device = self.connected()
        self.assertIn("does not answer", wait_until(lambda: problems(self.server, "mqtt_store"), "the problem")[0]["reason"])
        (account,) = self.server.json("/mqttz")["accounts"]
        self.assertEqual((account["domain"], account["store_state"]), ("nowhere", "waiting"))
        nats = self.client().send("SUB t 1\r\n").fence()
        device.publish("t", b"x")
        self.assertTrue(nats.read_op().endswith(b"x\r\n"))


if __name__ == "__main__":
    unittest.main()
