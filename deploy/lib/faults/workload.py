"""Clients that exchange numbered messages, and what became of each message.

Each node has two clients, each with a thread: a talker publishes and asks, a listener subscribes, is a member of the queue
group and answers. Nothing is shared but the lists that one thread writes and `paths` reads when all have ended.
"""

from __future__ import annotations  # array[float] is for type checkers only

import json
import secrets
import threading
import time
from array import array
from collections.abc import Iterable
from dataclasses import dataclass, field

from raw_client import RawClient, pub
from waiting import Timeout

from .address import FAILURES, Address, connect

TICK = 0.01  # between two batches of a talker
RETRY = 0.05  # between two attempts to connect
BEHIND_MAX = 1.0  # seconds of messages that a talker catches up with after it could not send
NOTES_MAX = 1000
MESSAGES_MAX = 3_000_000  # each takes 8 bytes for each node that may get it
SETTLE_SECONDS = 2  # for the last messages to arrive
SEND_SECONDS = 10  # a server may make publishers wait
JOIN_SECONDS = SEND_SECONDS + 1
JETSTREAM_RATE = 100  # messages a second of --jetstream
CHUNKS, CHUNK_BYTES = 8, 256  # of an object
FLOW_SECONDS = 15  # until messages pass on all paths


@dataclass
class Arrivals:
    """What one listener got of one talker: the time of each number, 0 for none."""

    times: array[float] = field(default_factory=lambda: array("d"))
    doubles: list[float] = field(default_factory=list)
    disorder: list[float] = field(default_factory=list)
    last: tuple[tuple[int, int], int] = ((0, 0), 0)

    def note(self, mine: int, payload: bytes) -> None:
        """`mine` counts the listener's connections, as the payload does the talker's."""
        now = time.monotonic()
        theirs, number = map(int, payload.split(b" ", 2)[:2])
        if number >= MESSAGES_MAX:
            return  # somebody else's message
        if number >= len(self.times):
            self.times.extend([0.0] * (number + 1000 - len(self.times)))
        if self.times[number]:
            if len(self.doubles) < NOTES_MAX:
                self.doubles.append(now)
            return
        self.times[number] = now
        # Servers keep the order of what one connection publishes to another one.
        if (mine, theirs) == self.last[0] and number < self.last[1] and len(self.disorder) < NOTES_MAX:
            self.disorder.append(now)
        self.last = ((mine, theirs), number)

    def at(self, number: int) -> float:
        return self.times[number] if number < len(self.times) else 0.0


@dataclass(frozen=True)
class Load:
    """Messages a second over all nodes. `clients_move`: to the next node when theirs is gone."""

    stream: float
    requests: float
    queue: float
    clients_move: bool = False
    subject: str = "_troupe"
    size: int = 0  # bytes that each message has more than it needs
    # The workloads of jetstream/.
    jetstream: float = 0
    work_queue: float = 0
    kv: float = 0
    replicas: int = 0  # 0: three where that can be had, else one
    direct_gets: bool = False
    stored_size: int = 0
    objects: float = 0  # puts
    lazy: bool = False
    cold: bool = False  # the stream of `jetstream` keeps all but its newest messages in a cold store

    @property
    def stored(self) -> float:
        return self.jetstream + self.work_queue + self.kv + self.objects * (CHUNKS + 1)


@dataclass(frozen=True)
class Path:
    """Messages of one kind from one client to another one, or to a queue group."""

    kind: str
    sender: str
    receiver: str
    sent: array[float]
    arrived: array[float]
    doubles: list[float]
    disorder: list[float]
    away: list[tuple[float, float]]  # when one of its clients was between two connections

    def __str__(self) -> str:
        return f"{self.kind} {self.sender} -> {self.receiver}"


class Member(threading.Thread):
    """A client that stays connected as well as it can."""

    tick = 0.1  # at most so long in `handle` before the next `speak`
    leaves_lame_duck = False  # if clients move: as soon as it has its answers, and before the server closes it

    def __init__(self, load: "Workload", node: str, role: str) -> None:
        super().__init__(name=f"{role} {node}", daemon=True)
        self.load = load
        self.node = node
        self.connection = 0
        self.lost_at: float | None = None
        self.away: list[tuple[float, float]] = []  # from the loss of a connection until the next one serves

    def run(self) -> None:
        turn = 0
        while not self.load.ended.is_set():
            try:
                with connect(self.load.address(self.node, turn), f"{self.load.prefix} {self.name}") as client:
                    client.deadline = SEND_SECONDS
                    self.connection += 1
                    try:
                        self.serve(client)
                    finally:
                        self.lost_at = time.monotonic() if self.lost_at is None else self.lost_at
            except FAILURES:
                pass
            turn += 1
            # Clients go to another server at once, and do not hammer those that they have just tried.
            if not self.load.clients_move or turn % len(self.load.nodes) == 0:
                self.load.ended.wait(RETRY)

    def serve(self, client: RawClient) -> None:
        client.send(self.greeting() + "PING\r\n")
        leave_by = 0.0
        while not self.load.ended.is_set():
            end = time.monotonic() + self.tick
            if not leave_by:
                self.speak(client)
            elif not self.busy() or end > leave_by:
                return
            try:
                while True:
                    op = client.read_op(end)
                    if op.startswith(b"MSG "):
                        self.handle(client, op)
                    elif op.startswith(b"HMSG "):
                        self.handle_headers(client, op)
                    elif op.startswith(b"INFO ") and self.leaves_lame_duck and self.load.clients_move and json.loads(op[5:]).get("ldm"):
                        leave_by = end + SETTLE_SECONDS
                    elif op == b"PONG\r\n" and self.lost_at is not None:
                        if len(self.away) < NOTES_MAX:
                            self.away.append((self.lost_at, time.monotonic()))
                        self.lost_at = None
            except Timeout:
                pass

    def greeting(self) -> str:
        """What a new connection begins with: its subscriptions."""
        raise NotImplementedError

    def speak(self, client: RawClient) -> None:
        """Now and then, also when nothing comes."""

    def handle(self, client: RawClient, message: bytes) -> None:
        raise NotImplementedError

    def handle_headers(self, client: RawClient, message: bytes) -> None:
        """A message with headers, or a status."""

    def busy(self) -> bool:
        """Whether it waits for an answer. Other threads call this too."""
        return False


class Talker(Member):
    tick = TICK

    def __init__(self, load: "Workload", node: str) -> None:
        super().__init__(load, node, "talker")
        self.stream, self.queue = array("d"), array("d")
        self.requests = {name: array("d") for name in load.nodes}
        self.answers = {name: Arrivals() for name in load.nodes}
        self.credit = dict.fromkeys(load.rates, 0.0)
        self.spoken = 0.0

    def greeting(self) -> str:
        self.spoken = 0.0  # what it would have said without a connection is not made up for
        return f"SUB {self.load.prefix}.a.{self.node}.* 1\r\n"

    def speak(self, client: RawClient) -> None:
        now = time.monotonic()
        elapsed = min(now - self.spoken, BEHIND_MAX) if self.spoken else 0
        self.spoken = now
        if self.load.quiet.is_set():
            return
        batch = []
        for kind, rate in self.load.rates.items():
            self.credit[kind] += elapsed * rate / len(self.load.nodes)
            while self.credit[kind] >= 1:
                self.credit[kind] -= 1
                subject, sent, reply = self.next(kind)
                if len(sent) >= MESSAGES_MAX:
                    break
                batch.append(pub(f"{self.load.prefix}.{subject}", f"{self.connection} {len(sent)} {self.load.filling}", reply))
                sent.append(now)
        if batch:
            client.send(b"".join(batch))

    def next(self, kind: str) -> tuple[str, array[float], str | None]:
        """The subject of the next message of this kind, the times of those before, and where its answer goes."""
        if kind == "stream":
            return f"s.{self.node}", self.stream, None
        if kind == "queue":
            return f"q.{self.node}", self.queue, None
        asked = min(self.requests, key=lambda name: len(self.requests[name]))  # each node in turn
        return f"r.{asked}", self.requests[asked], f"{self.load.prefix}.a.{self.node}.{asked}"

    def handle(self, client: RawClient, message: bytes) -> None:
        head, payload = message.split(b"\r\n")[:2]
        answers = self.answers.get(head.split()[1].rsplit(b".", 1)[1].decode())
        if answers:
            answers.note(self.connection, payload)


class Listener(Member):
    def __init__(self, load: "Workload", node: str) -> None:
        super().__init__(load, node, "listener")
        self.stream = {name: Arrivals() for name in load.nodes}
        self.queue = {name: Arrivals() for name in load.nodes}

    def greeting(self) -> str:
        prefix = self.load.prefix
        return f"SUB {prefix}.s.* 1\r\nSUB {prefix}.q.* group 2\r\nSUB {prefix}.r.{self.node} 3\r\n"

    def handle(self, client: RawClient, message: bytes) -> None:
        head, payload = message.split(b"\r\n")[:2]
        fields = head.split()
        if fields[2] == b"3":
            client.send(pub(fields[3].decode(), payload))
            return
        arrivals = (self.stream if fields[2] == b"1" else self.queue).get(fields[1].rsplit(b".", 1)[1].decode())
        if arrivals:
            arrivals.note(self.connection, payload)


class Workload:
    def __init__(self, nodes: dict[str, Address], load: Load) -> None:
        self.nodes = nodes
        self.rates = {"stream": load.stream, "queue": load.queue, "requests": load.requests}
        self.clients_move = load.clients_move
        self.direct_gets = load.direct_gets
        self.stream_options = {"metadata": {"troupe.sync": "lazy"}} if load.lazy else {}
        self.is_cold = load.cold
        self.members: list[Member] = []  # that were started
        self.filling = "x" * load.size
        self.stored_filling = "x" * load.stored_size
        self.prefix = f"{load.subject}.{secrets.token_hex(6)}"
        self.quiet = threading.Event()
        self.quiet_since = 0.0
        self.ended = threading.Event()
        self.talkers = {name: Talker(self, name) for name in nodes}
        self.listeners = {name: Listener(self, name) for name in nodes}

    def address(self, home: str, turn: int) -> Address:
        names = list(self.nodes)
        return self.nodes[names[(names.index(home) + (turn if self.clients_move else 0)) % len(names)]]

    def add(self, members: Iterable[Member]) -> None:
        for member in members:
            member.start()
            self.members.append(member)

    def start(self, deadline: float = FLOW_SECONDS) -> list[str]:
        """Returns when messages pass on all paths; at the deadline the paths on which none does."""
        if any(self.rates.values()):
            self.add((*self.listeners.values(), *self.talkers.values()))
        end = time.monotonic() + deadline
        while (silent := [str(p) for p in self.paths() if not any(p.arrived)]) and time.monotonic() < end:
            self.ended.wait(0.1)
        return silent

    def stop(self) -> None:
        """Gives what is under way some time to arrive."""
        self.quiet.set()
        self.quiet_since = time.monotonic()
        end = self.quiet_since + SETTLE_SECONDS
        while time.monotonic() < end and (any(p.sent and not p.arrived[-1] for p in self.paths(last=True))
                                          or any(member.busy() for member in self.members)):
            self.ended.wait(0.05)
        self.ended.set()
        for member in self.members:
            member.join(JOIN_SECONDS)

    def paths(self, last: bool = False) -> list[Path]:
        """What became of the messages so far; `last`: only of the last one of each path."""
        found = []
        for sender, talker in self.talkers.items():
            for name, listener in self.listeners.items():
                if self.rates["stream"]:
                    found.append(path("stream", talker, [listener], talker.stream, [listener.stream[sender]], last))
                if self.rates["requests"]:
                    found.append(path("request", talker, [listener], talker.requests[name], [talker.answers[name]], last))
            if self.rates["queue"]:
                group = list(self.listeners.values())
                found.append(path("queue", talker, group, talker.queue, [member.queue[sender] for member in group], last))
        return found


def path(kind: str, talker: Talker, listeners: list[Listener], sent: array[float], receivers: list[Arrivals],
         last: bool) -> Path:
    """A message for a group has arrived when one member has it; each further one has a duplicate."""
    number = len(sent)
    arrived = array("d")
    doubles = [at for r in receivers for at in r.doubles]
    for i in range(max(0, number - 1) if last else 0, number):
        times = [t for r in receivers if (t := r.at(i))]
        arrived.append(min(times, default=0.0))
        doubles += sorted(times)[1:]
    disorder = list(receivers[0].disorder) if kind == "stream" else []
    return Path(kind, talker.node, "group" if kind == "queue" else listeners[0].node, sent, arrived, doubles, disorder,
                [span for member in (talker, *listeners) for span in member.away])
