"""MQTT with JetStream on one server: a base class whose store outlives the server, and what reads that store."""

import shutil
import tempfile
from urllib.parse import quote

from .jetstream import Asker
from .mqtt import DISCONNECT, NO_RETAINED, PUBACK, MqttCase, mqtt_config, packet, publish_packet, troupe_only
from .server import Server, wait_until, wanted_reactors
from .status_case import metric

STORE, RETAINED = "$MQTT_store", "$MQTT_rmsgs"
HOUR = ("session_expiry", 3600)


def login(user):
    return {"user": user, "password": f"{user}-s3cret"}


def nats_login(user):
    return {"user": user, "pass": f"{user}-s3cret"}


def user(name, more=""):
    return f"{{user: {name}, password: {name}-s3cret, {more}}}"


def leave(device):
    """Says goodbye, and waits for the server to close."""
    device.send(packet(DISCONNECT)).last_words()


def publish_all(device, messages, retain=False):
    """Pairs of topic and payload, with QoS 1 and 500 at a time."""
    messages, props = list(messages), () if device.level == 5 else None
    for start in range(0, len(messages), 500):
        batch = list(enumerate(messages[start:start + 500], 1))
        device.send(b"".join(publish_packet(topic, payload, 1, pid, retain, props=props) for pid, (topic, payload) in batch))
        codes = {device.acked(PUBACK, pid) for pid, _ in batch}
        assert max(codes) < 128, codes


def numbers(count, start=0):
    return [str(n).encode() for n in range(start, count)]


def payloads(device, count):
    return [device.receive().payload for _ in range(count)]


def troubles(server, cause):
    """The counter has no sample before its first event."""
    try:
        return metric(server, "troupe_mqtt_store_troubles", cause=cause)
    except ValueError:
        return 0


@troupe_only
class StoreCase(MqttCase):
    """`jetstream` is in the block of that name; None leaves the block out."""

    jetstream = ""
    level = 5

    @classmethod
    def store_config(cls, folder):
        streams = "" if cls.jetstream is None else f'jetstream {{ store_dir: "{folder}"\n{cls.jetstream} }}\n'
        return mqtt_config(cls.block, f"reactors: {wanted_reactors() or 2}\n{streams}{cls.more}")

    @classmethod
    def setUpClass(cls):
        folder = tempfile.mkdtemp(prefix="wire-mqtt-")
        cls.addClassCleanup(shutil.rmtree, folder, ignore_errors=True)
        cls.config = cls.store_config(folder)
        super(MqttCase, cls).setUpClass()

    def setUp(self):
        """With `serve = False` each test has a server and a store of its own."""
        if not self.serve:
            self.folder = self.enterContext(tempfile.TemporaryDirectory(prefix="wire-mqtt-"))
            self.config = self.store_config(self.folder)
            self.launch()
            self.addCleanup(lambda: self.server.stop())

    def launch(self):
        self.server = Server(config=self.config, monitor=True)

    def crash(self):
        self.server.kill()
        self.launch()

    def restart(self):
        self.server.stop()
        self.launch()

    def session(self, client_id, present=False, level=None, props=(), **options):
        """A client with a persistent session."""
        props = props if "session_expiry" in dict(props) else [HOUR, *props]
        device = self.connected(client_id, level=level, clean=False, props=props, **options)
        self.assertEqual(device.present, present, f"Session Present of {client_id}")
        return device

    def resumed(self, client_id, **options):
        return self.session(client_id, True, **options)

    def subscribed(self, client_id, *filters, options=1, **more):
        device = self.session(client_id, **more)
        self.assertEqual(device.subscribe(*filters, options=options), [options & 3] * len(filters))
        return device

    def absent(self, client_id, *filters, **more):
        """Leaves a session with these subscriptions behind."""
        leave(self.subscribed(client_id, *filters, **more))
        self.shown(client_id, connected=False)

    def sessions(self, query=""):
        return [one for account in self.server.json(f"/mqttz?{query}")["accounts"] for one in account["sessions"]]

    def shown(self, client_id, **wanted):
        """Waits until /mqttz has the session with these members."""
        return wait_until(lambda: [one for one in self.sessions(f"client_id={quote(client_id)}") if wanted.items() <= one.items()],
                          f"the session {client_id} with {wanted}")[0]

    def figures(self, account="$G"):
        (one,) = self.server.json(f"/mqttz?acc={account}")["accounts"]
        return one.get("store", {})

    def ended(self, client_id):
        page = f"/mqttz?client_id={quote(client_id)}"
        wait_until(lambda: all("store" in one and not one["sessions"] for one in self.server.json(page)["accounts"]), f"the end of {client_id}")

    def asker(self, **connect):
        return Asker(self, self.server, **connect)

    def edit(self, stream, **changes):
        """The answer to an update of the stream."""
        api = self.asker().api
        return api(f"STREAM.UPDATE.{stream}", api(f"STREAM.INFO.{stream}")["config"] | changes)

    def tell(self, topic, *bodies, qos=1, **connect):
        publisher = self.connected(**connect)
        for body in bodies:
            self.assertEqual(publisher.publish(topic, body, qos), 0)
        leave(publisher)

    def has_no_more(self, device, topic, **connect):
        """The next message of the session is one that is published now."""
        self.tell(topic, b"end", **connect)
        self.assertEqual(device.receive().payload, b"end")


class RetainedCase(StoreCase):
    def retain(self, topic, payload, qos=1, **options):
        publisher = self.connected()
        self.assertEqual(publisher.publish(topic, payload, qos, retain=True, **options), 0)
        if qos == 0:
            publisher.publish("nobody", qos=1)

    def watcher(self, *filters, options=0):
        """It gets new messages only, however late its subscription would have been served."""
        return self.subscriber(*filters, options=options | NO_RETAINED)

    def until_end(self, device):
        """All before a new message, which has to wait behind the retained ones. With QoS 0 it could pass the window."""
        self.tell("end", b"")
        got = []
        while (message := device.receive(ack=False)).topic != "end":
            got.append(message)
            if message.qos == 1:
                device.acknowledge(message)
        return got

    def retained(self, *filters, options=0, **connect):
        """What a new subscription gets, by topic."""
        device = self.subscriber("end", options=1, **connect)
        self.assertLess(max(device.subscribe(*filters, options=options)), 128)
        got = self.until_end(device)
        leave(device)
        return sorted(got, key=lambda m: m.topic)

    def values(self, *filters, **options):
        got = self.retained(*filters, **options)
        self.assertTrue(all(m.retain for m in got))
        return [(m.topic, m.payload) for m in got]
