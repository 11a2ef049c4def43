"""Clients at every node get, put and compare-and-set a few keys of a bucket. Each key's history must be linearizable."""

import base64
import json
import random
import re
import time
from collections.abc import Iterator, Sequence
from typing import Any

from raw_client import pub

from ..expectations import LATE_SECONDS
from ..service import Calls
from ..text import count, seconds
from ..workload import Workload
from .api import NO_MESSAGE, WRONG_SEQUENCE, Message, Session, error_code
from .checkers import Operation, not_linearizable, outdated
from .clients import Requester
from .trial import Tally, Trial

KEYS = ("a", "b", "c")


def subject(stream: str, key: str) -> str:
    return f"$KV.{stream.removeprefix('KV_')}.{key}"


def completed(op: Operation, answer: dict[str, Any]) -> Operation:
    """Unchanged if the answer leaves its outcome open."""
    done, code = op._replace(ended=time.monotonic()), error_code(answer)
    if op.kind == "read" and code in (None, NO_MESSAGE):
        message = answer.get("message", {})
        return done._replace(revision=int(message.get("seq", 0)), value=base64.b64decode(message.get("data", "")).decode(errors="replace"))
    if code is None:
        return done._replace(revision=int(answer.get("seq", 0)))
    if code == WRONG_SEQUENCE and (current := re.search(r"\d+$", str(answer["error"].get("description")))):
        return done._replace(kind="refusal", revision=int(current[0]))
    return op


def contradictions(history: list[tuple[str, Operation]]) -> list[str]:
    return [f"key {key}: {found}" for key in (*KEYS, "audit") for found in not_linearizable([op for its_key, op in history if its_key == key])]


class KeyClient(Requester):
    def __init__(self, load: Workload, node: str, rate: float, stream: str, revisions: dict[str, int]) -> None:
        """The clients share `revisions`, the last that any has seen, so that a good part of the compare-and-sets succeeds."""
        super().__init__(load, node, "kv", rate)
        self.stream = stream
        self.revisions = revisions
        self.own_revisions = dict(revisions)
        self.history: list[tuple[str, Operation]] = []

    def request(self, number: int, reply: str) -> bytes:
        key, value = random.choice(KEYS), f"{self.node}/{number}"
        to = subject(self.stream, key)
        if random.random() < 0.4:
            self.history.append((key, Operation("read", self.sent[number])))
            call = "DIRECT.GET" if self.load.direct_gets else "STREAM.MSG.GET"
            return pub(f"$JS.API.{call}.{self.stream}", json.dumps({"last_by_subj": to}), reply)
        expected = random.choice((None, self.revisions[key], self.own_revisions[key]))
        self.history.append((key, Operation("write", self.sent[number], value=value, expected=expected)))
        if expected is None:
            return pub(to, value, reply)
        head = f"NATS/1.0\r\nNats-Expected-Last-Subject-Sequence: {expected}\r\n\r\n"
        return f"HPUB {to} {reply} {len(head)} {len(head) + len(value.encode())}\r\n{head}{value}\r\n".encode()

    def on_answer(self, number: int, message: Message) -> bool:
        key, op = self.history[number]
        if "Nats-Sequence" in message.headers or message.status == "404":
            op = op._replace(ended=time.monotonic(), revision=int(message.headers.get("Nats-Sequence", 0)),
                             value=message.body.decode(errors="replace"))
        else:
            op = completed(op, message.answer())
        if op.revision is None:
            return False
        self.history[number] = key, op
        self.revisions[key] = self.own_revisions[key] = op.revision
        return True


class KeyValueTrial(Trial):
    key, title = "kv", "key-value"
    clients: Sequence[KeyClient]

    def __init__(self, load: Workload, rate: float) -> None:
        super().__init__(load, "KV_")
        revisions = dict.fromkeys(KEYS, 0)
        self.clients = [KeyClient(load, node, rate, self.name, revisions) for node in load.nodes]
        self.history: list[tuple[str, Operation]] = []  # of the audit

    def config(self) -> dict[str, Any]:
        return {"subjects": [subject(self.name, ">")], "max_msgs_per_subject": 5, "discard": "new", "deny_delete": True,
                "allow_rollup_hdrs": True, "allow_direct": self.load.direct_gets}

    def read(self, session: Session, server: str) -> None:
        """Also shows that the replica takes a write, on a key that hides no other's value."""
        for key in KEYS:
            op = Operation("read", time.monotonic())
            answer = session.ask(f"STREAM.MSG.GET.{self.name}", {"last_by_subj": subject(self.name, key)}, (NO_MESSAGE,))
            self.history.append((key, completed(op, answer)))
        op = Operation("write", time.monotonic())
        self.history.append(("audit", completed(op, session.request_all(subject(self.name, "audit"), [b""])[0])))

    def clients_history(self) -> list[tuple[str, Operation]]:
        return [entry for client in self.clients for entry in client.history]

    def calls(self) -> Iterator[Calls]:
        yield from super().calls()
        history = self.clients_history()
        old = {(key, op) for key in KEYS for op in outdated([op for its_key, op in history if its_key == key], LATE_SECONDS)}
        for client in self.clients:
            yield Calls(f"old values at {client.node}", (client.node,), [(op.began, 0.0) for key, op in client.history if (key, op) in old],
                        self.name, are_stale=True)

    def judge(self, tally: Tally, gone: bool) -> None:
        history = self.clients_history()
        tally.contradictions = contradictions(self.history + history)
        if self.load.direct_gets:  # a read that began at time 0 may return any earlier revision
            relaxed = [(key, op._replace(began=0) if op.kind == "read" else op) for key, op in history]
            tally.stale = set(tally.contradictions) - set(contradictions(self.history + relaxed))
        if gone:
            tally.unread.append("its stream is gone")
        verdict = count(len(tally.contradictions), "contradiction") if tally.contradictions else "linearizable"
        if tally.stale and tally.stale.issuperset(tally.contradictions):
            verdict = count(len(tally.contradictions), "stale get")
        tally.summary = f"{count(tally.requests, 'operation')}, {tally.served:,} served, {verdict}; longest time without one {seconds(tally.gap)}"
