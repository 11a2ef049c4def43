"""A JetStream publisher that keeps a number of messages in flight. Used by trips and the test of power cuts."""

import json
import time
from collections.abc import Iterable, Iterator
from typing import NamedTuple

from nodes import PATIENCE, RawClient

# isort: split
from harness import pub


class PubAck(NamedTuple):
    number: int  # the position among the publisher's messages, from 0
    seq: int
    seconds: float  # since the publish


def publish(port: int, subject: str, bodies: Iterable[bytes], in_flight: int = 1) -> Iterator[PubAck]:
    """Publishes on a new connection, and yields each PubAck. A refused message or a closed connection raises AssertionError."""
    sent: dict[int, float] = {}

    def receive() -> PubAck:
        op = client.read_op()
        assert op.startswith(b"MSG "), f"a publish to {subject} got {op[:200]!r}"
        line, body, _ = op.split(b"\r\n")
        number, answer = int(line.split()[1].rpartition(b".")[2]), json.loads(body)
        assert "error" not in answer, f"a publish to {subject} got {answer}"
        return PubAck(number, answer["seq"], time.monotonic() - sent.pop(number))

    with RawClient(port, deadline=PATIENCE) as client:
        client.connect(headers=True, no_responders=True)
        inbox = f"_INBOX.{port}.{client.info['client_id']}"
        client.send(f"SUB {inbox}.* 1\r\n")
        for number, body in enumerate(bodies):
            sent[number] = time.monotonic()
            client.send(pub(subject, body, f"{inbox}.{number}"))
            if len(sent) == in_flight:
                yield receive()
        while sent:
            yield receive()
