"""A client of consumers: sees each delivery and status as it is on the wire."""

import dataclasses
import itertools
import json
from typing import Any

from .case import WireCase
from .client import pub
from .jetstream import Asker, StreamCase
from .server import Server, wait_until

MS = 1_000_000
SECOND = 1000 * MS
LONG = 600 * SECOND
_inboxes = itertools.count()


@dataclasses.dataclass
class Delivery:
    subject: str
    reply: str
    status: str
    headers: dict[str, str]
    body: bytes

    def _number(self, place: int) -> int:
        assert self.reply.startswith("$JS.ACK."), self
        return int(self.reply.split(".")[place])

    deliveries = property(lambda self: self._number(-5))
    seq = property(lambda self: self._number(-4))
    consumer_seq = property(lambda self: self._number(-3))
    pending = property(lambda self: self._number(-1))


class Reader:
    """A connection with one subscription."""

    def __init__(self, case: WireCase, server: Server, subject: str = "", queue: str = "", **connect: Any) -> None:
        self.inbox = subject or f"_INBOX.reader.{next(_inboxes)}"
        self.c = case.client(server, headers=True, no_responders=True, **connect)
        self.c.send(f"SUB {self.inbox} {queue} 1\r\n")
        self.early = self.c.read_to_fence()

    def pull(self, consumer: str = "S.C", api: str = "$JS.API", **request: Any) -> "Reader":
        self.c.send(pub(f"{api}.CONSUMER.MSG.NEXT.{consumer}", json.dumps({"batch": 1, **request}), self.inbox))
        return self

    def next(self) -> Delivery:
        op = self.early.pop(0) if self.early else self.c.read_op()
        words = op.split(b"\r\n", 1)[0].decode().split()
        head, body = Asker.parts(op)
        first, *lines = head.decode().split("\r\n")
        reply = words[3] if len(words) == (6 if head else 5) else ""
        return Delivery(words[1], reply, first.removeprefix("NATS/1.0").strip(),
                        dict(line.split(": ", 1) for line in lines if line), body)

    def take(self, count: int) -> list[Delivery]:
        return [self.next() for _ in range(count)]

    def drain(self, consumer: str = "S.C") -> list[Delivery]:
        """All that a pull consumer has now."""
        self.pull(consumer, batch=100_000, no_wait=True)
        return list(itertools.takewhile(lambda d: not d.status, iter(self.next, None)))

    def document(self) -> Any:
        return json.loads(self.next().body)


def seqs(deliveries: list[Delivery]) -> list[int]:
    return [d.seq for d in deliveries]


class ConsumerCase(StreamCase):
    """A server for each test. The stream is called S, its subjects s.>, and the consumer C, unless a test says more."""

    login: dict[str, str] = {}

    def setUp(self) -> None:
        self.store = self.folder()
        self.boot()

    def boot(self) -> None:
        self.node = self.start(store=self.store)
        self.a = Asker(self, self.node, **self.login)

    def tearDown(self) -> None:
        self.node.stop()

    def restart(self, kill: bool = False) -> None:
        (self.node.kill if kill else self.node.stop)()
        self.boot()

    def stream(self, fill: str = "", **config: Any) -> None:
        self.a.create("S", subjects=["s.>"], **config)
        self.fill(fill)

    def fill(self, letters: str) -> None:
        """One message on s.<letter> for each letter."""
        for letter in letters:
            self.assertNotIn("error", self.a.publish(f"s.{letter}", letter))

    def try_consumer(self, name: str = "C", stream: str = "S", **config: Any) -> Any:
        config = {"durable_name": name, "ack_policy": "explicit", **config}
        return self.a.api(f"CONSUMER.CREATE.{stream}.{name}", {"stream_name": stream, "config": config})

    def consumer(self, name: str = "C", stream: str = "S", **config: Any) -> Any:
        answer = self.try_consumer(name, stream, **config)
        self.assertNotIn("error", answer)
        return answer

    def reader(self, subject: str = "", queue: str = "", **connect: Any) -> Reader:
        return Reader(self, self.node, subject, queue, **{**self.login, **connect})

    def ack(self, *deliveries: Delivery, body: str = "+ACK") -> None:
        for one in deliveries:
            self.assertEqual(self.a.ask(one.reply, body), (b"", b""))

    def info(self, name: str = "C") -> Any:
        return self.a.api(f"CONSUMER.INFO.S.{name}")

    def state(self, stream: str = "S") -> Any:
        return self.a.api(f"STREAM.INFO.{stream}")["state"]

    def await_waiting(self, count: int) -> None:
        wait_until(lambda: self.info()["num_waiting"] == count, f"{count} waiting requests")

    def await_messages(self, count: int, stream: str = "S") -> None:
        wait_until(lambda: self.state(stream)["messages"] == count, f"{count} messages in {stream}")
