"""Draws scenarios from a seed, as the tables that scenario.py reads. Values in, values out.

A schedule is a series of rounds, each a scenario with a cluster of its own. A round is a series of episodes: one or two faults,
then time to recover. No round permits the loss of anything confirmed, because only its last episode may damage a store or change
the members, and only on one node.
"""

import json
import math
import random
from collections.abc import Iterator
from typing import Any

from .actors import ACTORS
from .disk.store import FILES
from .scenario import INSTANT, LINK_FAULTS
from .service import RETURN_SECONDS

Table = dict[str, Any]
Episode = list[Table]  # faults, with times from the episode's beginning

SERVICE_SECONDS = 5
QUIET_SECONDS = RETURN_SECONDS + 3  # after each episode
MIN_SECONDS, ROUND_SECONDS = 25, 90  # any episode fits into MIN_SECONDS
START_SECONDS = 1
MAX_DRAWS = 20  # of episodes for a round
SHAPES = ((3, 3), (5, 3), (5, 5))  # nodes and replicas
WORKLOAD = {"core": 100, "requests": 50, "queue": 50, "jetstream": 40, "work_queue": 20, "kv": 50}
# A node recovers from these by itself. Hangs and silences are the hardest to notice, so they are listed twice.
PASSING = ("kill", "pause", "lame_duck", "restart", "power_cut", "full", "slow_disk", "disk_errors", *LINK_FAULTS,
           "freeze", "freeze", "hang_disk", "hang_disk", "mute", "deafen")
# Leaders need not leave a link that is slow but works, so these links still allow an answer within a second.
OPTIONS: dict[str, dict[str, tuple[Any, ...]]] = {
    "delay": {"by": (0.02, 0.1)}, "slow": {"to": ("300KB/s", "1MB/s")}, "slow_disk": {"by": (0.05, 0.5, 2)},
    "clock": {"by": ("48h", "3min", "-3min", "-1h")}}


def rounds(seed: int, seconds: float) -> Iterator[Table]:
    """Yields scenarios that together last `seconds`, which is at least MIN_SECONDS."""
    number = round_count(seconds)
    for index in range(number):
        yield Round(random.Random(f"{seed} {index}")).scenario(round(seconds / number, 1))


def round_count(seconds: float) -> int:
    return math.ceil(seconds / ROUND_SECONDS)


def length(episode: Episode) -> float:
    return max((fault["at"] + fault.get("for", 0) + QUIET_SECONDS for fault in episode), default=0.0)


def spare_slow_nodes(faults: list[Table]) -> Iterator[Table]:
    """A node gives up the lead for a minute after its disk was slow. So it may refuse `lead`, and need not run the consumer."""
    slow: set[str] = set()
    for fault in faults:
        if fault.get("lead") in slow:
            yield {**fault, "may_fail": True}
        elif fault.get("actor") == "consumer" and fault["fail"] in slow:
            yield {**fault, "actor": "stream"}
        else:
            yield fault
        nodes: str | list[str] = fault.get("slow_disk") or fault.get("hang_disk") or []
        slow.update([nodes] if isinstance(nodes, str) else nodes)


class Round:
    def __init__(self, source: random.Random) -> None:
        self.random = source
        number, self.replicas = source.choice(SHAPES)
        self.nodes = [f"n{i + 1}" for i in range(number)]
        # Otherwise the server places the replicas, and a given node may have none.
        self.replicas_everywhere = self.replicas == number

    def scenario(self, seconds: float) -> Table:
        faults: list[Table] = []
        at = float(START_SECONDS)
        for episode in self.episodes(seconds - START_SECONDS):
            faults += [{**fault, "at": round(at + fault["at"], 1)} for fault in episode]
            at += length(episode)
        direct_gets = self.random.random() < 0.6
        return {"nodes": len(self.nodes), "duration": seconds, "damage_seed": self.random.randrange(1_000_000),
                "workload": {**WORKLOAD, "replicas": self.replicas, "direct_gets": direct_gets}, "fault": list(spare_slow_nodes(faults)),
                "expect": {"full_service_within": SERVICE_SECONDS, "stale_gets": direct_gets}}

    def episodes(self, room: float) -> list[Episode]:
        first = self.one_fault()
        room -= length(first)
        last = self.random.choice((self.damage, self.old_store, self.change_members if len(self.nodes) == 5 else self.damage))()
        last = last if length(last) <= room else []
        room -= length(last)
        between = []
        for _ in range(MAX_DRAWS):
            draw = self.random.choices((self.one_fault, self.two_faults, self.blackout, self.actor, self.clock), (5, 4, 1, 1, 1))[0]
            if length(episode := draw()) <= room:
                between.append(episode)
                room -= length(episode)
        return [first, *between, last]

    def fault(self, kind: str, target: str | list[str], at: float) -> Table:
        """Draws its options and length. Most faults outlast SERVICE_SECONDS by far, so that their end cannot hide an outage."""
        table: Table = {"at": at, kind: target, **{key: self.random.choice(values) for key, values in OPTIONS.get(kind, {}).items()}}
        if kind not in INSTANT:
            table["for"] = self.time(0.5, 3) if self.random.random() < 0.3 else self.time(8, 12)
        return table

    def time(self, least: float, most: float) -> float:
        return round(self.random.uniform(least, most), 1)

    def lead(self, node: str) -> Table:
        return {"at": 0, "lead": node, "may_fail": not self.replicas_everywhere}

    def maybe_lead(self, node: str) -> Episode:
        return [self.lead(node)] if self.random.random() < 0.5 else []

    def one_fault(self) -> Episode:
        kind, (node, peer) = self.random.choice(PASSING), self.random.sample(self.nodes, 2)
        one_link = kind in LINK_FAULTS and self.random.random() < 0.4
        return [*self.maybe_lead(node), self.fault(kind, [node, peer] if one_link else node, 1)]

    def two_faults(self) -> Episode:
        """Overlaps faults on two nodes. The end of a link fault would heal the link that it shares with a second one, and during
        `cut` and `silence` the proxies would refuse routes of a node that restarts."""
        one, other = self.random.sample(self.nodes, 2)
        first = self.random.choice([kind for kind in PASSING if kind not in ("cut", "silence")])
        second = self.random.choice([kind for kind in PASSING if kind not in (*LINK_FAULTS, "freeze")])
        return [*self.maybe_lead(one), self.fault(first, one, 1), self.fault(second, other, self.time(1, 3))]

    def blackout(self) -> Episode:
        """Cuts the power of a majority or of all nodes. Slow disks widen the time between a write and its sync."""
        nodes = sorted(self.random.sample(self.nodes, self.random.randint(len(self.nodes) // 2 + 1, len(self.nodes))))
        return [{"at": 0, "slow_disk": nodes, "by": 0.1, "for": 1.2}, {"at": 1, "power_cut": nodes, "for": self.time(0.5, 3)}]

    def actor(self) -> Episode:
        node = self.random.choice(self.nodes)
        actor = self.random.choice([kind for kind in ACTORS if self.replicas_everywhere or kind not in ("stream", "consumer")])
        return [self.lead(node), {"at": 1, "fail": node, "actor": actor}]

    def clock(self) -> Episode:
        node = self.random.choice(self.nodes)
        return [*self.maybe_lead(node), self.fault("clock", node, 1)]

    def damage(self) -> Episode:
        kind, node = self.random.choice(("flip", "cut_file", "wipe")), self.random.choice(self.nodes)
        fault = self.fault(kind, node, 1)
        if kind != "wipe":
            # "all" includes the files that identify the node, without which it need not start.
            fault["files"] = self.random.choice([files for files in FILES if files != "all" and (self.replicas_everywhere or files != "messages")])
        return [*self.maybe_lead(node), fault]

    def old_store(self) -> Episode:
        """The peers see a later start of the node, and so can tell that the copy is old."""
        node = self.random.choice(self.nodes)
        return [{"at": 0, "copy_store": node}, {"at": 1, "restart": node}, {"at": 4, "old_store": node, "for": self.time(3, 5)}]

    def change_members(self) -> Episode:
        """Needs five nodes. A node may crash while the replicas move."""
        node, other = self.random.sample(self.nodes, 2)
        steps: list[Table] = [{"remove_server": node}, {"scale": 3 if self.replicas == 5 else 5}]
        if not self.replicas_everywhere:
            steps.append({"remove_peer": node, "may_fail": True})
        crash: Episode = [{"at": 1.2, "kill": other, "for": self.time(0.5, 3)}] if self.random.random() < 0.5 else []
        return [{"at": 1, **self.random.choice(steps)}, *crash]


def to_toml(scenario: Table) -> str:
    """Returns the text of a scenario file, with one fault on each line."""
    def value(item: Any) -> str:
        if isinstance(item, dict):
            return "{ " + ", ".join(f"{key} = {value(inner)}" for key, inner in item.items()) + " }"
        if isinstance(item, list) and item and isinstance(item[0], dict):
            return "[ " + ",\n          ".join(map(value, item)) + " ]"
        return json.dumps(item)

    return "".join(f"{key} = {value(item)}\n" for key, item in scenario.items())
