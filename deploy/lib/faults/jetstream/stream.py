"""Publishes to a stream from every node. Each replica must have each acknowledged message, and all must have the same."""

import base64
from collections.abc import Iterator, Sequence
from typing import Any

from ..text import count
from ..workload import MESSAGES_MAX, Workload
from . import checkers
from .api import NO_MESSAGE, Session
from .clients import Publisher
from .trial import Tally, Trial, some

IN_FLIGHT = 50


def last_sequence(session: Session, stream: str, clients: int) -> int:
    return min(int(session.ask(f"STREAM.INFO.{stream}")["state"]["last_seq"]), MESSAGES_MAX * clients)


def messages_of(session: Session, stream: str, last: int) -> Iterator[tuple[int, str, bytes]]:
    """Sequences, subjects and bodies."""
    for start in range(1, last + 1, IN_FLIGHT):
        sequences = range(start, min(start + IN_FLIGHT, last + 1))
        answers = session.request_all(f"$JS.API.STREAM.MSG.GET.{stream}", [b'{"seq":%d}' % n for n in sequences], (NO_MESSAGE,))
        for n, answer in zip(sequences, answers, strict=True):
            if message := answer.get("message"):
                yield n, message.get("subject", ""), base64.b64decode(message.get("data", ""))


class StreamTrial(Trial):
    key, title = "jetstream", "JetStream"
    clients: Sequence[Publisher]

    def __init__(self, load: Workload, rate: float) -> None:
        super().__init__(load)
        self.clients = [Publisher(load, node, "j", rate) for node in load.nodes]
        self.first: tuple[str, int, dict[int, int]] | None = None  # the replica that was read first: server, last sequence, content
        self.lost: set[int] = set()
        self.doubles: set[int] = set()
        self.differences: dict[str, str] = {}

    def config(self) -> dict[str, Any]:
        metadata = {**self.load.stream_options.get("metadata", {}), "troupe.cold_after": "0s"}
        cold = {"metadata": metadata, "duplicate_window": 10**9} if self.load.is_cold else {}  # a message stays local for that window
        return {"subjects": [f"{self.load.prefix}.j.*"], **cold}

    def promises(self) -> Iterator[tuple[int, int]]:
        return ((sequence, hash(client.body(number))) for client in self.clients for number, sequence in client.acknowledged())

    def read(self, session: Session, server: str) -> None:
        last = last_sequence(session, self.name, len(self.clients))
        content = {n: hash(body) for n, _, body in messages_of(session, self.name, last)}
        self.lost.update(checkers.lost(self.promises(), content))
        self.doubles.update(checkers.doubles(content))
        other, its_last, its_content = self.first = self.first or (server, last, content)
        # A publish without an answer may be committed between two reads.
        if found := [n for n in checkers.differences(content, its_content) if n <= its_last]:
            self.differences[server] = f"{server} and {other} differ in {count(len(found), 'message')} (sequences {some(found)})"

    def judge(self, tally: Tally, gone: bool) -> None:
        tally.lost = checkers.lost(self.promises(), {}) if gone else sorted(self.lost)
        tally.differences = list(self.differences.values())
        tally.contradictions = checkers.not_linearizable([checkers.Operation("write", client.sent[number], client.served[number], sequence)
                                                          for client in self.clients for number, sequence in client.acknowledged()])
        tally.contradictions += [f"the message at sequence {n} was sent once and is stored twice" for n in sorted(self.doubles)]
        tally.overtaken = [found for client in self.clients for found in client.overtaken()]
        tally.summary = tally.pubacks("message", "sequences")
