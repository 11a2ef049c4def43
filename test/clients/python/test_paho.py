"""Paho for Python, in both versions of MQTT, with nats.py on the other side."""

import asyncio
import queue
import tempfile
import unittest

import nats
from harness import DEADLINE, Server
from harness.mqtt import mqtt_config, mqtt_port, troupe_only
from paho.mqtt import client as paho
from paho.mqtt.packettypes import PacketTypes
from paho.mqtt.properties import Properties


@troupe_only
class Paho(unittest.IsolatedAsyncioTestCase):
    def setUp(self):
        self.store = self.enterContext(tempfile.TemporaryDirectory())
        self.serve()
        self.addCleanup(lambda: self.server.stop())

    def serve(self):
        self.server = Server("-js", "-sd", self.store, config=mqtt_config())

    def device(self, protocol, pattern=None, will=None, session="", present=False):
        """A client that has connected and subscribed, and the queue of its messages. `session`: the id of a persistent one."""
        events, messages = queue.Queue(), queue.Queue()
        clean = None if protocol == paho.MQTTv5 else not session
        client = paho.Client(paho.CallbackAPIVersion.VERSION2, session, clean, protocol=protocol, reconnect_on_failure=False)
        client.on_connect = lambda _client, _data, flags, code, _props: events.put((code, flags.session_present))
        client.on_subscribe = lambda _client, _data, _id, codes, _props: events.put(codes[0])
        client.on_message = lambda _client, _data, message: messages.put(message)
        if will:
            client.will_set(will, "gone", 1)
        options = {}
        if session and protocol == paho.MQTTv5:
            options = {"clean_start": False, "properties": Properties(PacketTypes.CONNECT)}
            options["properties"].SessionExpiryInterval = 3600
        client.connect("127.0.0.1", mqtt_port(self.server), **options)
        client.loop_start()
        self.addCleanup(client.loop_stop)
        self.addCleanup(client.disconnect)
        self.assertEqual(events.get(timeout=DEADLINE), (0, present))
        if pattern:
            client.subscribe(pattern, 2)
            self.assertEqual(events.get(timeout=DEADLINE), 2)
        return client, messages

    def test_each_qos_keeps_its_order(self):
        for there, back in ((paho.MQTTv311, paho.MQTTv5), (paho.MQTTv5, paho.MQTTv311)):
            (publisher, _), (_, messages) = self.device(there), self.device(back, f"{back}/#")
            for qos in range(3):
                for n in range(300):
                    publisher.publish(f"{back}/living room", str(n), qos)
                got = [messages.get(timeout=DEADLINE) for _ in range(300)]
                self.assertEqual([(m.topic, int(m.payload), m.qos) for m in got], [(f"{back}/living room", n, qos) for n in range(300)])

    def test_a_will(self):
        _, messages = self.device(paho.MQTTv311, "will")
        self.device(paho.MQTTv5, will="will")[0].socket().shutdown(2)
        self.assertEqual(messages.get(timeout=DEADLINE).payload, b"gone")

    def publish(self, publisher, *message):
        sent = publisher.publish(*message)
        sent.wait_for_publish(DEADLINE)
        self.assertTrue(sent.is_published())

    def test_a_session_outlives_a_crash(self):
        versions = (paho.MQTTv311, paho.MQTTv5)
        for protocol in versions:
            self.device(protocol, "orders/#", session=f"valve-{protocol}")[0].disconnect()
        self.server.kill()
        self.serve()
        publisher, sent = self.device(paho.MQTTv5)[0], [(n, 1 + n // 20) for n in range(40)]
        for n, qos in sent:
            self.publish(publisher, "orders/7", str(n), qos)
        self.server.kill()
        self.serve()
        for protocol in versions:
            _, messages = self.device(protocol, session=f"valve-{protocol}", present=True)
            got = [messages.get(timeout=DEADLINE) for _ in sent]
            self.assertEqual([(int(m.payload), m.qos) for m in got], sent)

    def test_retained_messages(self):
        publisher, _ = self.device(paho.MQTTv311)
        for topic, payload in (("state/a", "old"), ("state/b", "deleted"), ("state/a", "new"), ("state/b", "")):
            self.publish(publisher, topic, payload, 1, True)
        for protocol in (paho.MQTTv311, paho.MQTTv5):
            _, messages = self.device(protocol, "state/+")
            self.publish(publisher, "state/c", "live", 1)
            got = [messages.get(timeout=DEADLINE) for _ in range(2)]
            self.assertEqual([(m.topic, m.payload, m.retain) for m in got], [("state/a", b"new", True), ("state/c", b"live", False)])

    async def test_a_device_answers_a_nats_request(self):
        device, messages = self.device(paho.MQTTv5, "meter/7")
        nc = await nats.connect(f"nats://127.0.0.1:{self.server.port}")
        self.addAsyncCleanup(nc.close)
        asked = asyncio.ensure_future(nc.request("meter.7", b"?", DEADLINE, headers={"Unit": "kWh"}))
        request = await asyncio.to_thread(messages.get, timeout=DEADLINE)
        self.assertEqual(request.properties.UserProperty, [("Unit", "kWh")])
        props = Properties(PacketTypes.PUBLISH)
        props.ContentType = "text/plain"
        device.publish(request.properties.ResponseTopic, "42", properties=props)
        answer = await asked
        self.assertEqual((answer.data, answer.headers["Content-Type"]), (b"42", "text/plain"))

    async def test_a_nats_service_passes_a_message_on_with_its_headers(self):
        _, messages = self.device(paho.MQTTv5, "clean/hall", session="archive")
        nc = await nats.connect(f"nats://127.0.0.1:{self.server.port}")
        self.addAsyncCleanup(nc.close)
        raw = await nc.subscribe("raw.hall")
        await nc.flush()
        sensor, _ = self.device(paho.MQTTv311)
        for qos in range(3):
            sensor.publish("raw/hall", str(qos), qos)
            reading = await raw.next_msg(DEADLINE)
            await nc.publish("clean.hall", reading.data, headers=reading.headers)
            got = await asyncio.to_thread(messages.get, timeout=DEADLINE)
            self.assertEqual((int(got.payload), got.qos), (qos, min(qos, 1)))
