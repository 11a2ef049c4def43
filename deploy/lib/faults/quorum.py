"""Whether JetStream's groups keep a majority while one server is away, by the /jsz of all nodes."""

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

from . import pages
from .jetstream.groups import members
from .jetstreams import JetStream
from .text import Problem

PAGE_SECONDS = 30
ACCOUNTS_MAX = 1_000_000


@dataclass(frozen=True)
class Group:
    name: str
    size: int
    members: frozenset[str]
    current: frozenset[str]  # voters only; empty without a leader

    @property
    def majority(self) -> int:
        return self.size // 2 + 1

    def objection(self, server: str, at_best: bool = False) -> str:
        """Why the server must not stop now; `at_best`: not even if all others were current. A single replica has no quorum to lose."""
        left = self.size - 1 if at_best else len(self.current - {server})
        if server not in self.members or self.size == 1 or left >= self.majority:
            return ""
        missing = "" if at_best else ", ".join(sorted(self.members - self.current - {server}))
        cause = "" if not missing else f" ({missing}: down or behind)" if self.current else " (it has no leader)"
        return f"{self.name} needs {self.majority} of its {self.size} servers and would have {left}{cause}"


def _blocks(page: dict[str, Any]) -> Iterator[tuple[str, Any]]:
    yield "the meta group", page.get("meta_cluster")
    for account in page.get("account_details") or []:
        for stream in account.get("stream_detail") or []:
            name = f"{account.get('name')} > {stream.get('name')}"
            yield f"the stream {name}", stream.get("cluster")
            for consumer in stream.get("consumer_detail") or []:
                yield f"the consumer {name} > {consumer.get('name')}", consumer.get("cluster")


def groups_of(server: str, jsz: dict[str, dict[str, Any]]) -> list[Group]:
    """The groups of a server, from the pages by server name. Only a leader knows who is current; the server's own view stands in
    if the leader's page is missing."""
    views = {name: dict(_blocks(page)) for name, page in jsz.items()}
    found = []
    for name, own in views.get(server, {}).items():
        if own:
            view = views.get(own.get("leader"), {}).get(name) or own
            names = frozenset({server, *members(view)})
            current = [r.get("name") for r in view.get("replicas") or [] if r.get("current") and not r.get("offline") and not r.get("pending")]
            found.append(Group(name, view.get("cluster_size") or len(names), names,
                               frozenset([view["leader"], *current] if view.get("leader") else [])))
    return found


def fetch(jetstreams: dict[str, JetStream], monitors: dict[str, str | None]) -> dict[str, dict[str, Any]]:
    """The pages of the nodes that are members of a JetStream cluster. Only nats-server's consumers are groups."""
    jsz = {}
    for name, its in jetstreams.items():
        if its.clustered:
            query = f"jsz?accounts=1&streams=1&limit={ACCOUNTS_MAX}" + ("" if its.of_troupe else "&consumers=1")
            status, jsz[its.server] = pages.answer(monitors[name], query, PAGE_SECONDS)
            if status != 200 or not jsz[its.server]:
                raise Problem(f"/jsz of {name} does not list its streams, so their quorums are unknown")
    return jsz
