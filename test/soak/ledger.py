"""The driver's record of a stream: which messages the server has acknowledged, and which of them it must still have."""

import base64
import json
from collections.abc import Callable, Iterable, Sequence
from typing import Any

from harness.bulk import BulkClient, Delivery


def require(holds: bool, otherwise: str) -> None:
    if not holds:
        raise AssertionError(otherwise)


class Ledger:
    """A stream with one publisher. Each body begins with the sequence that the message has to get, so any reader can check it."""

    def __init__(self, client: BulkClient, name: str, size: int, **config: Any) -> None:
        self.name, self.size = name, size
        self.in_memory = config.get("storage") == "memory"
        self.last = 0
        self.kept: Sequence[int] = ()
        self.spare = 0  # so many messages more than `kept` are within the stream's limits
        client.create(name, **{"subjects": [f"{name}.>"], **config})

    def body(self, seq: int) -> bytes:
        return (b"%d " % seq).ljust(self.size, b"x")

    def append(self, client: BulkClient, count: int, subject: Callable[[int], str] = lambda seq: "all") -> range:
        """Returns the new sequences. `subject` gives what follows the stream's name."""
        added = range(self.last + 1, self.last + 1 + count)
        acknowledged = client.store([(f"{self.name}.{subject(seq)}", self.body(seq)) for seq in added])
        require(acknowledged == added[-1], f"{self.name}: message {added[-1]} has a PubAck with the sequence {acknowledged}")
        self.last = acknowledged
        return added

    def keep_newest(self, count: int) -> None:
        self.kept = range(max(1, self.last - count + 1), self.last + 1)

    def check_deliveries(self, deliveries: list[Delivery], expected: Iterable[int]) -> None:
        got, wanted = sorted(one.seq for one in deliveries), sorted(expected)
        require(got == wanted, f"{self.name}: of {len(wanted)} messages, {sorted(set(wanted) - set(got))[:5]} were not delivered; "
                               f"{sorted(set(got) - set(wanted))[:5]} came unexpectedly")
        for one in deliveries:
            require(one.body == self.body(one.seq), f"{self.name}: message {one.seq} is delivered as {one.body[:30]!r}")

    def matches(self, state: Any) -> bool:
        return bool(state["last_seq"] == self.last and 0 <= state["messages"] - len(self.kept) <= self.spare)

    def check_stored(self, client: BulkClient) -> None:
        state = client.state(self.name)
        require(self.matches(state), f"{self.name} has {state['messages']} messages up to {state['last_seq']}, "
                                     f"instead of {len(self.kept)} up to {self.last}")
        answers = client.ask_all((f"$JS.API.STREAM.MSG.GET.{self.name}", {"seq": seq}) for seq in self.kept)
        for seq, answer in zip(self.kept, answers, strict=True):
            stored = base64.b64decode(json.loads(answer).get("message", {}).get("data", ""))
            require(stored == self.body(seq), f"{self.name}: the acknowledged message {seq} is lost: {answer[:120]!r}")
