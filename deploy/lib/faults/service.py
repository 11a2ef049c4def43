"""Measures how long clients of healthy nodes lacked full service after a fault began or ended. Values in, values out."""

import bisect
import itertools
import math
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import NamedTuple

from .expectations import BEFORE_SECONDS, LATE_SECONDS, Event
from .scenario import COLD_OUTAGE, LINK_FAULTS

RETURN_SECONDS = 5  # after the end of its fault, a node counts as healthy again
HARMLESS = ("lead", "scale", "remove_peer", COLD_OUTAGE)  # their nodes stay healthy
BAD_DISKS = ("full", "slow_disk", "hang_disk", "disk_errors")  # their nodes can still reach a leader


@dataclass(frozen=True)
class Calls:
    """The messages or requests of one kind, which count while all of `nodes` are healthy."""

    name: str
    nodes: tuple[str, ...]
    times: Iterable[Sequence[float]]  # for each call: when it was sent, and when it was served or 0
    stream: str = ""  # they count only while this stream has a quorum
    # Gets with old values also count at a node whose only fault is one of BAD_DISKS. They do not count while a link between two voters
    # is faulty, because a replica that cannot reach its leader may answer any client.
    are_stale: bool = False


class Placement(NamedTuple):
    since: float
    voters: frozenset[str]


@dataclass(frozen=True)
class Outage:
    """The time from a change, which is the beginning or the end of a fault, to the last call that failed or was late."""

    change: str
    at: float
    seconds: float
    calls: str


def outages(all_calls: Iterable[Calls], events: list[Event], placements: Mapping[str, list[Placement]],
            began: float, ended: float) -> list[Outage]:
    """Returns one outage for each change that clients noticed. Each stream's placements ascend, and begin before `began`."""
    changes = sorted([(began, "the start"), *((e.began, e.name) for e in events),
                      *((e.ended, f"the end of {e.name}") for e in events if e.ended is not None)])
    worst: dict[int, Outage] = {}
    for calls in all_calls:
        for sent, served in calls.times:
            # The clients stop at `ended`, so the last calls may never be served.
            if not began <= sent < ended - LATE_SECONDS or (served and served - sent <= LATE_SECONDS):
                continue
            number = bisect.bisect_right(changes, sent + BEFORE_SECONDS, key=lambda change: change[0]) - 1
            at, name = changes[number]
            # A call that is a little late shows when the service was back. A later answer may come from the sick node.
            seconds = (served if served and served - sent <= 2 * LATE_SECONDS else sent) - at
            if seconds > (worst[number].seconds if number in worst else 0) and is_owed(calls, sent, events, placements):
                worst[number] = Outage(name, at, seconds, calls.name)
    return [worst[number] for number in sorted(worst)]


def is_owed(calls: Calls, sent: float, events: list[Event], placements: Mapping[str, list[Placement]]) -> bool:
    """Returns whether the cluster had to serve a call: its nodes were healthy, and its stream had a quorum."""
    faults = [e for e in events if e.kind not in HARMLESS and e.began - BEFORE_SECONDS <= sent <= healthy_again(e)]
    if any(is_among(node, e.nodes) for e in faults for node in calls.nodes if not (calls.are_stale and e.kind in BAD_DISKS)):
        return False
    if not calls.stream:
        return True
    history = placements[calls.stream]
    voters = history[bisect.bisect_right(history, sent, key=lambda placement: placement.since) - 1].voters
    if calls.are_stale and any(has_both_ends(voters, link) for link in faulty_links(faults)):
        return False
    return has_quorum(voters, faults)


def healthy_again(event: Event) -> float:
    return math.inf if event.ended is None or event.kind == "remove_server" else event.ended + RETURN_SECONDS


def is_among(node: str, names: Sequence[str]) -> bool:
    """The name of a cluster, such as west, stands for its nodes."""
    return node in names or node.rstrip("0123456789") in names


def faulty_links(faults: list[Event]) -> list[tuple[str, ...]]:
    return [e.nodes for e in faults if e.kind in LINK_FAULTS and len(e.nodes) == 2]


def has_quorum(voters: frozenset[str], faults: list[Event]) -> bool:
    """Returns whether a majority is healthy. A faulty link between two voters costs only one of them."""
    sick = [node for e in faults if e.kind not in LINK_FAULTS or len(e.nodes) == 1 for node in e.nodes]
    links = faulty_links(faults)
    healthy = [voter for voter in voters if not is_among(voter, sick)]
    return any(not any(has_both_ends(majority, link) for link in links) for majority in itertools.combinations(healthy, len(voters) // 2 + 1))


def has_both_ends(nodes: Collection[str], link: Sequence[str]) -> bool:
    return all(any(is_among(node, (end,)) for node in nodes) for end in link)
