"""Paho for Python, in both versions of MQTT, with nats.py on the other side."""

import asyncio
import queue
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
        self.server = Server(config=mqtt_config())
        self.addCleanup(self.server.stop)

    def device(self, protocol, pattern=None, will=None):
        """A client that has connected and subscribed, and the queue of its messages."""
        events, messages = queue.Queue(), queue.Queue()
        client = paho.Client(paho.CallbackAPIVersion.VERSION2, protocol=protocol, reconnect_on_failure=False)
        client.on_connect = lambda _client, _data, _flags, code, _props: events.put(code)
        client.on_subscribe = lambda _client, _data, _id, codes, _props: events.put(codes[0])
        client.on_message = lambda _client, _data, message: messages.put(message)
        if will:
            client.will_set(will, "gone", 1)
        client.connect("127.0.0.1", mqtt_port(self.server))
        client.loop_start()
        self.addCleanup(client.loop_stop)
        self.addCleanup(client.disconnect)
        self.assertEqual(events.get(timeout=DEADLINE), 0)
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
