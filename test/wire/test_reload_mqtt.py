"""Each option of the mqtt block changes by a reload, while numbered NATS messages flow."""

import time
import unittest

from harness import free_port, wait_until
from harness.certificates import client_context
from harness.mqtt import MqttCase, mqtt_config, mqtt_port, troupe_only
from harness.mqtt_store import HOUR, leave, login
from harness.reload_case import ReloadOptionCase
from harness.tls_case import CA, tls

USERS = """authorization { users: [{user: app, password: app-s3cret}
                                   {user: dev, password: dev-s3cret, permissions { subscribe: [a, %s] }}] }"""
APP = {"user": "app", "pass": "app-s3cret"}


class MqttReloadCase(ReloadOptionCase):
    block = None
    level = 5
    device, connected, subscriber = MqttCase.device, MqttCase.connected, MqttCase.subscriber


@troupe_only
class Top(MqttReloadCase):
    block = ""

    def test_mqtt(self):
        """The port is neither opened nor closed. A lost subscription ends its connection, since MQTT has no word for it."""
        with self.running(mqtt_config(more=USERS % "b"), login=APP) as t:
            keeps, loses = (self.subscriber(f, server=t.server, user="dev", password="dev-s3cret") for f in "ab")
            with self.assertRaisesRegex(AssertionError, "not supported for MQTT port"):
                t.server.reload(USERS % "b")
            t.reload(mqtt_config(more=USERS % "c"))
            self.assertEqual(loses.disconnect_code(), 0x87)
            keeps.fence()


@troupe_only
class Block(MqttReloadCase):
    block = "mqtt"

    def moves(self, address, port=None, host="127.0.0.1"):
        with self.running(mqtt_config()) as t:
            old, old_port = self.connected(server=t.server), mqtt_port(t.server)
            t.reload(f"mqtt {{ {address} }}")
            port = port or t.server.json("/varz")["mqtt"]["port"]
            self.assertEqual(self.device(port=port, host=host).login(), 0)
            old.fence()
            self.assertRaises(ConnectionError, self.device, port=old_port)

    def test_listen(self):
        port = free_port()
        self.moves(f'listen: "127.0.0.1:{port}"', port)

    def test_port(self):
        port = free_port()
        self.moves(f"host: 127.0.0.1, port: {port}", port)

    def test_host(self):
        self.moves("host: 127.0.0.2, port: -1", host="127.0.0.2")

    def test_tls(self):
        with self.running(mqtt_config()) as t:
            old = self.connected(server=t.server)
            t.reload(mqtt_config(tls()))
            new = self.device(t.server)
            new.raw.start_tls(client_context(CA))
            self.assertEqual(new.login(), 0)
            old.fence()

    def test_authorization(self):
        with self.running(mqtt_config()) as t:
            nobody, knows = self.connected(server=t.server), self.connected(server=t.server, password="s3cret")
            t.reload(mqtt_config("authorization { token: s3cret }"))
            self.assertEqual(nobody.disconnect_code(), 0x87)
            knows.fence()

    def test_no_auth_user(self):
        with self.running(mqtt_config(more=USERS % "b"), login=APP) as t:
            self.assertEqual(self.device(t.server).login(), 0x87)
            t.reload(mqtt_config("no_auth_user: dev", USERS % "b"))
            self.assertEqual(self.connected(server=t.server).subscribe("a", "z"), [0, 0x87])

    def deliveries(self, option, count):
        """A subscriber from before the reload, which has been sent so many messages after it."""
        with self.running(mqtt_config()) as t:
            subscriber, publisher = self.subscriber("a", options=1, server=t.server, level=4), self.connected(server=t.server)
            t.reload(mqtt_config(option))
            for _ in range(count):
                publisher.publish("a", qos=1)
        return subscriber

    def test_ack_wait(self):
        subscriber = self.deliveries('ack_wait: "50ms"', 1)
        self.assertEqual([subscriber.receive(ack=False).dup for _ in range(2)], [False, True])

    def test_max_ack_pending(self):
        subscriber = self.deliveries("max_ack_pending: 1", 2)
        first = subscriber.receive(ack=False)
        subscriber.fence().acknowledge(first)
        subscriber.receive()

    def test_reject_qos2_publish(self):
        with self.running(mqtt_config()) as t:
            old = self.connected(server=t.server)
            t.reload(mqtt_config("reject_qos2_publish: true"))
            old.begin_publish("a", qos=2)
            self.assertEqual(old.disconnect_code(), 0x9B)
            self.assertEqual(self.connected(server=t.server).offered["maximum_qos"], 1)
            self.assertEqual(self.device(t.server, 4).login(will=("w", "", 2)), 0x10)

    def test_downgrade_qos2_subscribe(self):
        with self.running(mqtt_config()) as t:
            device = self.subscriber("a", options=2, server=t.server)
            t.reload(mqtt_config("downgrade_qos2_subscribe: true"))
            self.assertEqual(device.subscribe("b", options=2), [1])

    def storing(self, option="", more="jetstream {}"):
        return self.running(mqtt_config(option, more), "-sd", "{dir}")

    def persistent(self, t):
        return self.device(t.server).begin_login(clean=False, props=[HOUR])

    def test_js_api_timeout(self):
        with self.running(mqtt_config('js_domain: nowhere, js_api_timeout: "1h"')) as t:
            t.reload(mqtt_config('js_domain: nowhere, js_api_timeout: "50ms"'))
            began = time.monotonic()
            self.assertEqual(self.persistent(t).connack(), 0x88)
            self.assertLess(time.monotonic() - began, 4.9, "the default")

    def test_js_domain(self):
        here = "jetstream { domain: here }"
        with self.storing('js_domain: nowhere, js_api_timeout: "50ms"', here) as t:
            self.assertEqual(self.persistent(t).connack(), 0x88)
            t.reload(mqtt_config("js_domain: here", here))
            device = self.persistent(t)
            self.assertEqual((device.connack(), device.offered.get("session_expiry")), (0, None))

    def test_stream_replicas(self):
        """One server cannot hold three, so it keeps no session."""
        with self.storing() as t:
            t.reload(mqtt_config("stream_replicas: 3", "jetstream {}"))
            device = self.persistent(t)
            self.assertEqual((device.connack(), device.offered["session_expiry"]), (0, 0))
            wait_until(lambda: "cannot be created" in t.server.json("/mqttz")["accounts"][0].get("reason", ""), "the reason in /mqttz")

    def test_bind_sessions(self):
        more = "jetstream {}\n" + USERS % "b"
        with self.running(mqtt_config(more=more), "-sd", "{dir}", login=APP) as t:
            owner = self.connected("valve", t.server, 4, clean=False, **login("app"))
            clean = self.connected("bell", t.server, 4, **login("app"))
            clean.publish("nobody", qos=1)
            t.reload(mqtt_config("bind_sessions: true", more))
            self.assertEqual(clean.last_words(), [])
            other = {"clean": False, **login("dev")}
            self.assertEqual(self.device(t.server).login("valve", **other), 0x87)
            owner.fence()
            t.reload(mqtt_config(more=more))
            self.assertTrue(self.connected("valve", t.server, **other).present)
            self.assertEqual(owner.last_words(), [])

    def test_max_session_bytes(self):
        with self.storing("max_session_bytes: 10000") as t:
            away = {"client_id": "away", "server": t.server, "level": 4, "clean": False}
            leave(self.subscriber("a", options=1, **away))
            t.reload(mqtt_config("max_session_bytes: -1", "jetstream {}"))
            publisher = self.connected(server=t.server)
            for _ in range(30):
                publisher.publish("a", b"x" * 1000, 1)
            self.assertEqual(t.server.json("/mqttz")["accounts"][0]["store"]["messages"], 30)
            t.reload(mqtt_config("max_session_bytes: 10000", "jetstream {}"))
            for _ in range(10):
                publisher.publish("a", b"x" * 1000, 1)
            t.server.wait_log('its messages; last the session "away"')
            self.assertFalse(self.connected(**away).present)

    def expires(self, option):
        """It caps new sessions, and ends one from before the reload."""
        with self.storing() as t:
            leave(self.connected("old", t.server, 4, clean=False))
            self.assertEqual(len(t.server.json("/mqttz")["accounts"][0]["sessions"]), 1)
            t.reload(mqtt_config(f'{option}: "1s"', "jetstream {}"))
            device = self.persistent(t)
            self.assertEqual((device.connack(), device.offered["session_expiry"]), (0, 1))
            wait_until(lambda: not t.server.json("/mqttz?client_id=old")["accounts"][0]["sessions"], "the end of the old session")

    def test_session_expiry(self):
        self.expires("session_expiry")

    def test_consumer_inactive_threshold(self):
        self.expires("consumer_inactive_threshold")


if __name__ == "__main__":
    unittest.main()
