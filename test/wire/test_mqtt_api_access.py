"""MQTT clients reach the JetStream API only where an `allow` entry names it."""

import json

from harness import pub
from harness.mqtt_store import RETAINED, STORE, StoreCase, login, nats_login, user

DENIED = 0x87


def allowed(name, *entries):
    both = json.dumps([">", *entries])
    return user(name, f"permissions {{ publish: {both}, subscribe: {both} }}")


class ApiAccess(StoreCase):
    jetstream = "domain: hub"
    more = f"""accounts {{
      A {{ jetstream: enabled, mappings {{ alias: "$JS.API.INFO" }}
           exports [{{service: "$JS.API.>"}}]
           users: [{user("free")}, {allowed("wide", "*.API.>")},
                   {allowed("info", "$JS.API.INFO")}] }}
      B {{ jetstream: enabled
           imports [{{service: {{account: A, subject: "$JS.API.>"}}, to: "js.>"}}]
           users: [{allowed("guest")}, {allowed("named", "js.INFO")},
                   {user("answers", "permissions { allow_responses: true }")}] }} }}"""

    def denied(self, name, topic, response="back"):
        device = self.connected(**login(name))
        code = device.publish(topic, qos=1, props=[("response", response)])
        self.assertEqual(code, DENIED, (name, topic, response))

    def answered(self, name, topic):
        device = self.subscriber("back", **login(name))
        device.publish(topic, props=[("response", "back")])
        self.assertIn("account_info_response", json.loads(device.receive().payload)["type"])

    def test_neither_a_wildcard_nor_no_permissions_open_it(self):
        for name in ("free", "wide"):
            for topic in ("$JS/API/INFO", "$JS/hub/API/INFO", "$JS/other/API/INFO", "$JS/ACK/S/C/1/1/1/1/0", "alias"):
                self.denied(name, topic)

    def test_an_entry_opens_only_its_subjects(self):
        for topic in ("$JS/API/INFO", "$JS/hub/API/INFO", "alias"):
            self.answered("info", topic)
        self.denied("info", f"$JS/API/STREAM/MSG/GET/{RETAINED}")

    def test_a_refused_request_has_no_effect(self):
        self.absent("kept", "t", **login("free"))
        device = self.connected(**login("free"))
        device.publish(f"$JS/API/STREAM/DELETE/{STORE}", props=[("response", "back")])
        self.assertEqual(device.publish("t", b"x", 1), 0)
        self.assertEqual(self.resumed("kept", **login("free")).receive().payload, b"x")

    def test_subscriptions(self):
        filters = ("$JS/#", "$JS/API/#", "$JS/+/API/INFO", "$share/g/$JS/API/+", "$JS/API/INFO")
        for name, last in (("free", DENIED), ("wide", DENIED), ("info", 0)):
            device = self.connected(**login(name))
            self.assertEqual(device.subscribe(*filters), [DENIED] * 4 + [last])
            self.assertEqual(device.subscribe("$JS/EVENT/#"), [0])

    def test_an_import_under_a_prefix(self):
        self.denied("guest", "js/INFO")
        self.denied("named", "js/STREAM/NAMES")
        self.answered("named", "js/INFO")

    def test_a_response_topic(self):
        self.denied("free", "ask", "$JS/API/INFO")
        self.denied("guest", "ask", "js/INFO")

    def test_a_response_topic_that_is_mapped_to_it(self):
        self.denied("free", "ask", "alias")

    def test_allow_responses_does_not_open_it(self):
        device = self.subscriber("ask", **login("answers"))
        self.client(**nats_login("guest")).send(pub("ask", "?", "js.INFO"))
        self.assertEqual(dict(device.receive().props)["response"], "js/INFO")
        self.assertEqual(device.publish("js/INFO", qos=1), DENIED)

    def test_nats_clients_need_no_entry(self):
        self.assertNotIn("error", self.asker(**nats_login("free")).api("INFO"))
