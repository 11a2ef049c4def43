"""Clients at every node put objects into a store. Each replica must have the chunks of each confirmed put, in their order."""

import base64
import hashlib
import heapq
import json
import time
from collections import defaultdict
from collections.abc import Sequence
from typing import Any

from raw_client import RawClient, pub

from ..text import count, seconds
from ..workload import CHUNK_BYTES, CHUNKS, Workload
from .api import Message, Session
from .clients import Requester
from .stream import last_sequence, messages_of
from .trial import Tally, Trial, some

CHUNK_SECONDS = 0.02  # between two chunks, so that faults meet puts under way
RETRIES, RETRY_SECONDS = 2, 0.25


class Putter(Requester):
    """Puts as nats.go does: it sends the chunks and then the description without waiting, and repeats a piece that finds no
    responders, behind its successors. A put is served when all its pieces have a PubAck."""

    def __init__(self, load: Workload, node: str, rate: float, bucket: str) -> None:
        super().__init__(load, node, "objects", rate)
        self.tick = CHUNK_SECONDS
        self.bucket = bucket
        self.due: list[tuple[float, int, int]] = []  # a heap of time, put and piece
        self.open: dict[int, dict[int, int]] = {}  # by put: the retries of each piece without a PubAck

    def label(self, number: int) -> str:
        return f"{self.node}-{number}"

    def pieces(self, number: int) -> list[tuple[str, bytes]]:
        """Subjects and bodies."""
        name = self.label(number)
        chunks = [f"{name}/{n} ".encode().ljust(CHUNK_BYTES + len(self.load.stored_filling), b"x") for n in range(CHUNKS)]
        digest = base64.urlsafe_b64encode(hashlib.sha256(b"".join(chunks)).digest()).decode()
        meta = {"name": name, "bucket": self.bucket, "nuid": name, "size": sum(map(len, chunks)), "chunks": CHUNKS, "digest": f"SHA-256={digest}"}
        return [*((f"$O.{self.bucket}.C.{name}", chunk) for chunk in chunks),
                (f"$O.{self.bucket}.M.{base64.urlsafe_b64encode(name.encode()).decode()}", json.dumps(meta).encode())]

    def greeting(self) -> str:
        self.open.clear()  # a put ends with its connection
        return super().greeting() + f"SUB {self.inbox}.*.* 2\r\n"

    def request(self, number: int, reply: str) -> bytes:
        self.open[number] = dict.fromkeys(range(CHUNKS + 1), 0)
        for piece in self.open[number]:
            heapq.heappush(self.due, (self.sent[number] + piece * CHUNK_SECONDS, number, piece))
        return b""

    def speak(self, client: RawClient) -> None:
        super().speak(client)
        while self.due and self.due[0][0] <= time.monotonic():
            _, number, piece = heapq.heappop(self.due)
            if number in self.open:
                client.send(pub(*self.pieces(number)[piece], f"{self.inbox}.{piece}.{number}"))

    def handle(self, client: RawClient, message: bytes) -> None:
        answer = Message.parse(message)
        piece, left = int(answer.subject.split(".")[-2]), self.open.get(answer.number, {})
        if piece not in left:
            return
        if answer.status == "503" and left[piece] < RETRIES:
            left[piece] += 1
            heapq.heappush(self.due, (time.monotonic() + RETRY_SECONDS, answer.number, piece))
            return
        del left[piece]
        if not left or not self.on_answer(answer.number, answer):
            del self.open[answer.number]
            super().handle(client, message)

    handle_headers = handle

    def on_answer(self, number: int, message: Message) -> bool:
        return "error" not in (answer := message.answer()) and bool(answer.get("seq"))


class ObjectTrial(Trial):
    key, title = "objects", "object store"
    clients: Sequence[Putter]

    def __init__(self, load: Workload, rate: float) -> None:
        super().__init__(load, "OBJ_")
        self.bucket = self.name.removeprefix("OBJ_")
        self.clients = [Putter(load, node, rate, self.bucket) for node in load.nodes]
        self.unreadable: set[str] = set()

    def config(self) -> dict[str, Any]:
        return {"subjects": [f"$O.{self.bucket}.C.>", f"$O.{self.bucket}.M.>"], "discard": "new", "allow_rollup_hdrs": True}

    def read(self, session: Session, server: str) -> None:
        content = defaultdict(list)
        for _, subject, body in messages_of(session, self.name, last_sequence(session, self.name, len(self.clients) * (CHUNKS + 1))):
            content[subject].append(hash(body))
        self.compare(content)

    def compare(self, content: dict[str, list[int]]) -> None:
        """`content`: the checksums of a replica's messages, by subject and in its order."""
        for client in self.clients:
            for number in (n for n, at in enumerate(client.served) if at):
                *chunks, (subject, meta) = client.pieces(number)
                if content.get(chunks[0][0]) != [hash(body) for _, body in chunks] or hash(meta) not in content.get(subject, ()):
                    self.unreadable.add(client.label(number))

    def judge(self, tally: Tally, gone: bool) -> None:
        if gone:
            self.compare({})
        tally.lost = sorted(self.unreadable)
        tally.summary = (f"{count(tally.requests, 'put')}, {tally.served:,} confirmed, {len(tally.lost):,} of them corrupt or lost"
                         + (f" ({some(tally.lost)})" if tally.lost else "") + f"; longest time without one {seconds(tally.gap)}")
