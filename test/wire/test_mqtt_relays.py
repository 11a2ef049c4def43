"""Messages of devices that a NATS service passes on with their headers."""

from harness.client import hpub
from harness.mqtt_cluster import OnOneNode, OnThreeNodes, brief, numbers, payloads
from harness.mqtt_scenarios import Relays
from harness.mqtt_store import login, nats_login, user

HEADERS = "NATS/1.0\r\nNmqtt-Pub:1\r\n\r\n"


class ThreeNodes(Relays, OnThreeNodes):
    def test_each_subscriber_gets_both_messages_once(self):
        self.begin()
        self.check_relay(self.here, self.there, self.keeper, self.here, self.there)


class OneNode(Relays, OnOneNode):
    def test_each_subscriber_gets_both_messages_once(self):
        self.begin()
        self.check_relay(self.here, self.here, self.here, is_linked=False)

    def test_one_member_of_a_shared_subscription_gets_it(self):
        self.begin()
        members = [self.subscriber(self.here, "$share/g/jobs", "end", clean=clean) for clean in (True, False)]
        service = self.client(self.here.server, headers=True)
        for body in numbers(20):
            service.send(hpub("jobs", HEADERS, body))
        service.send(hpub("end", HEADERS, "end"))
        self.assertCountEqual([p for member in members for p in payloads(member.until())], numbers(20))

    def test_at_max_payload_it_has_qos_0(self):
        self.begin(more="max_payload: 2000")
        reader, body = self.subscriber(self.here, "out", clean=False), b"x" * (2000 - len(HEADERS))
        self.client(self.here.server, headers=True).send(hpub("out", HEADERS, body[1:]) + hpub("out", HEADERS, body))
        self.assertEqual(brief(reader.take(2)), [("out", body[1:], 1), ("out", body, 0)])

    def test_behind_a_service_import(self):
        self.begin(more=f"""no_auth_user: a, accounts {{
          A {{ jetstream: enabled, users: [{user("a")}], exports [{{service: in}}] }}
          B {{ jetstream: enabled, users: [{user("b")}], imports [{{service: {{account: A, subject: in}}}}] }} }}""")
        reader = self.subscriber(self.here, "in", "out", qos=2, clean=False)
        service = self.client(self.here.server, headers=True, **nats_login("a")).send("SUB in 1\r\n").fence()
        sensor = self.connected(self.here, **login("b"))
        for body in numbers(2):
            sensor.publish("in", body, 2)
            self.pass_on(service, "out")
            self.assertCountEqual(brief(reader.take(2) + reader.settle()), [("in", body, 2), ("out", body, 1)])
