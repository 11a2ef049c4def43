"""A server whose cold store is a folder, with objects of 2 MiB."""

import pathlib
import random
import unittest
from typing import Any

from .bulk import BulkClient
from .jetstream import StreamCase
from .server import Server, is_troupe, server_binary, wait_until

SECOND = 10**9
TIERED = {"troupe.cold_after": "0s"}


def body_of(seq: int, size: int = 1000) -> bytes:
    return random.Random(seq).randbytes(size)


@unittest.skipUnless(is_troupe(server_binary()), "cold storage")
class ColdCase(StreamCase):
    def setUp(self) -> None:
        self.store, self.cold = self.folder(), pathlib.Path(self.folder()) / "cold"

    def place(self) -> str:
        return f'url: "file://{self.cold}"'

    def boot(self, cold: str = "", jetstream: str = "", binary: str | None = None, flags: tuple[str, ...] = ()) -> Server:
        config = f'jetstream {{ {jetstream}\n cold_storage {{ {self.place()}\n memory: 16MB\n {cold} }} }}'
        self.node = Server(*flags, "-sd", self.store, config=config, monitor=True, binary=binary)
        self.addCleanup(self.node.kill)
        self.c = BulkClient(self.node)
        self.addCleanup(self.c.close)
        return self.node

    def config_of(self, name: str = "S", **more: Any) -> dict[str, Any]:
        return {"name": name, "subjects": [f"{name}.>"], "duplicate_window": SECOND // 10, "metadata": TIERED, **more}

    def create(self, name: str = "S", **more: Any) -> None:
        self.c.call(f"STREAM.CREATE.{name}", **self.config_of(name, **more))

    def fill(self, name: str = "S", first: int = 1, last: int = 7000) -> None:
        """Message n has the subject `<name>.<n % 5>`."""
        self.assertEqual(self.c.store((f"{name}.{n % 5}", body_of(n)) for n in range(first, last + 1)), last)

    def objects(self) -> list[pathlib.Path]:
        return sorted(self.cold.glob("*/[0-9]*.seg"))

    def lists(self) -> list[pathlib.Path]:
        """One file for each cold segment that a stream has committed."""
        return list(pathlib.Path(self.store).rglob("*.list"))

    def await_cold(self, segments: int) -> None:
        wait_until(lambda: len(self.lists()) >= segments, f"{segments} cold segments")
