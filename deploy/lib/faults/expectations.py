"""Judges a run: which messages were lost, to which fault that belongs, and which expectation failed. Values in, values out."""

from dataclasses import dataclass, field

from .workload import Path

# A loss belongs to a fault when it is no further than this from the fault, or from an earlier loss of that fault.
BEFORE_SECONDS, AFTER_SECONDS = 0.5, 2.0
FLIGHT_SECONDS = 0.05  # what was published so short before a fault was probably under way
# A client notices the end of its connection late, and other servers learn late of its next one.
AWAY_SECONDS = 0.1
LATE_SECONDS = 1.0  # a message that takes longer is late: the path has not recovered
RANGES_MAX = 20


@dataclass
class Event:
    """A fault, or a step of an upgrade, as it took place. It has no end when nodes are `gone` for good."""

    name: str
    nodes: tuple[str, ...]
    began: float
    ended: float | None = None
    gone: tuple[str, ...] = ()
    detail: str = ""  # what it did, or the servers' answer
    kind: str = ""  # of a fault


@dataclass
class Loss:
    """What one path lost to one fault. `ranges` are the numbers of the messages, from 0."""

    path: str
    lost: int = 0
    late: int = 0
    away: int = 0  # of the lost ones: while one of its clients was between two connections
    ranges: list[tuple[int, int]] = field(default_factory=list)

    def add(self, number: int) -> None:
        self.lost += 1
        if self.ranges and self.ranges[-1][1] == number - 1:
            self.ranges[-1] = (self.ranges[-1][0], number)
        elif len(self.ranges) < RANGES_MAX:
            self.ranges.append((number, number))


@dataclass
class Outcome:
    event: Event | None  # None: what belongs to no fault
    losses: dict[str, Loss] = field(default_factory=dict)
    recovery: float = 0.0
    recovered: bool = True
    reach: float = 0.0  # until when a loss belongs to it

    @property
    def lost(self) -> int:
        return sum(loss.lost for loss in self.losses.values())

    @property
    def away(self) -> int:
        return sum(loss.away for loss in self.losses.values())


@dataclass
class Gap:
    """The longest time in which a path got nothing although its sender published."""

    seconds: float = 0.0
    path: str = ""
    at: float = 0.0


@dataclass
class Verdict:
    began: float
    sent: int
    outcomes: list[Outcome]
    duplicates: dict[str, int]  # by path
    out_of_order: dict[str, int]
    gap: Gap

    @property
    def lost(self) -> int:
        return sum(o.lost for o in self.outcomes)


def judge(paths: list[Path], events: list[Event], began: float) -> Verdict:
    """Messages published before `began` do not count."""
    outcomes = [Outcome(e, reach=healed(e) + AFTER_SECONDS) for e in events]
    outside = Outcome(None)
    troubles = []
    sent = 0
    for path in paths:
        last = len(path.arrived) - 1
        for number, (at, got) in enumerate(zip(path.sent, path.arrived, strict=False)):
            if at < began:
                continue
            sent += 1
            if not got or got - at > LATE_SECONDS:
                troubles.append((at, number, path, not got, number == last))
    troubles.sort(key=lambda trouble: trouble[0])
    for at, number, path, is_lost, is_last in troubles:
        outcome = fitting(outcomes, path, at) or outside
        loss = outcome.losses.setdefault(str(path), Loss(str(path)))
        if is_lost:
            loss.add(number)
            loss.away += any(a - AWAY_SECONDS <= at <= b + AWAY_SECONDS for a, b in path.away)
        else:
            loss.late += 1
        event = outcome.event
        if event is None or path.sender in event.gone or path.receiver in event.gone:
            continue
        outcome.reach = max(outcome.reach, at + AFTER_SECONDS)
        if at > healed(event):
            outcome.recovery = max(outcome.recovery, at - healed(event))
            outcome.recovered = outcome.recovered and not is_last
    return Verdict(began, sent, [*outcomes, outside], {str(p): len(p.doubles) for p in paths if p.doubles},
                   {str(p): len(p.disorder) for p in paths if p.disorder}, longest_gap(paths, began))


def healed(event: Event) -> float:
    """From when on the paths should work: without a node that is gone, as soon as it is."""
    return event.began if event.ended is None else event.ended


def fitting(outcomes: list[Outcome], path: Path, at: float) -> Outcome | None:
    """The fault that a loss belongs to, if any. First come faults of both its nodes, then of one; first those that go on, then
    those that are over, then one that is about to begin. Members of a queue group are at all nodes."""
    found: list[tuple[int, int, float, Outcome]] = []
    for outcome in outcomes:
        event = outcome.event
        if event is None or at < event.began - BEFORE_SECONDS:
            continue
        if path.sender in event.gone or path.receiver in event.gone:
            return outcome
        if at <= outcome.reach:
            near = 1 if path.kind == "queue" else len({path.sender, path.receiver} & set(event.nodes))
            phase = 0 if at < event.began - FLIGHT_SECONDS else 2 if at <= healed(event) else 1
            found.append((near, phase, event.began, outcome))
    return max(found, key=lambda candidate: candidate[:3])[3] if found else None


def longest_gap(paths: list[Path], began: float) -> Gap:
    """Of streams only: other messages are rare on each path."""
    gap = Gap()
    for path in paths:
        if path.kind != "stream":
            continue
        last = 0.0
        for at, got in zip(path.sent, path.arrived, strict=False):
            if not got or at < began:
                continue
            # From one message to the next, as the receiver sees it; a late one ends the gap when it comes.
            if last and got - last > gap.seconds:
                gap = Gap(got - last, str(path), last)
            last = max(last, got)
    return gap
