"""Clients that send requests at a steady rate, wait for no answer and send nothing twice."""

from __future__ import annotations  # array[int] is for type checkers only

import time
from array import array
from collections import Counter
from collections.abc import Iterator

from raw_client import RawClient, pub

from ..service import Calls
from ..workload import BEHIND_MAX, MESSAGES_MAX, SETTLE_SECONDS, TICK, Member, Workload
from . import checkers, groups
from .api import Message

CAUSES_MAX = 10


class Requester(Member):
    leaves_lame_duck = True

    def __init__(self, load: Workload, node: str, role: str, rate: float) -> None:
        super().__init__(load, node, role)
        self.rate = rate / len(load.nodes)
        self.tick = min(max(TICK, 0.5 / self.rate), Member.tick)
        self.inbox = f"{load.prefix}.k.{role}.{node}"
        self.sent, self.served = array("d"), array("d")  # by a request's number; 0 if it has failed or has no answer
        self.errors: Counter[str] = Counter()
        self.waiting: set[int] = set()
        self.credit = list(load.nodes).index(node) / len(load.nodes)  # the nodes take turns
        self.spoken = 0.0

    def request(self, number: int, reply: str) -> bytes:
        raise NotImplementedError

    def on_answer(self, number: int, message: Message) -> bool:
        """Whether the request was served."""
        raise NotImplementedError

    def greeting(self) -> str:
        self.spoken = 0.0
        return f"SUB {self.inbox}.* 1\r\n"

    def busy(self) -> bool:
        return bool(waiting := self.waiting.copy()) and time.monotonic() - self.sent[max(waiting)] < SETTLE_SECONDS

    def speak(self, client: RawClient) -> None:
        now = time.monotonic()
        self.credit += min(now - self.spoken, BEHIND_MAX) * self.rate if self.spoken else 0
        self.spoken = now
        batch = []
        while self.credit >= 1 and (number := len(self.sent)) < MESSAGES_MAX and not self.load.quiet.is_set():
            self.credit -= 1
            self.sent.append(now)
            self.served.append(0)
            self.waiting.add(number)
            batch.append(self.request(number, f"{self.inbox}.{number}"))
        if batch:
            client.send(b"".join(batch))

    def handle(self, client: RawClient, message: bytes) -> None:
        answer = Message.parse(message)
        if answer.number >= len(self.sent):
            return
        if self.on_answer(answer.number, answer):
            self.served[answer.number] = time.monotonic()
        elif answer.number in self.waiting:
            cause = str(answer.answer().get("error", {}).get("description"))[:100]
            self.errors[cause if cause in self.errors or len(self.errors) < CAUSES_MAX else "other errors"] += 1
        self.waiting.discard(answer.number)

    handle_headers = handle


class Publisher(Requester):
    """A message without a PubAck may or may not be stored."""

    def __init__(self, load: Workload, node: str, role: str, rate: float) -> None:
        super().__init__(load, node, role, rate)
        self.subject = f"{load.prefix}.{role}.{node}"
        self.sequences = array("Q")  # 0 without a PubAck
        self.connections = array("L")  # on which each was sent

    def label(self, number: int) -> str:
        return f"{self.node}/{number}"

    def body(self, number: int) -> bytes:
        return f"{self.label(number)} {self.load.stored_filling}".encode()

    def acknowledged(self) -> Iterator[tuple[int, int]]:
        """Numbers and their sequences."""
        return ((number, sequence) for number, sequence in enumerate(self.sequences) if sequence)

    def overtaken(self) -> list[str]:
        pairs = checkers.overtaken((self.connections[number], sequence) for number, sequence in self.acknowledged())
        return [f"the client of {self.node} sent sequence {a} before {b}" for a, b in pairs]

    def request(self, number: int, reply: str) -> bytes:
        self.connections.append(self.connection)
        self.sequences.append(0)
        return pub(self.subject, self.body(number), reply)

    def on_answer(self, number: int, message: Message) -> bool:
        answer = message.answer()
        if "error" in answer or not isinstance(sequence := answer.get("seq"), int) or not 0 < sequence < 1 << 63:
            return False
        self.sequences[number] = sequence
        return True


class LeaderWatcher(Requester):
    """Asks for the infos of the streams in turn."""

    RATE = 5  # for each stream, over all nodes

    def __init__(self, load: Workload, node: str, streams: list[str]) -> None:
        super().__init__(load, node, "watcher", self.RATE * len(streams))
        first = list(load.nodes).index(node) % len(streams)
        self.streams = streams[first:] + streams[:first]
        self.sightings: list[tuple[float, str, str]] = []  # when, stream, leader
        self.placements: list[tuple[float, str, list[str]]] = []  # when, stream, voters

    def busy(self) -> bool:
        return False

    def request(self, number: int, reply: str) -> bytes:
        return pub(f"$JS.API.STREAM.INFO.{self.streams[number % len(self.streams)]}", "", reply)

    def on_answer(self, number: int, message: Message) -> bool:
        answer, stream = message.answer(), self.streams[number % len(self.streams)]
        if leader := (answer.get("cluster") or {}).get("leader"):
            self.sightings.append((time.monotonic(), stream, str(leader)))
            self.placements.append((time.monotonic(), stream, groups.voters(answer["cluster"])))
        return "error" not in answer

    def calls(self) -> Iterator[Calls]:
        step = len(self.streams)
        for first, stream in enumerate(self.streams):
            yield Calls(f"stream infos at {self.node}", (self.node,), zip(self.sent[first::step], self.served[first::step], strict=False), stream)
