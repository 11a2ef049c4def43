"""MQTT on several servers: a client that keeps many messages in flight, a line that breaks, and base classes."""

import contextlib
import itertools
import socket
import unittest
from concurrent.futures import ThreadPoolExecutor

from .balancer import Balancer
from .client import RawClient
from .mqtt import (
    DISCONNECT, PINGREQ, PINGRESP, PUBACK, PUBCOMP, PUBLISH, PUBREC, PUBREL, SUBSCRIBE, MqttClient, ack_packet, mqtt_port, packet,
)
from .replica_case import ON, Caller, ReplicaCase
from .server import DEADLINE, is_troupe, patience, server_binary, wait_until, wanted_reactors
from .status_case import problems

STORE, RETAINED = "$MQTT_store", "$MQTT_rmsgs"
TAKEN_OVER = 0x8E
troupe_only = unittest.skipUnless(is_troupe(server_binary()), "Troupe's own session store")
_marks = itertools.count()


def block(options=""):
    return f"mqtt {{ host: 127.0.0.1, port: -1\n{options}\n}}\n"


def numbers(count, first=0):
    return [b"%d" % n for n in range(first, first + count)]


def payloads(messages):
    return [m.payload for m in messages]


def brief(messages):
    return [(m.topic, m.payload, m.qos) for m in messages]


def stream_names(case, server):
    return Caller(case, server).api("STREAM.NAMES")["streams"] or []


def account_of(server, query=""):
    """The row of /mqttz, on a server with one account."""
    rows = server.json("/mqttz" + query)["accounts"]
    return rows[0] if rows else {}


def session_of(server, client_id):
    return next(iter(account_of(server, f"?client_id={client_id}").get("sessions", [])), None)


def await_session(server, client_id, **fields):
    wait_until(lambda: fields.items() <= (session_of(server, client_id) or {}).items(), f"{fields} for {client_id}")


class Device(MqttClient):
    """Acknowledges without waiting, so deliveries and PUBRELs may come in any mix. It hides no repetition."""

    def __init__(self, raw, level):
        super().__init__(raw, level)
        self.unreleased = set()

    def _step(self):
        return self.answer(*self.read())

    def answer(self, kind, flags, body):
        """Returns the packet's type, and the message if it is one."""
        if kind == PUBLISH:
            message = self.parse(flags, body)
            if message.qos:
                self.send(ack_packet(PUBACK if message.qos == 1 else PUBREC, message.pid))
            if message.qos == 2:
                self.unreleased.add(message.pid)
            return kind, message
        if kind == PUBREL:
            pid = int.from_bytes(body[:2])
            self.unreleased.discard(pid)
            self.send(ack_packet(PUBCOMP, pid))
        else:
            assert kind == PINGRESP, f"packet type {kind} with {body[:100]!r}"
        return kind, None

    def messages(self):
        while True:
            if message := self._step()[1]:
                yield message

    def take(self, count):
        return list(itertools.islice(self.messages(), count))

    def until(self, payload=b"end"):
        """The messages before the one with that payload."""
        return list(itertools.takewhile(lambda m: m.payload != payload, self.messages()))

    def settle(self):
        """Completes all exchanges, and returns the messages that came meanwhile."""
        came = []
        while True:
            was_open = bool(self.unreleased)
            self.send(packet(PINGREQ))
            came += [message for _, message in iter(self._step, (PINGRESP, None)) if message]
            if not was_open and not self.unreleased:
                return came
            while self.unreleased:
                came += filter(None, [self._step()[1]])

    def pour(self, topic, bodies, qos, window=16, after=lambda count: None, **options):
        """Publishes all, with `window` in flight. `after` is called with the number of those sent."""
        waiting, unfinished = [], set()

        def take_ack():
            kind, _, body = self.read()
            pid = int.from_bytes(body[:2])
            assert body[2:3] < b"\x80", f"packet type {kind} with {body!r}"
            if kind != PUBCOMP:
                assert (kind, pid) == (PUBACK if qos == 1 else PUBREC, waiting.pop(0)), f"packet type {kind} with {body!r}"
            if kind == PUBREC:
                self.send(ack_packet(PUBREL, pid))
            else:
                unfinished.remove(pid)

        for count, body in enumerate(bodies, 1):
            waiting.append(self.begin_publish(topic, body, qos, **options))
            unfinished.add(waiting[-1])
            after(count)
            while len(unfinished) >= window:
                take_ack()
        while unfinished:
            take_ack()

    def leave(self):
        """Returns when the server has closed the connection."""
        self.send(packet(DISCONNECT)).last_words()

    def vanish(self):
        self.raw.close()

    def assert_taken_over(self):
        words = [(kind, body[:1]) for kind, body in self.last_words()]
        assert words == ([(DISCONNECT, bytes([TAKEN_OVER]))] if self.level == 5 else []), words


class Line(Balancer):
    """A relay to one port that can be cut and mended."""

    def __init__(self, port):
        super().__init__()
        self.target, self.sockets = port, []
        self.mend()

    def verify_request(self, request, _):
        self.sockets.append(request)
        return True

    def mend(self):
        self.serve(self.target)

    def cut(self):
        self.serve(0)
        for sock in list(self.sockets):
            with contextlib.suppress(OSError):
                sock.shutdown(socket.SHUT_RDWR)


class Devices:
    """For a test case. `at` is a server, or a node of a cluster."""

    def device(self, at, level=4):
        raw = RawClient(mqtt_port(getattr(at, "server", at)))
        self.addCleanup(raw.close)
        return Device(raw, level)

    def connected(self, at, client_id=None, level=4, **options):
        c = self.device(at, level)
        self.assertEqual(c.login(client_id, **options), 0)
        return c

    def persistent(self, at, client_id, present, level=4, **options):
        c = self.connected(at, client_id, level, clean=False, props=[("session_expiry", 3600)], **options)
        self.assertEqual(c.present, present, "Session Present")
        return c

    def subscribed(self, c, *filters, qos=1):
        self.assertEqual(c.subscribe(*filters, options=qos), [qos] * len(filters))
        return c

    def subscriber(self, at, *filters, qos=1, **options):
        return self.subscribed(self.connected(at, **options), *filters, qos=qos)

    def absent(self, at, client_id, *filters, qos=1):
        """Leaves a new persistent session behind."""
        self.subscribed(self.persistent(at, client_id, False), *filters, qos=qos).leave()

    def await_path(self, sender, receiver, topic, qos=0):
        """Until messages with that QoS pass: the sender's server knows the interest. Leaves none on its way."""
        wait_until(lambda: sender.publish(topic, b"probe", qos) == 0 and receiver.settle(), f"a message on {topic}")
        mark = b"probe-%d" % next(_marks)
        sender.publish(topic, mark, qos)
        self.assertLessEqual(set(payloads(receiver.until(mark) + receiver.settle())), {b"probe"})

    def retained_at(self, at, topic_filter):
        """Topics and payloads that a new subscription gets. A live message waits behind them, and marks their end."""
        mark = f"mark/{next(_marks)}"
        c = self.subscriber(at, topic_filter, qos=0)
        c.send(packet(SUBSCRIBE, b"\xff\xff" + len(mark).to_bytes(2) + mark.encode() + b"\0")).begin_publish(mark, b"end")
        found = {}
        while True:
            kind, flags, body = c.read()
            if kind != PUBLISH:
                continue
            if (message := c.parse(flags, body)).topic == mark:
                c.leave()
                return found
            if message.retain:
                self.assertNotIn(message.topic, found)
                found[message.topic] = message.payload

    def in_background(self, work, *args):
        pool = ThreadPoolExecutor(1)
        self.addCleanup(pool.shutdown, wait=False)
        return pool.submit(work, *args)


class MqttClusterCase(Devices, ReplicaCase):
    def three(self, options=""):
        """Nodes with JetStream and both streams; the store's leader comes first."""
        self.form(ON + block(options))
        return self.with_store()

    def with_store(self):
        self.persistent(self.others()[0], "first", False).leave()
        self.connected(self.others()[0], "first").leave()
        for stream in (STORE, RETAINED):
            self.await_current(stream)
        leader = self.leader(STORE)
        return [leader, *self.others(leader)]


@troupe_only
class OnThreeNodes(MqttClusterCase):
    """Clients connect `here` and `there`; `interrupt` kills the third node, the store's leader."""

    def configured(self, options="", more=""):
        return ON + block(f'js_api_timeout: "{2 * DEADLINE:g}s"\n{options}') + f"reactors: {wanted_reactors() or 2}\n{more}\n"

    def begin(self, options="", more=""):
        self.enterContext(patience(3 * DEADLINE))
        self.launch_nodes(self.configured(options, more))

    def launch_nodes(self, config):
        self.form(config)
        self.keeper, self.here, self.there = self.with_store()

    def reload(self, options="", more=""):
        for node in self.others():
            node.reload(self.configured(options, more))

    def interrupt(self):
        self.kill(self.keeper)
        self.keeper = self.leader(STORE)

    def shows(self, client_id, **fields):
        await_session(self.keeper.server, client_id, **fields)

    def warns(self, words):
        """Waits for them in /statusz and in the log."""
        server = self.keeper.server
        wait_until(lambda: any(words in p["reason"] for p in problems(server, "mqtt_store")), words)
        server.wait_log(words)


class OnOneNode(OnThreeNodes):
    """`interrupt` is a crash and a start."""

    def launch_nodes(self, config):
        (node,) = self.plan([config])
        node.cluster = ""
        node.start()
        self.keeper = self.here = self.there = node

    def interrupt(self):
        self.keeper.kill()
        self.keeper.start()
