"""The common part of the workloads: a stream of their own, an audit of each of its replicas, and the tally."""

import contextlib
import itertools
import secrets
from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from functools import partial
from typing import Any

from ..service import Calls
from ..text import count, seconds
from ..workload import Member, Workload
from . import groups
from .api import NO_STREAM, Api, Session, Unavailable
from .clients import Requester

MAX_AGE = 24 * 3600 * 10**9  # empties the stream of a run that could not delete it
AUDIT_SECONDS = 30  # for a replica to catch up, or to be repaired
UNKNOWN_NAME = "Server name unknown"  # of a peer that has been down since the leader's start
MOVE_SECONDS = 10  # for a change of the replicas to end
GONE_SECONDS = 3  # a server that starts may deny a stream that it has


def some(items: Sequence[object]) -> str:
    return ", ".join(map(str, items[:5])) + (" ..." if len(items) > 5 else "")


@dataclass
class Tally:
    title: str
    requests: int
    served: int
    failed: dict[str, int]  # by cause
    gap: float  # the longest time in which none was served
    replicas: list[str] = field(default_factory=list)  # that were read
    unread: list[str] = field(default_factory=list)  # the causes
    summary: str = ""
    lost: Sequence[int | str] = ()  # sequences or jobs
    differences: list[str] = field(default_factory=list)
    came_again: list[str] = field(default_factory=list)
    redeliveries: int = 0
    contradictions: list[str] = field(default_factory=list)
    overtaken: list[str] = field(default_factory=list)
    stale: set[str] = field(default_factory=set)  # those of the contradictions that are old values from direct gets

    def pubacks(self, noun: str, where: str) -> str:
        return (f"{count(self.requests, noun)}, {count(self.served, 'PubAck')}, {len(self.lost):,} of them lost"
                + (f" ({where} {some(self.lost)})" if self.lost else "") + f"; longest time without a PubAck {seconds(self.gap)}")

    def __str__(self) -> str:
        causes = ", ".join(f"{number:,} {cause}" for cause, number in self.failed.items())
        return (f"{self.title}: {self.summary}\n       {self.requests - self.served:,} failed" + (f" ({causes})" if causes else "")
                + (f"; read from {', '.join(self.replicas)}" if any(self.replicas) else ""))


class Trial:
    key: str  # in a scenario's workload, and in the JSON
    title: str
    clients: Sequence[Requester]

    def __init__(self, load: Workload, name_prefix: str = "") -> None:
        self.load = load
        self.name = f"{name_prefix}TROUPE_CHECK_{secrets.token_hex(6)}"

    def config(self) -> dict[str, Any]:
        raise NotImplementedError

    def read(self, session: Session, server: str) -> None:
        """Reads the replica that leads now; `server` is empty if there is no other. It may be called again."""
        raise NotImplementedError

    def judge(self, tally: Tally, gone: bool) -> None:
        raise NotImplementedError

    def members(self) -> list[Member]:
        return list(self.clients)

    def calls(self) -> Iterator[Calls]:
        """Yields all that the clients have asked for. Call it when they have ended."""
        for client in self.clients:
            yield Calls(f"{self.title} at {client.node}", (client.node,), zip(client.sent, client.served, strict=False), self.name)

    def create(self, session: Session, replicas: int) -> None:
        session.ask(f"STREAM.CREATE.{self.name}",
                    {"name": self.name, "storage": "file", "max_age": MAX_AGE, "num_replicas": replicas,
                     **self.load.stream_options, **self.config()})

    def tally(self, api: Api, down: set[str]) -> Tally:
        """Call it when the clients have ended. It makes each replica lead, but those on the servers `down`."""
        times = sorted(at for client in self.clients for at in client.served if at)
        failed = sum((client.errors + Counter({"unanswered": len(client.waiting)}) for client in self.clients), Counter[str]())
        tally = Tally(self.title, sum(len(client.sent) for client in self.clients), len(times), dict(failed),
                      max([0.0, *(b - a for a, b in itertools.pairwise([*times, self.load.quiet_since]))]))
        gone = False
        try:
            if not (gone := self.is_gone(api)):
                self.audit(api, down, tally)
        except Unavailable as e:
            tally.unread.append(f"the stream {self.name} cannot be read: {e}. A majority of the nodes with JetStream has to run at the end")
        self.judge(tally, gone)
        return tally

    def is_gone(self, api: Api) -> bool:
        try:
            api.retry(lambda session: session.ask(f"STREAM.INFO.{self.name}"), GONE_SECONDS)
            return False
        except Unavailable:
            return "error" in api.retry(lambda session: session.ask(f"STREAM.INFO.{self.name}", accept=(NO_STREAM,)), AUDIT_SECONDS)

    def wait_for_moves(self, api: Api) -> None:
        with contextlib.suppress(Unavailable):  # a change may wait for a server that never comes
            api.retry(partial(groups.check_settled, stream=self.name), MOVE_SECONDS)

    def audit(self, api: Api, down: set[str], tally: Tally) -> None:
        self.wait_for_moves(api)
        cluster = api.retry(partial(groups.cluster_of, name=self.name), AUDIT_SECONDS)
        servers = sorted(groups.members(cluster), key=lambda server: server != cluster["leader"]) if cluster.get("replicas") else [""]
        for server in servers:
            if server in down or (down and server.startswith(UNKNOWN_NAME)):
                continue
            try:
                if api.retry(partial(self.read_as_leader, server=server), AUDIT_SECONDS):
                    tally.replicas.append(server)
            except Unavailable as e:
                tally.unread.append(f"the replica on {server or 'its server'} cannot be read: {e}")
        if not tally.replicas and not tally.unread:
            raise Unavailable("none of its servers runs")
        tally.replicas.sort()

    def read_as_leader(self, session: Session, server: str) -> bool:
        """False if the server has left the group meanwhile."""
        if server:
            if server not in groups.members(groups.cluster_of(session, self.name)):
                return False
            groups.lead(session, self.name, server)
        self.read(session, server)
        if server and groups.cluster_of(session, self.name).get("leader") != server:
            raise Unavailable(f"{server} has lost the lead while it was read")
        return True
