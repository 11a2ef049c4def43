"""The operations of a client, with the times between which each took effect."""

import asyncio
import math
import time
from collections.abc import Awaitable, Callable
from typing import Any, NamedTuple

import nats.errors

PATIENCE = 90


class Span(NamedTuple):
    """Of a backup."""
    begin: float
    end: float


class History:
    """Operations by their numbers."""

    def __init__(self) -> None:
        self.begun: dict[int, float] = {}
        self.confirmed: dict[int, float] = {}

    async def record(self, n: int, operation: Awaitable[Any]) -> None:
        self.begun.setdefault(n, time.monotonic())
        await operation
        self.confirmed.setdefault(n, time.monotonic())

    def certain(self, backup: Span) -> set[int]:
        """A backup has the effect of these."""
        return {n for n in self.begun if self.confirmed.get(n, math.inf) < backup.begin}

    def possible(self, backup: Span) -> set[int]:
        """It has the effect of no others."""
        return {n for n, at in self.begun.items() if at < backup.end}

    def instants(self, backup: Span) -> range:
        """If one operation follows the other: how many of them it may have."""
        return range(len(self.certain(backup)), len(self.possible(backup)) + 1)


def check_between(least: set[int], found: set[int], most: set[int], what: str) -> None:
    assert least <= found <= most, f"{what}: {sorted(least - found)} are missing, {sorted(found - most)} must not be there"


async def insist(operation: Callable[..., Awaitable[Any]], *args: Any, **options: Any) -> Any:
    """Repeats it through a failover."""
    end = time.monotonic() + PATIENCE
    while True:
        try:
            return await operation(*args, **options)
        except (nats.errors.Error, TimeoutError):
            if time.monotonic() > end:
                raise
            await asyncio.sleep(0.02)


async def until(condition: Callable[[], Awaitable[Any]], what: str) -> None:
    end = time.monotonic() + PATIENCE
    while not await insist(condition):
        assert time.monotonic() < end, f"waited in vain for {what}"
        await asyncio.sleep(0.02)
