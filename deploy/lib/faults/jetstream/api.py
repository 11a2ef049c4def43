"""Requests to JetStream, through any node that answers."""

import json
import secrets
import time
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, TypeVar

from raw_client import RawClient, pub

from ..address import FAILURES, Address, connect
from ..text import plain

ANSWER_SECONDS = 4
RETRY_SECONDS = 0.1
NO_MESSAGE, NO_STREAM, WRONG_SEQUENCE = 10037, 10059, 10071
T = TypeVar("T")


class Unavailable(Exception):
    """JetStream does not serve a request now."""


@dataclass(frozen=True)
class Message:
    subject: str
    sid: int
    reply: str
    status: str
    headers: dict[str, str]
    body: bytes

    @classmethod
    def parse(cls, op: bytes) -> "Message":
        line, _, rest = op.partition(b"\r\n")
        verb, subject, sid, *more, _ = line.decode().split()
        size = int(more.pop()) if verb == "HMSG" else 0
        first, *lines = rest[:size].decode().split("\r\n")
        headers = {name: value.strip() for name, _, value in (text.partition(":") for text in lines)}
        return cls(subject, int(sid), more[0] if more else "", first[9:12], headers, rest[size:-2])

    @property
    def number(self) -> int:
        """The last token of its subject."""
        return int(self.subject.rpartition(".")[2])

    def answer(self) -> dict[str, Any]:
        """Its JSON; a status becomes an error. Raises ValueError for anything else."""
        if self.status:
            return {"error": {"description": "no responders" if self.status == "503" else f"status {self.status}"}}
        answer = json.loads(self.body or b"{}")
        if not isinstance(answer, dict) or not isinstance(answer.get("error", {}), dict):
            raise ValueError("the answer is none of JetStream")
        return answer


def error_code(answer: dict[str, Any]) -> int | None:
    return int(answer["error"].get("err_code", 0)) if "error" in answer else None


class Session:
    """One connection, whose requests wait for their answers. Drop it after an exception: answers may still come."""

    def __init__(self, client: RawClient, prefix: str) -> None:
        self.inbox = f"{prefix}.i.{secrets.token_hex(4)}"
        self.client = client.send(f"SUB {self.inbox}.* 1\r\n")
        self.asked = 0

    def receive(self) -> Message:
        while not (op := self.client.read_op()).startswith((b"MSG ", b"HMSG ")):
            if op.startswith(b"-ERR"):
                raise Unavailable(op[4:].decode(errors="replace").strip(" '\r\n"))
        return Message.parse(op)

    def request_all(self, subject: str, bodies: list[bytes], accept: tuple[int, ...] = ()) -> list[dict[str, Any]]:
        """The answers in the requests' order. An error whose code is not in `accept` raises Unavailable."""
        numbers = range(self.asked, self.asked + len(bodies))
        self.asked = numbers.stop
        self.client.send(b"".join(pub(subject, body, f"{self.inbox}.{n}") for n, body in zip(numbers, bodies, strict=True)))
        answers: dict[int, dict[str, Any]] = {}
        while len(answers) < len(bodies):
            if (message := self.receive()).sid == 1 and message.number in numbers:
                answer = answers[message.number] = message.answer()
                if error_code(answer) not in (None, *accept):
                    raise Unavailable(str(answer["error"].get("description")))
        return [answers[n] for n in numbers]

    def ask(self, call: str, request: Any = None, accept: tuple[int, ...] = ()) -> dict[str, Any]:
        return self.request_all(f"$JS.API.{call}", [json.dumps(request).encode() if request else b""], accept)[0]


class Api:
    def __init__(self, nodes: dict[str, Address], prefix: str) -> None:
        self.nodes = list(nodes.items())  # the one that has answered last comes first
        self.prefix = prefix

    def retry(self, work: Callable[[Session], T], deadline: float) -> T:
        """Repeats `work` through one node after the other until it raises nothing. Raises Unavailable after the deadline."""
        end = time.monotonic() + deadline
        causes: dict[str, str] = {}
        while True:
            name, address = self.nodes[0]
            try:
                with connect(address, f"{self.prefix} api", ANSWER_SECONDS) as client:
                    return work(Session(client, self.prefix))
            except (Unavailable, *FAILURES) as e:
                causes[name] = "no answer" if isinstance(e, AssertionError) else plain(str(e))
            self.nodes.append(self.nodes.pop(0))
            if time.monotonic() > end and len(causes) >= min(3, len(self.nodes)):
                distinct = {cause: name for name, cause in reversed(causes.items())}
                raise Unavailable("; ".join(f"{name}: {cause}" for cause, name in list(distinct.items())[:3]))
            time.sleep(RETRY_SECONDS)
