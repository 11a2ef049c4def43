"""Reads what a server takes: allocated blocks, resident memory and descriptors. Files may vanish while it looks."""

import contextlib
import os
import re
import stat
import time

from harness import Server
from verdict import Sample


def allocated(folder: str, without: str = "") -> int:
    """Bytes in the blocks of all files below it."""
    total = 0
    for parent, folders, names in os.walk(folder):
        folders[:] = [name for name in folders if name != without]
        for name in names:
            with contextlib.suppress(FileNotFoundError):
                total += os.stat(os.path.join(parent, name)).st_blocks * 512
    return total


def descriptors(pid: int) -> tuple[int, int, int]:
    """Those of files with a name, all others, and the bytes of deleted files that they keep allocated."""
    files, others, deleted = 0, 0, {}
    for name in os.listdir(f"/proc/{pid}/fd"):
        with contextlib.suppress(FileNotFoundError):
            file = os.stat(f"/proc/{pid}/fd/{name}")
            if stat.S_ISREG(file.st_mode) and file.st_nlink:
                files += 1
                continue
            others += 1
            if stat.S_ISREG(file.st_mode):
                deleted[file.st_dev, file.st_ino] = file.st_blocks * 512
    return files, others, sum(deleted.values())


def sample(server: Server, store: str, began: float) -> Sample:
    files, others, deleted = descriptors(server.pid)
    streams, shared = allocated(f"{store}/troupe/streams") + deleted, allocated(f"{store}/troupe", without="streams")
    return Sample(time.monotonic() - began, streams, shared, server.own_memory_kib() << 10, files, others)


def by_stream(store: str) -> dict[str, int]:
    """Allocated bytes by the name in each folder's `meta`; a folder without one stands under its own name."""
    found: dict[str, int] = {}
    for folder in os.scandir(f"{store}/troupe/streams"):
        name = folder.name
        with contextlib.suppress(FileNotFoundError), open(f"{folder.path}/meta", "rb") as meta:
            if match := re.search(rb'\{"name":"(\w+)"', meta.read()):
                name = match[1].decode()
        found[name] = found.get(name, 0) + allocated(folder.path)
    return found
