"""Publishes to a JetStream stream from every node, and afterwards reads each message that got a PubAck."""

from __future__ import annotations  # array[int] is for type checkers only

import base64
import itertools
import json
import secrets
import time
from array import array
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import Any, TypeVar

from raw_client import RawClient, pub

from .address import FAILURES, connect
from .text import Problem, count, note, plain, seconds
from .workload import BEHIND_MAX, FLOW_SECONDS, JOIN_SECONDS, MESSAGES_MAX, TICK, Member, Workload

ANSWER_SECONDS = 5
RETRY_SECONDS = 0.2
IN_FLIGHT = 100
MAX_AGE = 24 * 3600 * 10**9  # empties the stream of a run that could not delete it
NO_MESSAGE, NO_STREAM = 10037, 10059
T = TypeVar("T")


@dataclass(frozen=True)
class Tally:
    published: int
    acknowledged: int
    lost: list[int]  # the sequences that PubAcks named, where the stream has no message or another one
    gap: float  # the longest time without a PubAck

    def __str__(self) -> str:
        some = f" (sequences {', '.join(map(str, self.lost[:5]))}{' ...' if len(self.lost) > 5 else ''})" if self.lost else ""
        return (f"JetStream: {count(self.published, 'message')}, {count(self.acknowledged, 'PubAck')}, {len(self.lost):,} of them lost{some}; "
                f"longest time without a PubAck {seconds(self.gap)}")


class Unavailable(Exception):
    """JetStream does not serve a request now."""


class Storer(Member):
    """Does not wait for PubAcks and sends nothing again. A message without a PubAck may or may not be stored."""

    tick = TICK

    def __init__(self, load: Workload, node: str, rate: float) -> None:
        super().__init__(load, node, "storer")
        self.rate = rate
        self.sequences = array("Q")  # by a message's number; 0 without a PubAck
        self.acknowledged_at = array("d")
        self.credit = self.spoken = 0.0

    def body(self, number: int) -> bytes:
        return f"{self.node} {number}".encode()

    def greeting(self) -> str:
        self.spoken = 0.0
        return f"SUB {self.load.prefix}.k.{self.node}.* 1\r\n"

    def speak(self, client: RawClient) -> None:
        now = time.monotonic()
        self.credit += min(now - self.spoken, BEHIND_MAX) * self.rate if self.spoken else 0
        self.spoken = now
        batch = []
        while self.credit >= 1 and len(self.sequences) < MESSAGES_MAX and not self.load.quiet.is_set():
            self.credit -= 1
            number = len(self.sequences)
            self.sequences.append(0)
            batch.append(pub(f"{self.load.prefix}.j.{self.node}", self.body(number), f"{self.load.prefix}.k.{self.node}.{number}"))
        if batch:
            client.send(b"".join(batch))

    def handle(self, client: RawClient, message: bytes) -> None:
        number, answer = numbered_answer(message)
        if "error" not in answer and number < len(self.sequences) and isinstance(seq := answer.get("seq"), int) and 0 < seq < 1 << 63:
            self.sequences[number] = seq
            self.acknowledged_at.append(time.monotonic())


def numbered_answer(message: bytes) -> tuple[int, dict[str, Any]]:
    """The last token of its subject, and its JSON. Raises ValueError for anything else."""
    head, _, payload = message.partition(b"\r\n")
    answer = json.loads(payload)
    if not isinstance(answer, dict):
        raise ValueError("the answer is no JSON object")
    return int(head.split()[1].rsplit(b".", 1)[1]), answer


class AckedStream:
    """A file stream, with three replicas where that can be had, that exists from `start` to `remove`. Its publishers end with the workload."""

    def __init__(self, load: Workload, rate: float) -> None:
        self.load = load
        self.name = f"TROUPE_CHECK_{secrets.token_hex(6)}"
        self.storers = [Storer(load, node, rate / len(load.nodes)) for node in load.nodes]
        self.exists = False

    def start(self) -> None:
        try:
            self.through_any_node(self.create, 2)
        except Unavailable as e:
            raise Problem(f"the stream for PubAcks cannot be created: {e}. A node has to have JetStream for this account; "
                          "`deploy/cluster --jetstream` starts such a cluster") from None
        self.exists = True
        for storer in self.storers:
            storer.start()

    def create(self, client: RawClient) -> None:
        config = {"name": self.name, "subjects": [f"{self.load.prefix}.j.*"], "storage": "file", "max_age": MAX_AGE}
        try:
            self.ask(client, "CREATE", [{**config, "num_replicas": 3}])
        except Unavailable:
            self.ask(client, "CREATE", [config])

    def wait_for_pubacks(self) -> None:
        end = time.monotonic() + FLOW_SECONDS
        while silent := [storer.node for storer in self.storers if not storer.acknowledged_at]:
            if time.monotonic() > end:
                raise Problem(f"publishers at {', '.join(silent)} get no PubAck from the stream {self.name} in {FLOW_SECONDS} s: "
                              "is the store full, or JetStream out of their reach?")
            time.sleep(TICK)

    def tally(self) -> Tally:
        """After the workload's `stop`. Waits for a JetStream that is still starting."""
        for storer in self.storers:
            storer.join(JOIN_SECONDS)
        times = sorted([*(at for storer in self.storers for at in storer.acknowledged_at), max(s.spoken for s in self.storers)])
        try:
            lost = self.through_any_node(self.lost, FLOW_SECONDS)
        except Unavailable as e:
            raise Problem(f"lost PubAcks cannot be counted, because the stream {self.name} cannot be read: {e}. "
                          "A majority of the nodes with JetStream has to run at the end") from None
        return Tally(sum(len(storer.sequences) for storer in self.storers), sum(1 for _ in self.promises()), lost,
                     max((b - a for a, b in itertools.pairwise(times)), default=0.0))

    def remove(self) -> None:
        try:
            if self.exists:
                self.through_any_node(lambda client: self.ask(client, "DELETE", [None]), 2)
        except Unavailable as e:
            note(f"the stream {self.name} is left behind ({e}): `nats stream rm {self.name}` removes it")

    def promises(self) -> Iterator[tuple[int, bytes]]:
        return ((seq, storer.body(number)) for storer in self.storers for number, seq in enumerate(storer.sequences) if seq)

    def lost(self, client: RawClient) -> list[int]:
        found, promises = [], self.promises()
        while some := list(itertools.islice(promises, IN_FLIGHT)):
            answers = self.ask(client, "MSG.GET", [{"seq": seq} for seq, _ in some])
            found += [seq for (seq, body), answer in zip(some, answers, strict=True)
                      if base64.b64decode(answer.get("message", {}).get("data", "")) != body]
        return sorted(found)

    def ask(self, client: RawClient, call: str, requests: list[Any]) -> list[dict[str, Any]]:
        """The answers in the requests' order. "Not found" is an answer; other errors are not."""
        client.send(b"".join(pub(f"$JS.API.STREAM.{call}.{self.name}", json.dumps(request) if request else "", f"{self.load.prefix}.i.{n}")
                             for n, request in enumerate(requests)))
        answers: dict[int, dict[str, Any]] = {}
        while len(answers) < len(requests):
            op = client.read_op()
            if op.startswith((b"HMSG ", b"-ERR")):
                raise Unavailable("no JetStream answers" if op.startswith(b"HMSG ") else op[4:].decode(errors="replace").strip(" '\r\n"))
            if op.startswith(b"MSG "):
                number, answer = numbered_answer(op)
                error = answer.get("error")
                if isinstance(error, dict) and error.get("err_code") not in (NO_MESSAGE, NO_STREAM):
                    raise Unavailable(str(error.get("description")))
                if number < len(requests):
                    answers[number] = answer
        return [answers[n] for n in range(len(requests))]

    def through_any_node(self, work: Callable[[RawClient], T], deadline: float) -> T:
        end = time.monotonic() + deadline
        while True:
            causes = {}
            for name, address in self.load.nodes.items():
                try:
                    with connect(address, f"{self.load.prefix} stream", ANSWER_SECONDS) as client:
                        return work(client.send(f"SUB {self.load.prefix}.i.* 1\r\n"))
                except (Unavailable, *FAILURES) as e:
                    causes[name] = plain(str(e))
            if time.monotonic() > end:
                raise Unavailable("; ".join(f"{name}: {cause}" for name, cause in list(causes.items())[:3]))
            time.sleep(RETRY_SECONDS)
