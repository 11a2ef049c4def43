"""A JetStream client for many messages and requests at once, outside of a test case. Used by test/soak and bench/streams."""

import itertools
import json
from collections.abc import Iterable
from typing import Any, NamedTuple

from .client import RawClient, pub
from .jetstream import Asker
from .server import Server

REQUESTS_IN_FLIGHT = 50
BYTES_IN_FLIGHT = 256 << 10


class Delivery(NamedTuple):
    reply: str
    body: bytes

    @property
    def seq(self) -> int:
        """In the stream. Both forms of an ack subject end alike."""
        return int(self.reply.rsplit(".", 4)[1])


def checked(answer: Any, what: str) -> Any:
    if "error" in answer:
        raise AssertionError(f"{what}: {answer['error']}")
    return answer


class BulkClient(Asker):
    """Has an inbox of its own, so that many can share an account. Errors of the server raise AssertionError."""

    numbers = itertools.count()

    def __init__(self, server: Server, rcvbuf: int | None = None, inbox: str | None = None) -> None:
        self.c = RawClient(server.port, rcvbuf=rcvbuf).connect(headers=True, no_responders=True)
        self.inbox = inbox or f"_INBOX.bulk{next(self.numbers)}"
        self.c.send(f"SUB {self.inbox}.* 1\r\n")

    def close(self) -> None:
        self.c.close()

    def listen(self) -> str:
        """A subject for push consumers, which do not take a wildcard for interest."""
        self.c.send(f"SUB {self.inbox}.push.here 2\r\n").fence()
        return f"{self.inbox}.push.here"

    def receive(self) -> tuple[list[str], bytes]:
        """The words of the next message's first line, and its body."""
        op = self.c.read_op()
        line, _, rest = op.partition(b"\r\n")
        if line.startswith(b"MSG "):
            return line.decode().split(), rest[:-2]
        raise AssertionError(f"expected a message without a status, got {op[:200]!r}")

    def ask_all(self, requests: Iterable[tuple[str, Any]]) -> list[bytes]:
        """The answers, in the order of the requests."""
        answers: list[bytes] = []
        left = iter(requests)
        while some := list(itertools.islice(left, REQUESTS_IN_FLIGHT)):
            self.c.send(b"".join(pub(subject, body if isinstance(body, (str, bytes)) else json.dumps(body), f"{self.inbox}.{n}")
                                 for n, (subject, body) in enumerate(some)))
            got = {words[1]: body for words, body in (self.receive() for _ in some)}
            answers += [got[f"{self.inbox}.{n}"] for n in range(len(some))]
        return answers

    def ask(self, subject: str, body: Any = "", headers: str | None = None) -> tuple[bytes, bytes]:
        assert headers is None
        return b"", self.ask_all([(subject, body)])[0]

    def call(self, what: str, **request: Any) -> Any:
        return checked(self.api(what, request or ""), what)

    def state(self, stream: str) -> Any:
        return self.call(f"STREAM.INFO.{stream}")["state"]

    def add_consumers(self, stream: str, configs: dict[str, dict[str, Any]]) -> None:
        """Durable ones, by name. Unless told otherwise, they wait an hour for each ack."""
        def request(name: str, config: dict[str, Any]) -> tuple[str, Any]:
            acks = {} if "ack_policy" in config else {"ack_policy": "explicit", "ack_wait": 3600 * 10**9, "max_ack_pending": 20_000}
            return f"$JS.API.CONSUMER.CREATE.{stream}.{name}", {"stream_name": stream, "config": {"durable_name": name, **acks, **config}}

        for answer in self.ask_all(itertools.starmap(request, configs.items())):
            checked(json.loads(answer), f"a new consumer of {stream}")

    def store(self, messages: Iterable[tuple[str, bytes]]) -> int:
        """Publishes to one stream; returns the last sequence. Only the last message of each part asks for a PubAck."""
        def confirmed(part: list[tuple[str, bytes]]) -> int:
            self.c.send(b"".join(pub(subject, body) for subject, body in part[:-1]))
            return int(checked(self.publish(*part[-1]), f"a publish to {part[-1][0]}")["seq"])

        part, size, seq = [], 0, 0
        for subject, body in messages:
            part.append((subject, body))
            size += len(subject) + len(body)
            if size >= BYTES_IN_FLIGHT:
                seq, part, size = confirmed(part), [], 0
        return confirmed(part) if part else seq

    def pull(self, stream: str, consumer: str, batch: int) -> None:
        self.c.send(pub(f"$JS.API.CONSUMER.MSG.NEXT.{stream}.{consumer}", json.dumps({"batch": batch}), f"{self.inbox}.pull"))

    def deliveries(self, count: int) -> list[Delivery]:
        return [Delivery(words[3], body) for words, body in (self.receive() for _ in range(count))]

    def fetch(self, stream: str, consumer: str, batch: int) -> list[Delivery]:
        self.pull(stream, consumer, batch)
        return self.deliveries(batch)

    def ack(self, deliveries: list[Delivery]) -> None:
        """Returns when the server has confirmed the last one."""
        self.c.send(b"".join(pub(one.reply) for one in deliveries[:-1]))
        self.ask(deliveries[-1].reply)
