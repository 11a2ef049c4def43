"""Latencies and leaders over the time of a run, in seconds from its beginning. Values in, values out."""

from collections.abc import Iterable
from dataclasses import dataclass, field

SLOTS_MAX = 300
SLOT_SECONDS = 0.25
SILENCE_SECONDS = 0.8  # without a sighting for so long, a stream has no known leader


@dataclass(frozen=True)
class Slot:
    """The requests that were sent from `at` until the next slot."""

    at: float
    served: int
    failed: int
    median: float | None
    slowest: float | None


@dataclass
class Term:
    node: str
    began: float
    ended: float


@dataclass
class Timeline:
    seconds: float
    latency: dict[str, list[Slot]] = field(default_factory=dict)  # by workload
    leaders: dict[str, list[Term]] = field(default_factory=dict)

    @property
    def slot_seconds(self) -> float:
        return max(SLOT_SECONDS, self.seconds / SLOTS_MAX)

    def add_latency(self, workload: str, requests: Iterable[tuple[float, float]], began: float) -> None:
        """A request is the time at which it was sent, and that at which it was served or 0."""
        slots: dict[int, list[float]] = {}
        for sent, served in requests:
            if 0 <= sent - began < self.seconds:
                slots.setdefault(int((sent - began) / self.slot_seconds), []).append(served - sent if served else -1)
        for number, found in sorted(slots.items()):
            times = sorted(round(time, 6) for time in found if time >= 0)
            self.latency.setdefault(workload, []).append(Slot(round(number * self.slot_seconds, 3), len(times), len(found) - len(times),
                                                              times[len(times) // 2] if times else None, max(times, default=None)))

    def add_leaders(self, workload: str, sightings: Iterable[tuple[float, str]], began: float) -> None:
        terms = self.leaders[workload] = []
        for seen, node in sorted(sightings):
            at = round(min(max(seen - began, 0), self.seconds), 3)
            if terms and terms[-1].node == node and at - terms[-1].ended < SILENCE_SECONDS:
                terms[-1].ended = at
            else:
                terms.append(Term(node, at, at))
