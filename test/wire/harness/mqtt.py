"""MQTT 3.1.1 and 5 byte for byte: packets, a client over any raw connection, and a base class."""

import dataclasses
import itertools
import re
import socket
import struct
import tempfile
import unittest

from .case import WireCase
from .client import Closed, RawClient
from .server import is_troupe, server_binary, wait_until

CONNECT, CONNACK, PUBLISH, PUBACK, PUBREC, PUBREL, PUBCOMP, SUBSCRIBE, SUBACK, UNSUBSCRIBE, UNSUBACK = range(1, 12)
PINGREQ, PINGRESP, DISCONNECT = 12, 13, 14
NO_LOCAL, RETAIN_AS_PUBLISHED, RETAINED_IF_NEW, NO_RETAINED = 4, 8, 16, 32
# name: identifier and encoding (a struct format, or varint, text, bytes, pair)
PROPERTIES = {
    "format": (0x01, "B"), "expiry": (0x02, "I"), "content_type": (0x03, "text"), "response": (0x08, "text"),
    "correlation": (0x09, "bytes"), "subscription": (0x0B, "varint"), "session_expiry": (0x11, "I"),
    "assigned_id": (0x12, "text"), "method": (0x15, "text"), "will_delay": (0x18, "I"), "receive_maximum": (0x21, "H"),
    "alias_maximum": (0x22, "H"), "alias": (0x23, "H"), "maximum_qos": (0x24, "B"), "retain_available": (0x25, "B"),
    "user": (0x26, "pair"), "packet_size": (0x27, "I"),
}
IS_TROUPE = is_troupe(server_binary())
troupe_only = unittest.skipUnless(IS_TROUPE, "nats-server differs here")
_ids = itertools.count()


def as_bytes(text):
    return text.encode() if isinstance(text, str) else text


def varint(n):
    return bytes([n]) if n < 128 else bytes([n & 127 | 128]) + varint(n >> 7)


def data(text):
    return struct.pack(">H", len(as_bytes(text))) + as_bytes(text)


def packet(kind, body=b"", flags=None):
    if flags is None:
        flags = 2 if kind in (PUBREL, SUBSCRIBE, UNSUBSCRIBE) else 0
    return bytes([kind << 4 | flags]) + varint(len(body)) + body


def properties(pairs):
    """`pairs` of name and value; None for 3.1.1."""
    if pairs is None:
        return b""
    block = b""
    for name, value in pairs:
        number, form = PROPERTIES[name]
        encode = {"varint": varint, "text": data, "bytes": data, "pair": lambda p: data(p[0]) + data(p[1])}.get(form)
        block += bytes([number]) + (encode(value) if encode else struct.pack(">" + form, value))
    return varint(len(block)) + block


def connect_packet(client_id="c", level=4, clean=True, keep_alive=0, user=None, password=None, will=None, props=(),
                   will_retain=False):
    """`will`: topic, payload and QoS, and perhaps properties."""
    flags, tail = 2 if clean else 0, data(client_id)
    if will:
        flags |= 4 | will[2] << 3 | will_retain << 5
        tail += properties((will[3] if len(will) > 3 else ()) if level == 5 else None) + data(will[0]) + data(will[1])
    for bit, text in ((128, user), (64, password)):
        if text is not None:
            flags |= bit
            tail += data(text)
    head = data("MQTT") + struct.pack(">BBH", level, flags, keep_alive)
    return packet(CONNECT, head + properties(props if level == 5 else None) + tail)


def publish_packet(topic, payload=b"", qos=0, pid=1, retain=False, dup=False, props=None):
    body = data(topic) + (struct.pack(">H", pid) if qos else b"") + properties(props) + as_bytes(payload)
    return packet(PUBLISH, body, dup << 3 | qos << 1 | retain)


def ack_packet(kind, pid):
    return packet(kind, struct.pack(">H", pid))


class Fields:
    """Reads from the front of a packet's body."""

    def __init__(self, body):
        self.rest = body

    def take(self, n):
        assert n <= len(self.rest), "the packet is cut off"
        front, self.rest = self.rest[:n], self.rest[n:]
        return front

    def number(self, form):
        return struct.unpack(">" + form, self.take(struct.calcsize(form)))[0]

    def varint(self):
        byte = self.number("B")
        return byte if byte < 128 else byte & 127 | self.varint() << 7

    def bytes(self):
        return self.take(self.number("H"))

    def text(self):
        return self.bytes().decode()

    def pair(self):
        return self.text(), self.text()

    def properties(self):
        block, found = Fields(self.take(self.varint())), []
        while block.rest:
            number = block.number("B")
            name, form = next((name, form) for name, (known, form) in PROPERTIES.items() if known == number)
            found.append((name, block.number(form) if len(form) == 1 else getattr(block, form)()))
        return found


@dataclasses.dataclass
class Message:
    topic: str
    payload: bytes
    qos: int = 0
    dup: bool = False
    props: list = dataclasses.field(default_factory=list)
    pid: int = dataclasses.field(default=0, compare=False)
    retain: bool = False


class MqttClient:
    def __init__(self, raw, level=4):
        self.raw, self.level, self.offered, self.present = raw, level, {}, False
        self.pids = itertools.cycle(range(1, 65536))

    def send(self, bytes_):
        self.raw.send(bytes_)
        return self

    def read(self):
        """The next packet: its type, flags and body."""
        first, length, shift = self.raw.read_exact(1)[0], 0, 0
        while True:
            byte = self.raw.read_exact(1)[0]
            length, shift = length | (byte & 127) << shift, shift + 7
            if byte < 128:
                return first >> 4, first & 15, self.raw.read_exact(length)

    def expect(self, kind):
        got, _, body = self.read()
        assert got == kind, f"expected packet type {kind}, got {got} with {body[:100]!r}"
        return Fields(body)

    def _props(self, pairs=()):
        return pairs if self.level == 5 else None

    def begin_login(self, client_id=None, **options):
        return self.send(connect_packet(f"c{next(_ids)}" if client_id is None else client_id, self.level, **options))

    def connack(self):
        """Its code; `offered` has its properties, and `present` its flag."""
        body = self.expect(CONNACK)
        present, code = body.take(2)
        assert present <= (code == 0)
        self.present = bool(present)
        if self.level == 5:
            self.offered = dict(body.properties())
        return code

    def login(self, client_id=None, **options):
        return self.begin_login(client_id, **options).connack()

    def _ask(self, kind, entries, props=()):
        pid = next(self.pids)
        body = self.send(packet(kind, struct.pack(">H", pid) + properties(self._props(props)) + entries)).expect(kind + 1)
        assert body.number("H") == pid
        if self.level == 5:
            body.properties()
        return list(body.rest)

    def subscribe(self, *filters, options=0, props=()):
        """The codes of the SUBACK."""
        return self._ask(SUBSCRIBE, b"".join(data(f) + bytes([options]) for f in filters), props)

    def unsubscribe(self, *filters):
        return self._ask(UNSUBSCRIBE, b"".join(map(data, filters)))

    def begin_publish(self, topic, payload=b"", qos=0, props=(), **flags):
        pid = next(self.pids)
        self.send(publish_packet(topic, payload, qos, pid, props=self._props(props), **flags))
        return pid

    def acked(self, kind, pid):
        """Its reason code."""
        body = self.expect(kind)
        assert body.number("H") == pid
        return body.number("B") if body.rest else 0

    def publish(self, topic, payload=b"", qos=0, **options):
        """Goes through the acknowledgements; returns the code of the first."""
        pid = self.begin_publish(topic, payload, qos, **options)
        code = self.acked(PUBACK if qos == 1 else PUBREC, pid) if qos else 0
        if qos == 2 and code < 128:
            self.send(ack_packet(PUBREL, pid)).acked(PUBCOMP, pid)
        return code

    def parse(self, flags, bytes_):
        body, qos = Fields(bytes_), flags >> 1 & 3
        topic, pid = body.text(), body.number("H") if qos else 0
        props = body.properties() if self.level == 5 else []
        return Message(topic, body.rest, qos, bool(flags & 8), props, pid, bool(flags & 1))

    def receive(self, ack=True):
        kind, flags, body = self.read()
        assert kind == PUBLISH, f"expected PUBLISH, got {kind} with {body[:100]!r}"
        message = self.parse(flags, body)
        if ack:
            self.acknowledge(message)
        return message

    def acknowledge(self, message):
        if message.qos == 1:
            self.send(ack_packet(PUBACK, message.pid))
        elif message.qos == 2:
            self.send(ack_packet(PUBREC, message.pid)).acked(PUBREL, message.pid)
            self.send(ack_packet(PUBCOMP, message.pid))

    def fence(self):
        """The server has handled all before, and has sent nothing else."""
        self.send(packet(PINGREQ)).expect(PINGRESP)
        return self

    def last_words(self):
        """The packets until the connection closes: type and body."""
        words = []
        try:
            while True:
                words.append(self.read()[::2])
        except (Closed, ConnectionError):
            return words

    def disconnect_code(self):
        ((kind, body),) = self.last_words()
        assert kind == DISCONNECT, kind
        return body[0]


def mqtt_config(block="", more=""):
    """nats-server needs JetStream for MQTT."""
    streams = "" if IS_TROUPE else f'jetstream {{ store_dir: "{tempfile.mkdtemp(prefix="wire-mqtt-")}" }}\n'
    return f"mqtt {{ host: 127.0.0.1, port: -1\n{block} }}\n{streams}{more}\n"


def mqtt_port(server):
    """The ports file does not have it."""
    return int(wait_until(lambda: re.search(r"Listening for MQTT clients on \S+:(\d+)", server.log()), "the MQTT port")[1])


class MqttCase(WireCase):
    """`block` is in the mqtt block, `more` beside it."""

    block = more = ""
    level = 4
    monitor = True

    @classmethod
    def setUpClass(cls):
        cls.config = mqtt_config(cls.block, cls.more)
        super().setUpClass()

    def device(self, server=None, level=None, port=None, **options):
        """Nothing has been sent yet."""
        raw = RawClient(port or mqtt_port(server or self.server), **options)
        self.addCleanup(raw.close)
        raw.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        return MqttClient(raw, level or self.level)

    def connected(self, client_id=None, server=None, level=None, **options):
        c = self.device(server, level)
        self.assertEqual(c.login(client_id, **options), 0)
        return c

    def subscriber(self, *filters, options=0, **login):
        c = self.connected(**login)
        self.assertEqual(c.subscribe(*filters, options=options), [options & 3] * len(filters))
        return c

    def closed_reason(self, client_id, server=None):
        page = f"/connz?state=closed&mqtt_client={client_id}"
        return wait_until(lambda: (server or self.server).json(page)["connections"], f"the end of {client_id}")[-1]["reason"]
