"""Requests between MQTT 5 and NATS. NATS services echo no correlation data, so the server does."""

import json
import unittest

from harness import hpub, pub
from harness.jetstream import header
from harness.jetstream_accounts import next_json
from harness.mqtt import Message
from harness.mqtt_store import StoreCase, leave, login, nats_login, user


class Requests(StoreCase):
    jetstream = None
    more = f"""no_auth_user: all
      accounts {{
        A {{ jetstream: STREAMS, exports [{{service: help}}, {{stream: back.exported}}]
             users: [{user("all")}
                     {user("api", 'permissions { publish: "$JS.API.>" }')}
                     {user("asks", 'permissions { publish: "ask.>", subscribe: "back.>" }')}
                     {user("answers", 'permissions { subscribe: "ask.>", allow_responses: true }')}] }}
        B {{ users: [{user("b")}], imports [{{service: {{account: A, subject: help}}}}
                                             {{stream: {{account: A, subject: back.exported}}}}] }} }}"""

    @classmethod
    def store_config(cls, folder):
        return super().store_config(folder).replace("STREAMS", "disabled" if cls.jetstream is None else "enabled")

    def asking(self, topic, **connect):
        return self.subscriber(topic, options=1, **connect)

    def ask(self, device, topic, back, correlation=b"1"):
        self.assertEqual(device.publish(topic, b"?", 1, props=[("response", back), ("correlation", correlation)]), 0)

    def service(self, subject, name="all"):
        return self.client(headers=True, **nats_login(name)).send(f"SUB {subject} 1\r\n").fence()

    @staticmethod
    def inbox(service):
        return service.read_op().split()[3].decode()

    def test_answers_find_their_data_in_any_order(self):
        service, device = self.service("ask.order"), self.asking("back/order/+")
        for n in range(3):
            self.ask(device, "ask/order", f"back/order/{n}", bytes([0, n, 255]))
        inboxes = [self.inbox(service) for _ in range(3)]
        for n in (2, 0, 0, 1):
            service.send(hpub(inboxes[n], header(Unit="kWh"), str(n)))
            answer = device.receive()
            self.assertEqual((answer.topic, int(answer.payload)), (f"back/order/{n}", n))
            self.assertCountEqual(answer.props, [("correlation", bytes([0, n, 255])), ("user", ("Unit", "kWh"))])

    def test_an_answer_goes_to_its_device_alone(self):
        service, device, other = self.service("ask.alone"), self.asking("back/alone"), self.subscriber("back/alone")
        self.ask(device, "ask/alone", "back/alone")
        service.send(pub(self.inbox(service), "!") + pub("back.alone", "for all"))
        self.assertCountEqual([device.receive().payload for _ in range(2)], [b"!", b"for all"])
        self.assertEqual(other.receive().payload, b"for all")

    def test_an_answer_to_nobody_is_dropped(self):
        service, gone, device = self.service("ask.late"), self.asking("back/late"), self.asking("back/late")
        self.ask(gone, "ask/late", "back/late", b"gone")
        self.ask(device, "ask/late", "back/late")
        late, inbox = self.inbox(service), self.inbox(service)
        leave(gone)
        front = inbox.rsplit(".", 1)[0]
        for subject in (late, f"{front}.0", f"{front}.2", f"{front}.{2**64}", f"{front}.x", front):
            service.send(pub(subject, "stray"))
        service.send(pub(inbox, "!"))
        self.assertEqual(device.receive(), Message("back/late", b"!", props=[("correlation", b"1")]))

    def test_the_oldest_requests_make_room(self):
        service, device = self.service("ask.room"), self.asking("back/room")
        inboxes = []
        for n in range(25):
            self.ask(device, "ask/room", "back/room", bytes([n]) * 50_000)
            inboxes.append(self.inbox(service))
        service.send(pub(inboxes[0], "oldest") + pub(inboxes[-1], "newest"))
        self.assertEqual(device.receive().payload, b"newest")

    def test_neither_side_needs_a_permission_for_the_inbox(self):
        service, device = self.service("ask.allowed", "answers"), self.asking("back/allowed", **login("asks"))
        self.ask(device, "ask/allowed", "back/allowed")
        inbox = self.inbox(service)
        service.send(pub(inbox, "!")).fence()
        self.assertEqual(device.receive().payload, b"!")
        self.assertIn(b"Permissions Violation", service.send(pub(inbox, "again")).read_op())

    def test_through_a_service_import(self):
        service, device = self.service("help"), self.asking("back/import", **login("b"))
        self.ask(device, "help", "back/import")
        service.send(pub(self.inbox(service), "!"))
        self.assertEqual(device.receive(), Message("back/import", b"!", props=[("correlation", b"1")]))

    def test_a_device_answers_an_importer_through_a_stream_export(self):
        responder, device = self.asking("help"), self.asking("back/exported", **login("b"))
        self.ask(device, "help", "back/exported")
        topic = dict(responder.receive().props)["response"]
        for part in b"first", b"second":
            responder.publish(topic, part, 1, props=[("correlation", b"1")])
            self.assertEqual(device.receive(), Message("back/exported", part, 1, props=[("correlation", b"1")]))

    def test_a_device_answers_nats_under_allow_responses(self):
        device = self.asking("ask/device", **login("answers"))
        nats = self.service("_INBOX.n")
        self.assertEqual(device.publish("_INBOX/n", b"unasked", 1), 0x87)
        nats.send(hpub("ask.device", "NATS/1.0\r\nNmqtt-Correlation:AP8=\r\n\r\n", "?", "_INBOX.n"))
        self.assertEqual(dict(device.receive().props), {"response": "_INBOX/n", "correlation": b"\0\xff"})
        self.assertEqual([device.publish("_INBOX/n", b"!", 1, props=[("correlation", b"\0\xff")]) for _ in range(2)], [0, 0x87])
        self.assertTrue(nats.read_op().endswith(b"Nmqtt-Correlation:AP8=\r\n\r\n!\r\n"))

    def test_a_response_topic_opens_no_reserved_subject(self):
        device = self.asking("ask/sly", **login("answers"))
        self.client(headers=True).send(hpub("ask.sly", "NATS/1.0\r\nNmqtt-Response:$JS.API.INFO\r\n\r\n", "?"))
        device.receive()
        self.assertEqual(device.publish("$JS/API/INFO", qos=1), 0x87)

    def answers_a_device(self, responder, topic):
        device = self.asking("back/device", **login("asks"))
        self.ask(device, topic, "back/device")
        props = dict(responder.receive().props)
        self.assertEqual(props, {"response": "back/device", "correlation": b"1"})
        self.assertEqual([responder.publish("back/device", b"!", 1, props=[("correlation", b"1")]) for _ in range(2)], [0, 0x87])
        self.assertEqual(device.receive(), Message("back/device", b"!", 1, props=[("correlation", b"1")]))

    def test_a_device_answers_a_device_under_allow_responses(self):
        self.answers_a_device(self.asking("ask/peer", **login("answers")), "ask/peer")


class WithAStore(Requests):
    jetstream = ""

    def test_a_persistent_session_answers_under_allow_responses(self):
        self.answers_a_device(self.subscribed("responder", "ask/stored", **login("answers")), "ask/stored")

    def test_a_persistent_session_gets_its_answer(self):
        service, device = self.service("ask.kept"), self.subscribed("asker", "back/kept")
        self.ask(device, "ask/kept", "back/kept")
        service.send(pub(self.inbox(service), "!"))
        self.assertEqual(device.receive(), Message("back/kept", b"!", props=[("correlation", b"1")]))

    def test_an_audit_names_the_device_that_called_the_api(self):
        audits, device = self.service("$JS.EVENT.ADVISORY.API"), self.asking("back/api", **login("api"))
        device.publish("$JS/API/STREAM/CREATE/B", b'{"name":"B"}', 1, props=[("response", "back/api")])
        self.assertEqual(json.loads(device.receive().payload)["config"]["name"], "B")
        # The first device of a reactor also makes the server call the API, for the session store.
        client = next(one["client"] for one in iter(lambda: next_json(audits)[1], None) if one["subject"].endswith(".CREATE.B"))
        self.assertEqual([client[key] for key in ("acc", "user", "host", "client_type")], ["A", "api", "127.0.0.1", "mqtt"])


if __name__ == "__main__":
    unittest.main()
