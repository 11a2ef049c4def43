"""Judges the samples of a run, and the space that quiet streams take. Values in, complaints out."""

import statistics
from typing import NamedTuple

KIB, MIB = 1 << 10, 1 << 20
RESERVE = 96 * MIB  # for all that belongs to no stream: two journal files of 32 MiB, and room for the node's other files
# The server keeps recently written files open, so their number follows the pace of the load. It has a bound, not a level.
OPEN_FILES_MAX = 512
# Growth that is taken for noise. It does not depend on the duration, so a longer run finds slower leaks.
SLACK = {"streams": 8 * MIB, "memory": 8 * MIB, "descriptors": 16}
SAMPLES_MIN = 8


class Sample(NamedTuple):
    seconds: float
    streams: int  # allocated bytes
    shared: int  # allocated bytes of the rest of the store
    memory: int
    files: int  # open ones
    descriptors: int  # all others: sockets, deleted files


def shown(figure: str, value: float) -> str:
    return f"{value:,.0f}" if figure in ("files", "descriptors") else f"{value / MIB:,.1f} MiB"


def growth(samples: list[Sample]) -> list[str]:
    """The median of the last quarter against the highest value of the first half: neither a sawtooth nor a late peak is growth.

    The first sixth is left out, since a peak of the preparation would hide growth."""
    if len(samples) < SAMPLES_MIN:
        return [f"{len(samples)} samples are too few for a verdict"]
    early, late = samples[len(samples) // 6:len(samples) // 2], samples[-(len(samples) // 4):]
    complaints = []
    for figure, slack in SLACK.items():
        before, after = max(getattr(s, figure) for s in early), statistics.median(getattr(s, figure) for s in late)
        if after > before + slack:
            complaints.append(f"{figure}: at most {shown(figure, before)} in the first half, {shown(figure, after)} in the last quarter")
    return complaints


def beyond_limits(samples: list[Sample], max_file_store: int) -> list[str]:
    peaks = (("store", max((s.streams + s.shared for s in samples), default=0), max_file_store + RESERVE),
             ("store without its streams", max((s.shared for s in samples), default=0), RESERVE),
             ("files", max((s.files for s in samples), default=0), OPEN_FILES_MAX))
    return [f"{what}: up to {shown(what, peak)}, with a limit of {shown(what, limit)}" for what, peak, limit in peaks if peak > limit]


def oversized(taken: dict[str, int], live: dict[str, int]) -> list[str]:
    """Both are bytes by stream. The largest come first."""
    complaints = []
    for name, size in sorted(taken.items(), key=lambda item: -item[1]):
        if name not in live:
            complaints.append(f"{name} is no stream, and has a folder of {size // KIB:,} KiB")
        elif size > (2 * live[name] + 256 * KIB if live[name] else 16 * KIB):
            complaints.append(f"{name} takes {size // KIB:,} KiB for {live[name]:,} live bytes")
    return complaints + [f"{name} has no folder" for name in live if name not in taken]
