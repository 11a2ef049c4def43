"""What the stop of one server does to JetStream's groups: by its /stopz, or by the /jsz of all nodes if it lacks that page."""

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
    size: int  # voters only
    members: frozenset[str]
    current: frozenset[str]  # voters only; empty without a leader
    is_changing: bool  # a replica is joining or leaving, so the final size is unknown

    @property
    def is_single(self) -> bool:
        return self.size == 1 and not self.is_changing

    @property
    def majority(self) -> int:
        return self.size // 2 + 1

    def objection(self, server: str, at_best: bool = False) -> str:
        """Why the server must not stop now; `at_best`: not even if all others were current. A single replica has no quorum to lose."""
        left = self.size - 1 if at_best else len(self.current - {server})
        if server not in self.members or self.is_single or (at_best and self.is_changing) or left >= self.majority:
            return ""
        missing = "" if at_best else ", ".join(sorted(self.members - self.current - {server}))
        cause = "" if not missing else f" ({missing}: down or behind)" if self.current else " (it has no leader)"
        return f"{self.name} needs {self.majority} of its {self.size} servers and would have {left}{cause}"


@dataclass(frozen=True)
class Objection:
    reason: str
    loses_memory: bool = False  # the server may have the only whole copy of a memory stream


def ask_server(monitor: str | None, accepted: list[str]) -> list[Objection] | None:
    """Returns the server's own objections to its stop, or None if it has no /stopz or does not answer."""
    status, page = pages.answer(monitor, "stopz?accept=" + ",".join(accepted), PAGE_SECONDS)
    if status not in (200, 503):
        return None
    if status == 200 and (page or {}).get("verdict") == "yes":
        return []
    found = [Objection(str(group.get("reason")), group.get("effect") == "lost")
             for group in (page or {}).get("groups") or [] if group.get("verdict") != "yes"]
    if not found:
        raise Problem(f"its /stopz answers with {status} and no verdict")
    return found


def _streams(page: dict[str, Any]) -> Iterator[tuple[str, dict[str, Any]]]:
    for account in page.get("account_details") or []:
        for stream in account.get("stream_detail") or []:
            yield f"{account.get('name')} > {stream.get('name')}", stream


def _blocks(page: dict[str, Any]) -> Iterator[tuple[str, Any]]:
    yield "the meta group", page.get("meta_cluster")
    for name, stream in _streams(page):
        yield f"the stream {name}", stream.get("cluster")
        for consumer in stream.get("consumer_detail") or []:
            yield f"the consumer {name} > {consumer.get('name')}", consumer.get("cluster")


def _non_voters(view: dict[str, Any]) -> set[str]:
    return {r.get("name") for r in view.get("replicas") or [] if r.get("pending")}


def _group(name: str, server: str, own: dict[str, Any], view: dict[str, Any]) -> Group:
    """`own` is the server's block, and `view` that of the leader which it names."""
    leader = {own["leader"]} if own.get("leader") else set()
    names = frozenset({server, *leader, *members(view)})
    # A learner may lead for a moment. Its own block does not show that it has no vote.
    non_voters = _non_voters(view) | (_non_voters(own) & leader)
    current: set[str] = set()
    if view.get("leader") in leader:  # else it has stepped down, and no longer knows who lags
        current = leader | {r.get("name") for r in view.get("replicas") or [] if r.get("current") and not r.get("offline")}
    # Only the meta group states its size. Its non-voters may be observers, which stay for good.
    stated = view.get("cluster_size")
    return Group(name, stated or len(names - non_voters), names, frozenset(current - non_voters), bool(non_voters) and not stated)


def groups_of(server: str, jsz: dict[str, dict[str, Any]]) -> list[Group]:
    """The groups of a server, from the pages by server name. Only a leader knows who is current; the server's own view stands in
    if the leader's page is missing."""
    views = {name: dict(_blocks(page)) for name, page in jsz.items()}
    return [_group(name, server, own, views.get(own.get("leader"), {}).get(name) or own)
            for name, own in views.get(server, {}).items() if own]


def memory_losses(server: str, jsz: dict[str, dict[str, Any]], at_best: bool = False) -> list[str]:
    """Why the stop may destroy memory streams; `at_best`: even if all other replicas were current."""
    groups = {group.name: group for group in groups_of(server, jsz)}
    found = []
    for name, stream in _streams(jsz.get(server, {})):
        if (stream.get("config") or {}).get("storage") != "memory":
            continue
        group = groups.get(f"the stream {name}")
        if group is None or not (stream.get("cluster") or {}).get("replicas"):
            found.append(f"the stream {name} has its only replica in memory")
        elif not at_best and not group.current - {server}:
            found.append(f"the stream {name} has no other copy in memory that is known to be whole")
    return found


def fetch(jetstreams: dict[str, JetStream], monitors: dict[str, str | None], is_required: bool = True) -> dict[str, dict[str, Any]]:
    """The pages by server name. `is_required`: a member of a JetStream cluster has to answer. Only nats-server's consumers are groups."""
    jsz = {}
    for name, its in jetstreams.items():
        query = f"jsz?accounts=1&streams=1&config=1&limit={ACCOUNTS_MAX}" + ("&consumers=1" if its.clustered and not its.of_troupe else "")
        status, page = pages.answer(monitors[name], query, PAGE_SECONDS)
        if status == 200 and page:
            jsz[its.server] = page
        elif its.clustered and is_required:
            raise Problem(f"/jsz of {name} does not list its streams, so their quorums are unknown")
    return jsz
