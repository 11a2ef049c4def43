"""Random scripts of MQTT clients, run on Troupe and on another broker: each client must get the same from both.

A failure names its seed. MQTT_SEEDS=7 runs that one again, MQTT_SEEDS=0-500 a range.

The scripts keep to what the standard decides, and avoid the documented differences: a client's filters never overlap, no
connection is taken over, and a client leaves with nothing in flight.
"""

import dataclasses
import os
import random
import shutil
import socket
import subprocess

from harness import Timeout, free_port, toolbox, wait_until
from harness.client import RawClient
from harness.jetstream import StreamCase
from harness.mqtt import NO_LOCAL, NO_RETAINED, RETAIN_AS_PUBLISHED, RETAINED_IF_NEW, Fields, mqtt_port
from harness.mqtt_cluster import Device, block, troupe_only
from harness.peer import recent_go_server
from harness.server import die_with_parent

STEPS, CLIENTS = 80, 4
KEEP_ALIVE = 600  # Mosquitto overrules 0
TOPICS = ("a", "a/x", "a/y", "a/x/z", "b/x", "b/", "b/v1.0", "c", "c//d")
# A client has one filter of each row at most.
FILTERS = (("a/#", "a/+", "a/x", "a/+/z"), ("b/+", "b/#", "b/", "b/v1.0"), ("c", "c/#", "c/+/d"))
PROPERTIES = (("format", 1), ("content_type", "text/plain"), ("response", "re/ply"), ("correlation", b"\0\xff"),
              ("user", ("k", "v")), ("user", ("k", "w")), ("user", ("no header", " x:y ")))


def seeds():
    first, _, last = os.environ.get("MQTT_SEEDS", "0-1").partition("-")
    return range(int(first), int(last or first) + 1)


def mosquitto():
    """An installed one, or Debian's."""
    if found := shutil.which("mosquitto") or shutil.which("/usr/sbin/mosquitto"):
        return found
    try:
        found = f"{toolbox.debian_package('mosquitto')}/usr/sbin/mosquitto"
        return found if subprocess.run([found, "-h"], capture_output=True, check=False).stdout else None
    except (OSError, ValueError, subprocess.SubprocessError):
        return None


class Recorder(Device):
    """Keeps the messages that come while it waits for something else."""

    def __init__(self, raw, level):
        super().__init__(raw, level)
        self.got = []

    def expect(self, kind):
        while (packet := self.read())[0] != kind:
            self.got += filter(None, [self.answer(*packet)[1]])
        return Fields(packet[2])


@dataclasses.dataclass
class Client:
    name: str
    c: Recorder | None = None
    persists: bool = False
    will: bytes | None = None
    filters: dict = dataclasses.field(default_factory=dict)


class Script:
    """One seed's steps on one broker. No step depends on an outcome."""

    def __init__(self, case, port, level, seed, is_go):
        self.case, self.port, self.level, self.is_go = case, port, level, is_go
        self.random, self.root, self.count = random.Random(seed), f"s{seed}/", 0
        self.clients = [Client(f"s{seed}-{n}") for n in range(CLIENTS)]
        self.marker, self.watcher = self.device(), self.device()
        for c in (self.marker, self.watcher):
            case.assertEqual(c.login(keep_alive=KEEP_ALIVE), 0)
        self.watcher.subscribe(self.root + "#")

    def device(self):
        return Recorder(self.case.enterContext(RawClient(self.port)), self.level)

    def steps(self):
        """What each step did, and what the broker answered."""
        steps = [self.publish] * 6 + [self.subscribe] * 3 + [self.unsubscribe, self.leave]
        for _ in range(STEPS):
            client = self.random.choice(self.clients)
            step = self.random.choice(steps) if client.c else self.connect
            yield step.__name__, client.name, step(client)
        for client in self.clients:
            if not client.c:
                yield "resume", client.name, self.connect(client, resumes=True)

    def deliveries(self, expected=None):
        """What each client has got since the last step. A mark ends that, but for the messages of `expected`."""
        found = {}
        for client in self.clients:
            if c := client.c:
                self.marker.publish("mark/" + client.name, b"mark", 1)
                wanted = len(expected[client.name]) if expected else 0
                try:
                    while len(c.got) <= wanted or all(m.payload != b"mark" for m in c.got):
                        c.got += c.take(1)
                except Timeout:
                    pass  # the comparison shows what is missing
                got, c.got = c.got + c.settle(), []
                found[client.name] = [(m.topic, m.qos, m.payload, m.retain, sorted(m.props, key=lambda p: p[0]))
                                      for m in got if m.payload != b"mark"]
                # The order of retained messages is open; nats-server keeps none between subscriptions or levels of QoS.
                if self.is_go or any(m.retain for m in got):
                    found[client.name].sort(key=lambda m: m[:2])
        return found

    def payload(self):
        self.count += 1
        return b"%d" % self.count

    def properties(self):
        return [p for p in PROPERTIES if self.random.random() < 0.3] if self.level == 5 else []

    def connect(self, client, resumes=False):
        r = self.random
        clean = not resumes and r.random() < 0.3
        if clean or not client.persists:
            client.filters = {}
        client.persists = r.random() < 0.8 if self.level == 5 else not clean
        client.will = self.payload() if r.random() < 0.5 else None
        will = client.will and (self.root + r.choice(TOPICS), client.will, r.randrange(3), self.properties())
        options = {"clean": clean, "will": will, "will_retain": r.random() < 0.3, "props": [("session_expiry", 3600 * client.persists)]}
        client.c = self.device()
        code = client.c.login(client.name, keep_alive=KEEP_ALIVE, **options)
        if not client.c.present:
            client.c.subscribe("mark/" + client.name, options=1)
        return options, code, client.c.present

    def leave(self, client):
        c, client.c = client.c, None
        if self.random.random() < 0.5:
            return c.leave()
        c.raw.sock.shutdown(socket.SHUT_WR)
        c.last_words()
        if client.will:
            self.watcher.take(1)
        return "without DISCONNECT"

    def subscribe(self, client):
        r = self.random
        row, qos, flags, handling, props = r.choice(FILTERS), r.randrange(3), 0, 0, []
        if self.level == 5:
            flags, handling = r.choice((0, NO_LOCAL)) | r.choice((0, RETAIN_AS_PUBLISHED)), r.choice((0, RETAINED_IF_NEW, NO_RETAINED))
            props = r.choice(([], [("subscription", r.randrange(1, 1000))]))
        # At a second SUBSCRIBE Mosquitto 2.0.11 keeps the old flags, and nats-server the old QoS.
        topic_filter, flags, first_qos = client.filters.setdefault(row, (r.choice(row), flags, qos))
        options = (first_qos if self.is_go else qos) | flags | handling
        return topic_filter, options, props, client.c.subscribe(self.root + topic_filter, options=options, props=props)

    def unsubscribe(self, client):
        row = self.random.choice(FILTERS)
        topic_filter = client.filters.get(row, row)[0]
        if self.is_go and topic_filter.endswith("#"):
            return None  # nats-server would go on to deliver the parent level
        client.filters.pop(row, None)
        return topic_filter, client.c.unsubscribe(self.root + topic_filter)

    def publish(self, client):
        r = self.random
        retain = r.random() < 0.3
        message = (self.root + r.choice(TOPICS), b"" if retain and r.random() < 0.3 else self.payload(), r.randrange(3))
        props = self.properties()
        code = client.c.publish(*message, retain=retain, props=props)
        self.watcher.take(1)  # a retained message with QoS 0 is routed later than a PINGREQ is answered
        return message, retain, props, code >= 128


@troupe_only
class Differential(StreamCase):
    config = "server_name: broker\njetstream {}\n" + block()

    def compare(self, port, level, is_go=False):
        own_port, delivered = mqtt_port(self.start()), 0
        for seed in seeds():
            with self.subTest(seed=seed):
                ours, theirs = (Script(self, p, level, seed, is_go) for p in (own_port, port))
                story = []
                for step, their_step in zip(ours.steps(), theirs.steps(), strict=True):
                    story.append(str(step))
                    self.assertEqual(step, their_step, "\n".join(story))
                    got = ours.deliveries()
                    self.assertEqual(got, theirs.deliveries(got), "\n".join(story))
                    delivered += sum(map(len, got.values()))
        self.assertGreater(delivered, len(seeds()))

    def start_mosquitto(self):
        if not (binary := mosquitto()):
            self.skipTest("no Mosquitto is to be had")
        port, path = free_port(), os.path.join(self.folder(), "mosquitto.conf")
        with open(path, "w", encoding="ascii") as f:
            f.write(f"listener {port} 127.0.0.1\nallow_anonymous true\nset_tcp_nodelay true\nuser root\n")
        process = self.enterContext(subprocess.Popen([binary, "-c", path], stderr=subprocess.DEVNULL, preexec_fn=die_with_parent))
        self.addCleanup(process.kill)

        def listens():
            with socket.socket() as sock:
                return sock.connect_ex(("127.0.0.1", port)) == 0

        wait_until(listens, "Mosquitto")
        return port

    def test_nats_server(self):
        if not recent_go_server():
            self.skipTest("no recent nats-server is to be had")
        go = self.launch(self.config, None, recent_go_server())
        self.addCleanup(go.kill)
        self.compare(mqtt_port(go), 4, is_go=True)

    def test_mosquitto_with_3_1_1(self):
        self.compare(self.start_mosquitto(), 4)

    def test_mosquitto_with_5(self):
        self.compare(self.start_mosquitto(), 5)
