"""A store folder that this run has created, and the damage that a scenario does to its files."""

import contextlib
import fnmatch
import os
import random
import shutil
import tempfile

from ..text import Problem

# Troupe's files, then nats-server's. Troupe keeps its checkpoints in the log.
FILES = {"messages": ("troupe/streams/*.seg", "jetstream/*/streams/*/msgs/*.blk"),
         "log": ("troupe/log/*.log", "jetstream/*/_js_/*/msgs/*.blk"),
         "snapshots": ("troupe/catalog", "troupe/log/*.log", "jetstream/*/_js_/*/snapshots/*"),
         "all": ("*",)}


def refuse_existing(path: str) -> None:
    if os.path.lexists(path):
        raise Problem(f"{path} exists, and this scenario damages stores: it runs only on those that it creates. Name a new folder with --dir")


class Store:
    def __init__(self, path: str, seed: str = "") -> None:
        refuse_existing(path)
        os.mkdir(path, 0o700)
        self.path = os.path.realpath(path)
        self.random = random.Random(seed)
        self.copy = ""

    def has(self, real_path: str) -> bool:
        return real_path == self.path or real_path.startswith(self.path + "/")

    def files(self, kind: str = "all") -> list[str]:
        """Follows no symbolic link."""
        paths = [os.path.join(folder, name) for folder, _, names in os.walk(self.path) for name in names]
        return sorted(path for path in paths if os.path.realpath(path) == path and os.path.isfile(path)
                      and any(fnmatch.fnmatchcase(path[len(self.path) + 1:], pattern) for pattern in FILES[kind]))

    def damage(self, kind: str, cut: bool) -> list[str]:
        """Flips one bit in each file of a kind, or cuts the file there. Returns the places."""
        places = []
        for path in self.files(kind):
            with contextlib.suppress(FileNotFoundError), open(path, "r+b") as f:
                # Damage to space that is allocated ahead would show nothing, and damage to the very end looks like a torn write.
                if not (content := f.read().rstrip(b"\0")):
                    continue
                at = int(len(content) * self.random.uniform(0.1, 0.6))
                at = len(content) - len(content[at:].lstrip(b"\0"))
                if cut:
                    f.truncate(at)
                else:
                    os.pwrite(f.fileno(), bytes([content[at] ^ 1 << self.random.randrange(8)]), at)
                places.append(f"{os.path.basename(path)} at {at}")
        if not places:
            raise Problem(f'{self.path} has no files of the kind "{kind}" to damage: has the node a replica, and has it written them yet?')
        return places

    def take_copy(self) -> None:
        """Replaces the copy before it."""
        if self.copy:
            shutil.rmtree(self.copy)
        self.copy = tempfile.mkdtemp(prefix=os.path.basename(self.path) + ".copy-", dir=os.path.dirname(self.path))
        shutil.copytree(self.path, self.copy, symlinks=True, dirs_exist_ok=True)

    def put_copy_back(self) -> None:
        shutil.rmtree(self.path)
        shutil.copytree(self.copy, self.path, symlinks=True)

    def wipe(self) -> None:
        shutil.rmtree(self.path)
        os.mkdir(self.path, 0o700)
