"""The clients of Mosquitto: MQTT 3.1, empty user names, WebSocket on any path, and bridges."""

import os
import socket
import subprocess
import unittest

from harness import free_port, wait_until
from harness.mqtt import (
    CONNECT,
    PUBCOMP,
    PUBREC,
    PUBREL,
    RETAIN_AS_PUBLISHED,
    SUBACK,
    SUBSCRIBE,
    UNSUBACK,
    UNSUBSCRIBE,
    Message,
    MqttCase,
    MqttClient,
    data,
    mqtt_port,
    packet,
    publish_packet,
    troupe_only,
)
from harness.mqtt_store import StoreCase, leave
from harness.server import die_with_parent
from harness.websocket import WebSocketCase, WebSocketClient
from test_mqtt_differential import KEEP_ALIVE, mosquitto

REPEATED = 0x0A  # DUP and QoS 1
BRIDGE = 0x84


def connect_3_1(*fields, flags=2):
    return packet(CONNECT, data("MQIsdp") + bytes([3, flags, 0, 0]) + b"".join(map(data, fields)))


@troupe_only
class Clients(StoreCase):
    level = 4
    more = "websocket { host: 127.0.0.1, port: -1, no_tls: true }"

    def old_device(self, client_id, flags=2):
        device = self.device().send(connect_3_1(client_id, flags=flags))
        self.assertEqual(device.connack(), 0)
        return device

    def test_3_1_repeats_packets_with_dup(self):
        device = self.old_device("an id of more than 23 characters")
        device.send(packet(SUBSCRIBE, b"\0\1" + data("dup") + b"\1", REPEATED))
        self.assertEqual(device.acked(SUBACK, 1), 1)
        self.connected().publish("dup", "x", 1)
        self.assertEqual(device.receive(), Message("dup", b"x", 1))
        device.send(packet(UNSUBSCRIBE, b"\0\2" + data("dup"), REPEATED)).acked(UNSUBACK, 2)
        device.send(publish_packet("dup", "y", 2, pid=3)).acked(PUBREC, 3)
        device.send(packet(PUBREL, b"\0\3", REPEATED)).acked(PUBCOMP, 3)

    def test_3_1_resumes_without_session_present(self):
        device = self.old_device("meter", flags=0)
        self.assertEqual(device.subscribe("meter", options=1), [1])
        leave(device)
        self.shown("meter", connected=False)
        self.connected().publish("meter", "x", 1)
        device = self.old_device("meter", flags=0)
        self.assertFalse(device.present)
        self.assertEqual(device.receive().payload, b"x")

    def test_3_1_needs_a_client_id(self):
        self.assertEqual(self.device().send(connect_3_1("")).connack(), 2)

    def test_an_empty_user_name(self):
        self.connected(user="").fence()
        self.connected(user="", password="").fence()

    def test_a_filter_with_a_line_break_is_refused_alone(self):
        self.assertEqual(self.connected().subscribe("a\nb", "a b", "a\t"), [0x80, 0, 0x80])

    def test_websocket_on_any_path(self):
        port = WebSocketCase.port_of(self.server)
        for path, name in (("/", "mqtt"), ("/ws", "mqttv3.1"), ("/mqtt", "mqttv3.1")):
            with self.subTest(path=path):
                raw = WebSocketClient(port, path=path, Sec_WebSocket_Protocol=name)
                self.addCleanup(raw.close)
                self.assertIn(f"Sec-WebSocket-Protocol: {name}\r\n", raw.answer)
                self.assertEqual(MqttClient(raw).login(), 0)

    def test_a_bridge_gets_retain_and_no_echo(self):
        for clean, qos in ((True, 0), (True, 1), (False, 0), (False, 1), (False, 2)):
            with self.subTest(clean=clean, qos=qos):
                home = f"home-{clean}-{qos}"
                app = self.connected()
                app.publish(f"{home}/old", "w", 2, retain=True)
                bridge = self.subscriber(f"{home}/#", options=qos, level=BRIDGE, clean=clean)
                self.assertEqual(bridge.receive().payload, b"w")  # the end of the retained ones
                bridge.publish(f"{home}/up", "x", 1, retain=True)
                app.publish(f"{home}/down", "y", 2, retain=True)
                self.assertEqual(bridge.receive(), Message(f"{home}/down", b"y", qos, retain=True))
                bridge.fence()


@troupe_only
class AccessRules(MqttCase):
    """The example of the manual."""

    more = """authorization { users: [{user: guest, password: s3cret
              permissions: {subscribe: ["guest", "guest.>"], publish: "guest.*.set"}}] }"""

    def test_missing_credentials_are_refused(self):
        self.assertEqual(self.device().login(user="", password="s3cret"), 5)
        for fields, code in (((), 5), (("guest",), 5), (("guest", "s3cret"), 0)):
            device = self.device().send(connect_3_1("old", *fields, flags=0xC2))
            self.assertEqual(device.connack(), code)

    def test_a_bridge_works_though_its_state_is_denied(self):
        state = "$SYS/broker/connection/edge/state"
        bridge = self.connected(level=BRIDGE, user="guest", password="s3cret",
                                will=(state, "0", 1), will_retain=True)
        bridge.publish(state, "1", 1, retain=True)
        self.assertEqual(bridge.subscribe("guest/#", "#"), [0, 0x80])


@troupe_only
class RealBridge(StoreCase):
    serve = False

    def start_bridge(self, settings):
        """Returns Mosquitto's process and a client of it."""
        if not (binary := mosquitto()):
            self.skipTest("no Mosquitto is to be had")
        port, path = free_port(), os.path.join(self.folder, "mosquitto.conf")
        with open(path, "w", encoding="ascii") as f:
            f.write(f"listener {port} 127.0.0.1\nallow_anonymous true\nuser root\n"
                    f"connection edge\naddress 127.0.0.1:{mqtt_port(self.server)}\n"
                    f"topic outward/# out\n{settings}\n")
        process = self.enterContext(subprocess.Popen(
            [binary, "-c", path], stderr=subprocess.DEVNULL, preexec_fn=die_with_parent))
        self.addCleanup(process.kill)

        def listens():
            with socket.socket() as sock:
                return sock.connect_ex(("127.0.0.1", port)) == 0

        wait_until(listens, "Mosquitto")
        client = self.device(port=port)
        self.assertEqual(client.login(keep_alive=KEEP_ALIVE), 0)
        return process, client

    def bridges(self, settings):
        state = self.subscriber("$SYS/broker/connection/+/state")
        self.connected().publish("home/old", "x", 1, retain=True)
        near = self.subscriber("home/#", options=RETAIN_AS_PUBLISHED)
        self.assertEqual(near.receive().topic, "home/old")
        process, far = self.start_bridge(settings)
        self.assertEqual(state.receive().payload, b"1")
        self.assertEqual(far.subscribe("home/#", options=RETAIN_AS_PUBLISHED), [0])
        self.assertEqual(far.receive(), Message("home/old", b"x", retain=True))

        far_sender = self.device(port=far.raw.sock.getpeername()[1])
        self.assertEqual(far_sender.login(keep_alive=KEEP_ALIVE), 0)
        senders = (("home/up", far_sender), ("home/down", self.connected()))
        # An echo would come in place of a later message.
        for qos, retain in ((0, False), (0, True), (1, True), (2, True), (1, False), (0, False)):
            for topic, sender in senders:
                payload = f"{qos} {retain}".encode()
                sender.publish(topic, payload, qos, retain=retain)
                for client in (near, far):
                    self.assertEqual(client.receive(), Message(topic, payload, retain=retain))
        self.assertEqual(self.subscriber("home/up").receive(),
                         Message("home/up", b"2 True", retain=True))
        process.kill()
        self.assertEqual(state.receive().payload, b"0")

    def test_default_settings(self):
        self.bridges("topic home/# both")

    def test_qos_2(self):
        self.bridges("topic home/# both 2")

    def test_3_1(self):
        self.bridges("topic home/# both 1\nbridge_protocol_version mqttv31")

    def test_5(self):
        self.bridges("topic home/# both 1\nbridge_protocol_version mqttv50")


if __name__ == "__main__":
    unittest.main()
