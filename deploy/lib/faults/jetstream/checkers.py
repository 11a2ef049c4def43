"""Judges what clients of JetStream have seen. Values in, values out."""

import bisect
import itertools
import math
from collections.abc import Iterable, Iterator, Mapping
from typing import Literal, NamedTuple


class Operation(NamedTuple):
    """On one key, or on the end of one stream. No two writes have the same value."""

    kind: Literal["write", "read", "refusal"]  # the last is a compare-and-set that has failed
    began: float
    ended: float = math.inf  # without an answer it may take effect at any later time, or never
    revision: int | None = None  # as the answer says; 0 if the key has no value
    value: str | None = None
    expected: int | None = None  # of a compare-and-set


class Delivery(NamedTuple):
    job: str
    pulled: float  # when the worker sent the request that this answers
    attempt: int  # as the server counts


def lost(promises: Iterable[tuple[int, int]], content: Mapping[int, int]) -> list[int]:
    """The sequences of PubAcks at which a replica has no message, or another one. Checksums stand for the messages."""
    return sorted(sequence for sequence, checksum in promises if content.get(sequence) != checksum)


def doubles(content: Mapping[int, int]) -> list[int]:
    first: dict[int, int] = {}
    return [sequence for sequence in sorted(content) if first.setdefault(content[sequence], sequence) != sequence]


def differences(one: Mapping[int, int], other: Mapping[int, int]) -> list[int]:
    return sorted(sequence for sequence in one.keys() | other.keys() if one.get(sequence) != other.get(sequence))


def overtaken(publishes: Iterable[tuple[int, int]]) -> list[tuple[int, int]]:
    """Of one client's confirmed publishes, as connection and sequence in the order of sending: the neighbours that changed places."""
    return [(a, b) for (one, a), (other, b) in itertools.pairwise(publishes) if one == other and b < a]


def came_again(deliveries: Iterable[Delivery], confirmations: Iterable[tuple[str, float]]) -> list[str]:
    """Jobs that a pull got although their ack was confirmed before it. An earlier pull's delivery may just have been under way."""
    first = dict(sorted(confirmations, reverse=True))
    return sorted({d.job for d in deliveries if d.pulled > first.get(d.job, math.inf)})


def repeated(deliveries: list[Delivery]) -> int:
    """The deliveries that were not their job's first, by the server's count or by ours."""
    return len(deliveries) - len({d.job for d in deliveries if d.attempt == 1})


def not_linearizable(history: list[Operation]) -> list[str]:
    """The contradictions in one key's history. Revisions give the only possible order, so this needs no search."""
    seen = {op.value: op.revision for op in history if op.kind == "read" and op.revision}
    history = [op._replace(revision=seen.get(op.value)) if op.kind == "write" and op.revision is None else op for op in history]
    return [*_wrong_values(history), *_wrong_comparisons(history), *_wrong_order(history)]


def outdated(history: list[Operation], seconds: float) -> list[Operation]:
    """Returns the answered operations on one key that missed a revision which a client had seen `seconds` before they began."""
    return [op for op, known in _known_before(history, seconds) if op.revision is not None and op.revision < known]


def _wrong_values(history: list[Operation]) -> Iterator[str]:
    writes: dict[int, Operation] = {}
    for op in history:
        if op.kind == "write" and op.revision and writes.setdefault(op.revision, op) is not op:
            yield f"two writes got revision {op.revision}"
    first_unknown = min((op.began for op in history if op.kind == "write" and op.revision is None), default=math.inf)
    for op in history:
        if op.kind == "read" and op.revision and (op.revision not in writes or writes[op.revision].value != op.value):
            yield f"a read got {op.value!r} as revision {op.revision}, which no write has put there"
        if op.kind == "refusal" and op.revision and op.revision not in writes and op.ended < first_unknown:
            yield f"a refusal named revision {op.revision}, which no write has made"


def _wrong_comparisons(history: list[Operation]) -> Iterator[str]:
    before = {b: a for a, b in itertools.pairwise(sorted({0, *(op.revision or 0 for op in history)}))}
    for op in history:
        if op.kind == "refusal" and op.revision == op.expected:
            yield f"a compare-and-set on the current revision {op.expected} was refused"
        if op.kind == "write" and op.revision and op.expected not in (None, before[op.revision]):
            yield f"a compare-and-set on revision {op.expected} has replaced revision {before[op.revision]}"


def _known_before(history: list[Operation], seconds: float) -> Iterator[tuple[Operation, int]]:
    """Pairs each operation with the highest revision that any client had seen `seconds` before it began."""
    answers = sorted((op.ended, op.revision) for op in history if op.revision is not None)
    highest = [0, *itertools.accumulate((revision for _, revision in answers), max)]
    return ((op, highest[bisect.bisect_left(answers, (op.began - seconds, 0))]) for op in history)


def _wrong_order(history: list[Operation]) -> Iterator[str]:
    for op, known in _known_before(history, 0):
        if op.revision is not None and op.revision < known + (op.kind == "write"):
            yield f"a {op.kind} got revision {op.revision}, though a client had seen revision {known} before it began"
